import type * as z from 'zod';
import { rowAnswer, rowsAnswer } from '../../../src/contract/answers/batches.ts';
import { pickFields } from '../../../src/contract/lenient.ts';
import { splitPayload } from '../../../src/contract/prompt.ts';
import { taskArgument } from '../../../src/core/ids.ts';
import { lookupsMs } from '../../../src/core/landing.ts';
import { batchPath } from '../../cli/answers/batches.ts';
import { checkText, sizeText, verdictText } from '../../cli/answers/changes.ts';
import type { PageFlags } from '../../cli/arguments.ts';
import { pairsText, shortError, shortPrompt } from '../../cli/facts.ts';
import type { Session } from '../../cli/session.ts';
import { few } from '../explain/explanations.ts';

const rowSchema = pickFields(rowAnswer, 'row', 'id', 'state', 'error', 'usage', 'change', 'payload');
const pageSchema = pickFields(rowsAnswer, 'cursor').extend({ items: rowSchema.array() });

/** `batch changes`. */
export async function listChanges(batch: string, page: PageFlags, { http, printer, settings: { consistency } }: Session): Promise<void> {
  const answer = await http.request('GET', batchPath(batch, '/rows'), {
    query: { ...page, changes: 'true', consistency },
    patienceMs: lookupsMs,
  });
  const { items, cursor } = pageSchema.parse(answer);
  const head = ['TASK', 'STATE', 'SIZE', 'CHECK', 'COST', 'VERDICT', 'REVISION', 'BRANCH OR ERROR', 'PROMPT'];
  printer.rows(answer, items, head, ({ row, id = `row ${row}`, state, error = '-', usage, change, payload }) => [
    id,
    state,
    ...(change === undefined ? ['-', '-'] : [sizeText(change), checkText(change)]),
    pairsText(usage) || '-',
    change === undefined ? '-' : verdictText(change),
    change?.revision ?? '-',
    whereaboutsOf(change) ?? shortError(error),
    shortPrompt(splitPayload(payload).prompt) ?? '-',
  ]);
  printer.more(cursor);
}

/** The branch or the pull request of a change, why it has not landed, or the answer of a tool that changed nothing. */
function whereaboutsOf(change: z.infer<typeof rowSchema>['change']): string | undefined {
  const { landing, answer, branch } = change ?? {};
  if (landing?.state === 'merged') return landing.ownBranch ?? landing.onto;
  if (landing?.state === 'open') return landing.detail;
  if (landing?.state === 'failed') return shortError(`not landed: ${landing.detail ?? ''}`);
  return answer === undefined ? branch : shortError(answer || '-');
}

/** Names the rows that have succeeded without a changed file. It reads no further than a page without any change. */
export async function noteUnchanged(batch: string, { http, printer }: Session): Promise<void> {
  const unchanged: string[] = [];
  let cursor: string | undefined;
  do {
    const page = pageSchema.parse(
      await http.request('GET', batchPath(batch, '/rows'), { query: { cursor, changes: 'true' }, patienceMs: lookupsMs }),
    );
    for (const { id = '', state, change } of page.items) if (state === 'succeeded' && change?.files === 0) unchanged.push(id);
    cursor = page.items.some(({ change }) => change !== undefined) ? page.cursor : undefined;
  } while (cursor !== undefined);
  if (unchanged.length > 0) printer.note(`${few(unchanged)} made no changes; \`quorate batch changes ${taskArgument(batch)}\` shows why`);
}
