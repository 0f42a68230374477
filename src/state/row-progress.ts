import type { LogIndex } from '../core/ids.ts';
import type { Logbook } from '../tasks/logbook.ts';
import type { Amounts } from '../tasks/task.ts';
import { type Field, Flaw } from './field.ts';
import { logbookRecords, readLogbook } from './snapshot/logbook-records.ts';
import { asAmounts, RecordFields } from './snapshot/snapshot-fields.ts';

/** The extras that a row brings back from the history, because `RetryTask` would have kept them. */
export interface RowProgress {
  readonly firstIndex: LogIndex;
  readonly logbook: Logbook | undefined;
  readonly charged: Amounts | undefined;
  readonly otherUsage: Amounts | undefined;
}

/** The log has the progress of rows in the layout of a snapshot. */
export const rowProgressField: Field<readonly RowProgress[]> = {
  size: 1,
  read(values, at) {
    const rows = values[at];
    try {
      return Array.isArray(rows) ? new RecordFields([rows]).each(readProgress) : new Flaw('expected a list');
    } catch {
      return new Flaw('is not the progress of rows');
    }
  },
  write(rows, to) {
    to.push(
      rows.map(({ firstIndex, logbook, charged, otherUsage }) => [
        firstIndex,
        ...[logbook && logbookRecords(logbook), charged, otherUsage].map((part) => (part === undefined ? null : [...part])),
      ]),
    );
  },
};

const readProgress = (fields: RecordFields): RowProgress => ({
  firstIndex: fields.number(),
  logbook: fields.maybe(() => readLogbook(fields.list().filter((entry) => Array.isArray(entry)))),
  charged: fields.maybe(asAmounts),
  otherUsage: fields.maybe(asAmounts),
});
