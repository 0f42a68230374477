import { agreedText } from '../../contract/agreement.ts';
import { isDisputed, type Task } from '../../tasks/task.ts';
import { shownJson } from '../text.ts';

export interface RowFilter {
  readonly state?: string | undefined;
  readonly search?: string | undefined;
}

/** No one types a cell's line breaks, no-break spaces or decomposed accents. */
const folded = (text: string): string => text.normalize('NFKC').toLowerCase().replaceAll(/\s+/g, ' ');

/** Returns the test of a row, which gets undefined for a missing row. */
export function rowTestOf({ state, search }: RowFilter): (task: Task | undefined) => boolean {
  const wanted = search === undefined ? undefined : folded(search).trim();
  return (task) => {
    if (task === undefined) return (state ?? 'missing') === 'missing' && wanted === undefined;
    if (state === 'disputed' ? !isDisputed(task) : (state ?? task.state) !== task.state) return false;
    return wanted === undefined || contains(cellsOf(task), wanted);
  };
}

const cellsOf = ({ payload, result = 'null', error, extras = {} }: Task): readonly unknown[] => [
  shownJson(payload),
  shownJson(result),
  error,
  agreedText(extras),
];

/** Looks only at values, because every row has the names of the columns. */
function contains(value: unknown, wanted: string): boolean {
  if (value === undefined || value === null) return false;
  if (typeof value === 'object') return Object.values(value).some((each) => contains(each, wanted));
  return folded(typeof value === 'string' ? value : JSON.stringify(value)).includes(wanted);
}
