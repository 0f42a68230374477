import { rowAnswer, rowsAnswer } from '../../../src/contract/answers/batches.ts';
import { pickFields } from '../../../src/contract/lenient.ts';
import { batchPath } from '../../cli/answers/batches.ts';
import { checkText, sizeText } from '../../cli/answers/changes.ts';
import type { PageFlags } from '../../cli/arguments.ts';
import { pairsText, shortError } from '../../cli/facts.ts';
import type { Session } from '../../cli/session.ts';

const rowSchema = pickFields(rowAnswer, 'row', 'id', 'state', 'error', 'usage', 'change');
const pageSchema = pickFields(rowsAnswer, 'cursor').extend({ items: rowSchema.array() });

/** `batch changes`. */
export async function listChanges(batch: string, page: PageFlags, { http, printer, settings: { consistency } }: Session): Promise<void> {
  const answer = await http.request('GET', batchPath(batch, '/rows'), { query: { ...page, changes: 'true', consistency } });
  const { items, cursor } = pageSchema.parse(answer);
  const head = ['TASK', 'STATE', 'SIZE', 'CHECK', 'COST', 'VERDICT', 'REVISION', 'BRANCH OR ERROR'];
  printer.rows(answer, items, head, ({ row, id = `row ${row}`, state, error = '-', usage, change }) => [
    id,
    state,
    ...(change === undefined ? ['-', '-'] : [sizeText(change), checkText(change.check)]),
    pairsText(usage) || '-',
    change?.verdict ?? '-',
    change?.revision ?? '-',
    change?.branch ?? shortError(error),
  ]);
  printer.more(cursor);
}
