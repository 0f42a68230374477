import type { Command } from 'commander';
import { shownStateOf } from '../../../src/contract/batch-state.ts';
import { pageWith } from '../../../src/contract/lenient.ts';
import { amounts } from '../../cli/amounts.ts';
import { type BatchAnswer, batchPath, batchSchema, readBatch } from '../../cli/answers/batches.ts';
import { type PageFlags, withPages } from '../../cli/arguments.ts';
import type { Context } from '../../cli/context.ts';
import { example } from '../../cli/example.ts';
import { factLines, pairsText, shortPrompt } from '../../cli/facts.ts';
import { openSession, type Session } from '../../cli/session.ts';
import { listChanges } from './changes.ts';
import { awaitBatch, endedIn, failedIn, failuresText, firstWaitingRow, summaryOf } from './progress.ts';

/** `batch list`, `changes`, `get`, `wait`, `pause`, `resume`, `budget`. */
export function addBatchVerbs(batch: Command, context: Context): void {
  withPages(batch.command('list').description('list batches, the newest first'))
    .addHelpText('after', example('quorate batch list'))
    .action(async (flags: PageFlags, command: Command) => {
      const { http, printer, settings } = openSession(command, context);
      const answer = await http.request('GET', '/v1/batches', { query: { ...flags, consistency: settings.consistency } });
      const { items, cursor } = pageWith(batchSchema).parse(answer);
      printer.rows(answer, items, ['BATCH', 'TYPE', 'QUEUE', 'STATE', 'ENDED', 'FAILED', 'COST', 'CREATED'], (item) => [
        item.id,
        item.type,
        item.queue,
        shownStateOf(item),
        `${endedIn(item)}/${item.trialOf ?? item.total}`,
        String(failedIn(item)),
        pairsText(item.usage) || '-',
        item.createdAt,
      ]);
      printer.more(cursor);
    });
  withPages(batch.command('changes').description('list the changes that its rows have made, with size, check, cost and verdict'))
    .argument('<id>')
    .addHelpText('after', example('quorate batch changes night'))
    .action((id: string, flags: PageFlags, command: Command) => listChanges(id, flags, openSession(command, context)));
  const add = (verb: string, description: string, action: (id: string, session: Session) => Promise<void>): Command =>
    batch
      .command(verb)
      .description(description)
      .argument('<id>')
      .addHelpText('after', example(`quorate batch ${verb} spring`))
      .action((id: string, _flags: unknown, command: Command) => action(id, openSession(command, context)));
  add('get', 'show the counts, the cost and the commonest error of a batch', async (id, session) =>
    show(await readBatch(id, session), session),
  );
  add('wait', 'wait until all its rows have ended; exit 1 if one fails', awaitBatch);
  add('pause', 'start no further rows; running ones go on', steer('/pause'));
  add('resume', 'let its rows start again', steer('/resume'));
  batch
    .command('budget')
    .description('set the limit for all rows of a batch together')
    .argument('<id>')
    .argument('<amounts>', 'the new limits, such as usd=40; they include what the batch has spent', amounts(Number))
    .addHelpText('after', example('quorate batch budget spring usd=40'))
    .action(async (id: string, budget: object, _flags: unknown, command: Command) => {
      const { http, printer } = openSession(command, context);
      const answer = await http.request('PUT', batchPath(id, '/budget'), { body: { budget } });
      printer.value(answer, () => summaryOf(batchSchema.parse(answer)));
    });
}

const steer =
  (path: string) =>
  async (id: string, { http, printer }: Session): Promise<void> => {
    const answer = await http.request('POST', batchPath(id, path), { isRepeatable: true, idempotencyKey: crypto.randomUUID() });
    printer.value(answer, () => summaryOf(batchSchema.parse(answer)));
  };

async function show(batch: BatchAnswer, session: Session): Promise<void> {
  const isHeldUp = batch.counts.running === 0 && batch.counts.waiting > 0;
  // The row may have just left.
  const row = isHeldUp ? await firstWaitingRow(batch, session).catch(() => undefined) : undefined;
  const facts = factLines([
    ['failures', failuresText(batch)],
    ['waits', row?.waitsFor?.[0]?.detail],
    ['type', batch.type],
    ['queue', batch.queue],
    ['repository', batch.source?.name],
    ['base', batch.source?.commit],
    ['columns', batch.columns.join(', ')],
    ['prompt', batch.prompt && shortPrompt(batch.prompt)],
    ['models', batch.models?.join(', ')],
    ['created', batch.createdAt],
    ['start', batch.startAt],
    ['ended', batch.endedAt],
  ]);
  session.printer.value(batch, () => [summaryOf(batch), ...facts].join('\n'));
}
