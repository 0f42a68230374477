import * as z from 'zod';
import { batchAnswer, rowsAnswer } from '../../contract/answers/batches.ts';
import { statsAnswer } from '../../contract/history-stats.ts';
import { endAnswer, endsAnswer, erasedAnswer } from '../../contract/history.ts';
import { lenient, pickFields } from '../../contract/lenient.ts';
import { summedStats } from '../../contract/stats-sums.ts';
import { counted } from '../../core/text.ts';
import { type Asker, type McpRequest, segment } from '../cluster.ts';
import { mcpTool, type ToolOutcome, toolFields } from '../tool.ts';

// The listings of the tool `work` that rest on the history, and erasure.

const endsSchema = pickFields(endsAnswer, 'cursor', 'gaps', 'missingCells').extend({
  items: pickFields(
    endAnswer,
    'id',
    'type',
    'title',
    'queue',
    'state',
    'agent',
    'endedAt',
    'durationMs',
    'spent',
    'error',
    'retried',
    'dismissed',
  ).array(),
});
const batchSchema = lenient(batchAnswer);
const rowsSchema = lenient(rowsAnswer);
const statsSchema = lenient(statsAnswer);

const remarksOn = ({ cursor, gaps }: { readonly cursor?: unknown; readonly gaps?: unknown }): string =>
  `${cursor === undefined ? '' : ' There may be more: pass the cursor.'}${gaps === undefined ? '' : ' The history has gaps, so some may lack.'}`;

export async function endedWork(ask: Asker, query: McpRequest['query']): Promise<ToolOutcome> {
  const page = await ask.get(endsSchema, '/v1/history', query);
  return { text: `${counted(page.items.length, 'piece')} of ended work, the newest first.${remarksOn(page)}`, data: page, rest: 'parts' };
}

export async function workStats(ask: Asker, query: McpRequest['query']): Promise<ToolOutcome> {
  const { total, groups, causes, gaps } = await summedStats((cursor) => ask.get(statsSchema, '/v1/history/stats', { ...query, cursor }));
  const text = `${counted(total.succeeded, 'piece')} of work succeeded, and ${total.dead + total.expired} failed.${remarksOn({ gaps })}`;
  return { text, data: { total, groups, causes, gaps }, rest: 'parts' };
}

export async function batchWork(ask: Asker, id: string, query: McpRequest['query']): Promise<ToolOutcome> {
  const path = `/v1/batches/${segment(id)}`;
  const [batch, page] = await Promise.all([ask.get(batchSchema, path), ask.get(rowsSchema, `${path}/rows`, query)]);
  const text = `Batch ${id} is ${batch.state}: ${batch.counts.succeeded} of ${counted(batch.trialOf ?? batch.total, 'row')} have succeeded.${remarksOn(page)}`;
  return { text, data: { batch, ...page }, rest: 'parts' };
}

export const eraseWorkTool = mcpTool({
  name: 'erase_work',
  description: 'Erase ended work for good, with its results, output and files.',
  effect: 'destructive',
  input: z.strictObject({ ids: toolFields.ids.min(1) }),
  async run({ ids }, { ask }) {
    const data = await ask.write(pickFields(erasedAnswer, 'erased'), 'POST', '/v1/history/erase', { ids });
    return { text: 'No record with exactly these ids is left.', data };
  },
});
