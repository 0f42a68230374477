import { taskId } from '../../core/ids.ts';
import { frozenEntries } from '../../registry/copy-on-write-views.ts';
import type { HistoryTable } from '../../tasks/history-table.ts';
import type { RecordFields, SnapshotRecord } from './snapshot-fields.ts';

export const historyKinds = ['history', 'erasure'] as const;

const numbers = ['keepMs', 'floorTs', 'fromIndex', 'from', 'to', 'firstTs', 'lastTs', 'erasedIndex'] as const;

/** The records of the table as it is now. They may be read while it changes. */
export function historyTableRecords(history: HistoryTable): Iterable<SnapshotRecord> {
  const values = numbers.map((name) => history[name]);
  const erasures = frozenEntries(history.erasures);
  return {
    *[Symbol.iterator]() {
      yield ['history', ...values];
      for (const [id, { position, index, ts }] of erasures) yield ['erasure', id, position, index, ts];
    },
  };
}

export function readHistoryTable(history: HistoryTable, kind: (typeof historyKinds)[number], fields: RecordFields): void {
  if (kind === 'history') for (const name of numbers) history[name] = fields.number();
  else history.erasures.set(taskId(fields.text()), { position: fields.number(), index: fields.number(), ts: fields.number() });
}
