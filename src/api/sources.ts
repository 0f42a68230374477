import { type sourceAnswer, sourceHeaderFields } from '../contract/source.ts';
import type { ViewOf } from '../contract/view.ts';
import { type LogIndex, type TaskId, taskId } from '../core/ids.ts';
import { baseStep, sourceHeader, type TaskSource } from '../core/source.ts';
import type { NodeService } from '../node/service.ts';
import type { CommandResult } from '../state/results.ts';
import { stepNamed } from '../tasks/logbook.ts';
import { sourcePlaceOf } from '../tasks/sources.ts';
import type { StoredSource } from '../tasks/task-options.ts';
import { isFailure, isHeld, logbookOf } from '../tasks/task.ts';
import { parsePart, resultOf, type RouteContext } from './route.ts';

/** The source that a request names. @throws QuorateError if it is not valid. */
export function sourceOfRequest(header: RouteContext['header']): TaskSource | undefined {
  const given = header(sourceHeader);
  return given === undefined
    ? undefined
    : parsePart(sourceHeaderFields, Object.fromEntries(new URLSearchParams(given)), 'header Quorate-Source');
}

export const sourceView = ({ repository, name, commit }: StoredSource): ViewOf<typeof sourceAnswer> => ({ repository, name, commit });

/** Moves the source of a batch or a task to the commit that the request names. */
export async function moveSourceOf(of: 'batch' | 'task', id: string, { header, submit, idempotencyKey }: RouteContext): Promise<LogIndex> {
  return resultOf(
    await submit({ op: 'MoveSource', of, id: taskId(id), to: sourceOfRequest(header) }, idempotencyKey && `${idempotencyKey}/s`),
  ).index;
}

/** Retries a task from the step `base`. A change gets a new base, also if it only waits, as for a setup that fails. */
export async function retryFromBase(node: NodeService, id: TaskId, context: RouteContext): Promise<CommandResult> {
  const { read, submit, idempotencyKey } = context;
  await read('linearizable');
  const task = node.state().tasks.record(id);
  const isChange = task !== undefined && sourcePlaceOf(node.state(), task).source?.boundIndex !== undefined;
  if (!isChange || task.state === 'succeeded' || (isHeld(task.state) && logbookOf(task).checkpoint !== undefined))
    return await submit({ op: 'RetryTask', task: id, from: baseStep }, idempotencyKey);
  const index = await moveSourceOf('task', id, context);
  // The steps of a race are those of its runners, which a retry replaces.
  if (isFailure(task.state))
    return await submit({ op: 'RetryTask', task: id, from: stepNamed(logbookOf(task), baseStep)?.name }, idempotencyKey);
  if (logbookOf(task).checkpoint !== undefined) return await submit({ op: 'RewindTask', task: id, from: baseStep }, idempotencyKey);
  // A change that has saved no work follows its source by itself.
  return { ok: true, index, value: { kind: 'task', task: id, state: task.state, created: false } };
}
