import type { Command } from 'commander';
import { labelQuery } from '../../../src/client/calls/history.ts';
import { changedRowsAnswer } from '../../../src/contract/answers/batches.ts';
import { stepsAnswer } from '../../../src/contract/answers/steps.ts';
import { lenient, pageWith } from '../../../src/contract/lenient.ts';
import { taskArgument } from '../../../src/core/ids.ts';
import { baseStep } from '../../../src/core/source.ts';
import { counted } from '../../../src/core/text.ts';
import type { FailedState, TaskState } from '../../../src/tasks/task.ts';
import { batchPath, batchSchema, readBatch } from '../../cli/answers/batches.ts';
import { type TaskAnswer, taskPath, taskSchema } from '../../cli/answers/tasks.ts';
import { somePairs } from '../../cli/arguments.ts';
import { CliError, exitCodes, usageError, withStep } from '../../cli/errors.ts';
import { ApiError, everyItem } from '../../cli/http.ts';
import type { Session } from '../../cli/session.ts';
import { retryHeaders, sourceText } from '../../cli/source.ts';

// Retries or cancels many tasks. One that is rejected doesn't hold up the others.

export interface Selection {
  readonly batch?: string;
  readonly queue?: string;
  readonly type?: string;
  readonly label?: Readonly<Record<string, string>>;
  /** The step from which the rows of a batch are retried. */
  readonly from?: string;
}

interface Change {
  readonly verb: 'retry' | 'cancel';
  /** The states of the tasks that it is for, and a word for them. */
  readonly states: readonly TaskState[];
  readonly kind: string;
}

interface Tally {
  changed: number;
  refused: number;
  /** The rows that had saved the step of `--from`. */
  withStep?: Record<'failed' | 'waiting' | 'running', number>;
  /** A denial if there is one, because it needs another token. */
  example?: { readonly id: string | undefined; readonly error: ApiError };
}

const words = { retry: { field: 'retried', done: 'requeued' }, cancel: { field: 'cancelled', done: 'cancelled' } };
/** Requests that are in flight at once. */
const changedAtOnce = 32;
/** Statuses that concern one task alone: it is of another swarm, is gone, or has moved on. */
const passedOver: ReadonlySet<number> = new Set([403, 404, 409]);
const changedSchema = lenient(changedRowsAnswer);

export const withSelection = (command: Command): Command =>
  withNarrowing(command.argument('[id]').option('--batch <id>', 'the tasks of this batch'));

export const withNarrowing = (command: Command): Command =>
  command
    .option('--queue <name>', 'the tasks of this queue')
    .option('--label <pairs>', 'the tasks with these labels, as comma-separated name=value pairs', somePairs);

/** @throws CliError unless the user has named either one task or many. */
export function checkSelection(id: string | undefined, { batch, queue, label }: Selection): void {
  if ((id === undefined) === ((batch ?? queue ?? label) === undefined))
    throw usageError('name either one task, or many with --batch, --queue or --label');
}

/** In the order in which tasks pass them, so that a task which moves on during the listing is still found. */
const unfinished: readonly TaskState[] = ['blocked', 'retry_wait', 'pending', 'assigned', 'running'];

export async function cancelMany(selection: Selection, session: Session): Promise<void> {
  await changeMany({ verb: 'cancel', states: unfinished, kind: 'unfinished' }, selection, session);
}

/** Retries the tasks that are in these states now, each once. */
export async function retryMany(selection: Selection, states: readonly FailedState[], session: Session): Promise<void> {
  const { batch, queue, label } = selection;
  const { http, printer } = session;
  // A token may retry without the right to read.
  const answer =
    batch === undefined || (queue ?? label) !== undefined ? undefined : await http.request('GET', batchPath(batch)).catch(() => undefined);
  const retried = await changeMany({ verb: 'retry', states, kind: states.length === 1 ? states.join() : 'failed' }, selection, session);
  const counts = batchSchema.safeParse(answer).data?.counts;
  if (counts === undefined) return;
  const left = states.reduce((sum, state) => sum + counts[state], -retried);
  if (counts.cancelled > 0 && !states.includes('cancelled'))
    printer.note(`--state cancelled requeues its ${counted(counts.cancelled, 'cancelled task')}`);
  if (left > 0)
    throw new CliError(
      exitCodes.error,
      `${counted(left, 'more row')} had failed, and may be missing from the history`,
      'see `quorate task results`',
    );
}

/** Retries a failed row that only the history has, which its batch can bring back. Returns the task. */
export async function retryArchivedRow(
  { id, batch = '', row, state }: TaskAnswer,
  from: string | undefined,
  http: Session['http'],
): Promise<unknown> {
  if (from !== undefined) {
    const { items } = lenient(stepsAnswer).parse(await http.request('GET', `${taskPath(id)}/steps`));
    if (!items.some(({ name }) => name === from))
      throw new CliError(exitCodes.notFound, `task ${id} has saved no step ${from}`, '`quorate task steps` lists them');
  }
  const request = { body: { row, states: [state], from }, idempotencyKey: crypto.randomUUID() };
  const { changed, refused } = changedSchema.parse(await http.persistent('POST', batchPath(batch, '/retry'), request));
  if (changed === 0)
    throw new CliError(exitCodes.conflict, `task ${id} was not retried: ${refused[0]?.detail ?? `it is no longer ${state}`}`);
  return await http.request('GET', taskPath(id));
}

