import { rerunOf } from '../../src/contract/rerun.ts';
import { counted, number } from '../words.ts';
import type { ChangedRows, Task } from './answers.ts';
import { change, get, Refusal, refusalOf, taskPath } from './request.ts';
import { hasEnded } from './search.ts';

export const canRetry = (state: string): boolean => hasEnded(state) && state !== 'succeeded';
export const canCancel = (state: string): boolean => !hasEnded(state) && state !== 'cancelling' && state !== 'missing';

/** A row stays with its batch. A task that has expired can be dismissed once it is archived. */
export const canDismiss = ({ state, row, archived }: Pick<Task, 'row' | 'archived'> & { readonly state: string }): boolean =>
  row === undefined && (state === 'dead' || (state === 'expired' && archived === true));

export const batchPath = (id: string): string => `/v1/batches/${encodeURIComponent(id)}`;

/** Sends a copy of a task. If a predecessor is archived, it offers to do without them. */
const withPredecessors = <T>({ id, after }: Task, submit: (keepsThem: boolean) => Promise<T>): Promise<T> =>
  submit(true).catch((error: unknown) => {
    const lacksOne = after !== undefined && refusalOf(error).problem.code === 'unknown_task';
    if (lacksOne && confirm(`A predecessor of ${id} is archived. Run it without the results of its predecessors?`)) return submit(false);
    throw error;
  });

/** Submits a copy of an ended task, and returns its id. */
export async function rerun(task: Task): Promise<string> {
  const submit = (keepsThem: boolean) =>
    change<{ id: string }>('POST', '/v1/tasks', { ...rerunOf(task), after: keepsThem ? task.after : undefined });
  return (await withPredecessors(task, submit)).id;
}

/** An archived task gets one copy, unless it is a row: its batch revives that. */
export async function retry(id: string): Promise<string> {
  try {
    await change('POST', `${taskPath(id)}/retry`);
    return 'retried';
  } catch (error) {
    const task = refusalOf(error).status === 404 ? await get<Task>(taskPath(id)) : undefined;
    if (task?.archived !== true) throw error;
    if (task.batch === undefined) {
      await withPredecessors(task, (after) => change('POST', `/v1/history/tasks/${encodeURIComponent(id)}/retry`, { after }));
      return 'submitted again with a new id';
    }
    const changed = await changeRows(`${batchPath(task.batch)}/retry`, { row: task.row, states: [task.state] });
    return changed === 0 ? 'unchanged' : 'retried';
  }
}

export const dismiss = (id: string): Promise<string> => change('POST', `${taskPath(id)}/dismiss`).then(() => 'dismissed');

export const isAmount = (text: string): boolean => /^\d*\.?\d+$/.test(text.trim());

export async function setBudget(batch: string, usd: string): Promise<void> {
  if (!isAmount(usd)) throw new Refusal(400, 'The budget must be a number, such as 2.50.');
  await change('PUT', `${batchPath(batch)}/budget`, { budget: { usd: Number(usd) } });
}

export const cancel = (id: string): Promise<string> => change('DELETE', taskPath(id)).then(() => 'cancelled');

/**
 * Changes each task, and returns a sentence that counts the outcomes.
 * @throws Refusal if some were refused. It stops early unless the reason concerns only one task.
 */
export async function changeEach(ids: readonly string[], act: (id: string) => Promise<string>): Promise<string> {
  const outcomes = new Map<string, number>();
  const refusals: string[] = [];
  // One by one, because a batch takes one revival at a time.
  for (const id of ids)
    try {
      const outcome = await act(id);
      outcomes.set(outcome, 1 + (outcomes.get(outcome) ?? 0));
    } catch (error) {
      const { status, message } = refusalOf(error);
      refusals.push(`${id}: ${message}`);
      if (status !== 404 && status !== 409) break;
    }
  const done = [...outcomes].map(([outcome, count]) => `${counted(count, 'task')} ${outcome}.`).join(' ');
  if (refusals.length > 0) throw new Refusal(409, `${done} Not done for ${refusals[0]}`.trim());
  return done;
}

/** Retries or cancels the rows of a batch, and returns their number. @throws Refusal if some were refused. */
export async function changeRows(path: string, choice: object = {}): Promise<number> {
  const answers: ChangedRows[] = [];
  do answers.push(await change<ChangedRows>('POST', path, { ...choice, cursor: answers.at(-1)?.cursor }));
  while (answers.at(-1)?.cursor !== undefined);
  const changed = answers.reduce((sum, each) => sum + each.changed, 0);
  const refused = answers.flatMap((each) => each.refused);
  if (refused.length > 0)
    throw new Refusal(409, `Done for ${counted(changed, 'row')}, but not for ${number(refused.length)}: ${refused[0]?.detail}`);
  return changed;
}
