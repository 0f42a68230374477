import { type Lock, ticketEnds } from '../locks.ts';
import { asNumber, asText, type RecordFields, type SnapshotRecord } from './snapshot-fields.ts';

/** The bounds of a lock keep its record below 3 MiB. */
export const writeLock = ({ name, slots, version, tickets }: Lock): SnapshotRecord => [
  'lock',
  name,
  slots,
  version,
  tickets.map(({ id, number, ttlMs, owner, value, by, fence, sinceTs, holdMs, ended }) => [
    id,
    number,
    ttlMs,
    owner ?? null,
    value ?? null,
    by ?? null,
    fence ?? null,
    sinceTs,
    // A ticket of state version 8 has neither.
    ...(holdMs === undefined && ended === undefined ? [] : [holdMs ?? null, ended ?? null]),
  ]),
];

export function readLock(fields: RecordFields): Lock {
  const name = fields.text();
  return {
    name,
    slots: fields.number(),
    version: fields.number(),
    tickets: fields.each((ticket) => ({
      lock: name,
      id: ticket.text(),
      number: ticket.number(),
      ttlMs: ticket.number(),
      owner: ticket.maybe(asText),
      value: ticket.maybe(asText),
      by: ticket.maybe(asText),
      fence: ticket.maybe(asNumber),
      sinceTs: ticket.number(),
      holdMs: ticket.maybe(asNumber),
      ended: ticket.maybe((end) => end.word(ticketEnds)),
    })),
  };
}