/** Returns how many it has changed. */
async function changeMany(change: Change, selection: Selection, session: Session): Promise<number> {
  const { batch, from } = selection;
  const {
    changed,
    refused,
    example,
    withStep: stepCounts,
  } = await (batch === undefined ? changeListed(change, selection, session) : changeRows(change, batch, selection, session));
  const { field, done } = words[change.verb];
  if (changed + refused === 0) await checkQueue(selection, session.http);
  const retried = batch === undefined || change.verb !== 'retry' ? undefined : await readBatch(batch, session).catch(() => undefined);
  const moved = from === baseStep ? retried?.source : undefined;
  const effect = moved === undefined ? stepText(from, stepCounts) : `; failed and waiting rows now begin in ${sourceText(moved)}`;
  session.printer.value(
    { [field]: changed, refused, withStep: stepCounts },
    () => `${done} ${counted(changed, `${change.kind} task`)}${effect}`,
  );
  if (retried?.paused === true) session.printer.note(`The batch is paused. Next: quorate batch resume ${taskArgument(retried.id)}`);
  if (example === undefined) return changed;
  const { id, error } = example;
  const why = `${refused} of ${changed + refused} were rejected, such as ${id}: ${error.message}`;
  throw error.exitCode === exitCodes.denied ? new CliError(error.exitCode, why, error.next) : new CliError(exitCodes.error, why);
}

function stepText(step: string | undefined, counts: Tally['withStep']): string {
  if (counts === undefined) return '';
  const { failed, waiting, running } = counts;
  if (failed + waiting + running === 0) return `; no row had saved a step ${step}`;
  const kept = running === 0 ? '' : `; ${counted(running, 'running task')} kept it`;
  return `; ${failed} of them and ${counted(waiting, 'waiting task')} forgot the step ${step}${kept}`;
}

function countRefusal(tally: Tally, id: string | undefined, error: ApiError): void {
  tally.refused++;
  if (tally.example === undefined || error.exitCode === exitCodes.denied) tally.example = { id, error };
}

async function changeRows({ verb, states }: Change, batch: string, { queue, label, from }: Selection, session: Session): Promise<Tally> {
  const { http, context } = session;
  const headers = await retryHeaders(from, context);
  const tally: Tally = { changed: 0, refused: 0 };
  let cursor: string | undefined;
  do {
    const body = { queue, labels: label, states: verb === 'retry' ? states : undefined, from, cursor };
    const page = changedSchema.parse(
      await http.persistent('POST', batchPath(batch, `/${verb}`), { body, headers, idempotencyKey: crypto.randomUUID() }),
    );
    tally.changed += page.changed;
    if (page.withStep !== undefined) {
      tally.withStep ??= { failed: 0, waiting: 0, running: 0 };
      for (const kind of ['failed', 'waiting', 'running'] as const) tally.withStep[kind] += page.withStep[kind];
    }
    for (const { id, code, detail } of page.refused) countRefusal(tally, id, new ApiError(code, detail, 0));
    cursor = page.cursor;
  } while (cursor !== undefined);
  return tally;
}

async function changeListed({ verb, states, kind }: Change, { queue, type, label }: Selection, { http }: Session): Promise<Tally> {
  // Runners follow their race.
  const found = new Set<string>();
  for (const state of states)
    for await (const task of everyItem(() => http, '/v1/tasks', pageWith(taskSchema), { queue, type, label: labelQuery(label), state }))
      if (task.runnerOf === undefined) found.add(task.id);
  const ids = [...found];
  const tally: Tally = { changed: 0, refused: 0 };
  const failures: CliError[] = [];
  const changeOne = async (id: string): Promise<void> => {
    try {
      await (verb === 'retry' ? http.request('POST', `${taskPath(id)}/retry`) : http.persistent('DELETE', taskPath(id), {}));
      tally.changed++;
    } catch (error) {
      if (!(error instanceof CliError)) throw error;
      if (!(error instanceof ApiError) || !passedOver.has(error.status)) failures.push(error);
      // A task that has ended meanwhile needs no cancel.
      else if (verb === 'retry' || error.status === 403) countRefusal(tally, id, error);
    }
  };
  for (let at = 0; at < ids.length && failures.length === 0; at += changedAtOnce)
    await Promise.all(ids.slice(at, at + changedAtOnce).map(changeOne));
  const [failure] = failures;
  if (failure === undefined) return tally;
  const done = `at least ${tally.changed} of ${ids.length} ${kind} tasks were ${words[verb].done}`;
  throw withStep(failure, `run the same command again for those that are ${kind} then`, `${failure.message}; ${done}`);
}

/** Throws if the queue is unknown. Call it only if nothing has matched, because dead tasks outlast their queue. */
export async function checkQueue({ queue }: Selection, http: Session['http'], consistency?: string): Promise<void> {
  if (queue === undefined) return;
  try {
    await http.request('GET', `/v1/queues/${encodeURIComponent(queue)}`, { query: { consistency } });
  } catch (error) {
    // The command itself has succeeded, also if its token may not read the queue.
    if (!(error instanceof ApiError) || error.status === 404) throw error;
  }
}
