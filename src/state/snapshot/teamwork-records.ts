import type { ApplyContext } from '../apply-context.ts';
import { asAgent, asText, RecordFields, type SnapshotRecord } from './snapshot-fields.ts';

export const teamworkKinds = ['handlekey', 'message', 'mailbox', 'reservation'] as const;

export type TeamworkTables = Pick<ApplyContext, 'handles' | 'messages' | 'reservations'>;

/** The records of the handle key, messages and reservations as they are now. The tables may change meanwhile. */
export function teamworkRecords(tables: TeamworkTables): Iterable<SnapshotRecord> {
  const { key } = tables.handles;
  const { messages, mailboxes } = tables.messages.freeze();
  const reservations = tables.reservations.all();
  return {
    *[Symbol.iterator]() {
      if (key !== undefined) yield ['handlekey', key];
      for (const { number, from, text, task, ts, by, copies } of messages)
        yield ['message', number, from, text, task ?? null, ts, by ?? null, copies];
      for (const [agent, { numbers, dropped }] of mailboxes) yield ['mailbox', agent, dropped, numbers];
      for (const { fence, agent, path, isShared, why, untilTs } of reservations)
        yield ['reservation', fence, agent, path, isShared, why ?? null, untilTs];
    },
  };
}

export function readTeamwork(tables: TeamworkTables, kind: (typeof teamworkKinds)[number], fields: RecordFields): void {
  switch (kind) {
    case 'handlekey':
      tables.handles.key = fields.text();
      break;
    case 'message':
      tables.messages.add({
        number: fields.number(),
        from: fields.text(),
        text: fields.text(),
        task: fields.maybe(asText),
        ts: fields.number(),
        by: fields.maybe(asText),
        copies: fields.number(),
      });
      break;
    case 'mailbox':
      tables.messages.restore(asAgent(fields), {
        dropped: fields.number(),
        numbers: fields.list().map((number) => new RecordFields([number]).number()),
      });
      break;
    case 'reservation':
      tables.reservations.put({
        fence: fields.number(),
        agent: asAgent(fields),
        path: fields.text(),
        isShared: fields.boolean(),
        why: fields.maybe(asText),
        untilTs: fields.number(),
      });
      break;
  }
}
