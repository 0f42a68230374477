import type * as z from 'zod';
import type { stepsAnswer } from '../contract/answers/steps.ts';
import { failure, QuorateError } from '../core/errors.ts';
import { stepLimits } from '../core/steps.ts';
import type { LargeValue } from '../intake/stream-limits.ts';
import type { Interruption, NodeService } from '../node/service.ts';
import type { Holding } from '../state/holding.ts';
import { type Logbook, stepLength } from '../tasks/logbook.ts';
import { isHeld, logbookOf, type Task } from '../tasks/task.ts';
import { withWholeJoins } from '../tasks/whole-joins.ts';
import { lacksAssignment } from './callers.ts';
import { shownJson } from './text.ts';

// How HTTP and the stream read the steps of a task.

/** The longest wait of a stream for a further step. Its client asks again. */
export const tailWaitMs = 10_000;

type Reader = Pick<NodeService, 'state' | 'readPoint'>;

/** Resolves once this node has applied the assignment, and so every step of the earlier holders. */
export async function knowAssignment(node: Reader, fence: number, signal?: Interruption): Promise<void> {
  if (lacksAssignment(node, fence)) await node.readPoint('linearizable', { signal });
}

/** @throws QuorateError unless the fence holds the task. */
export function taskHeldBy(node: Reader, { task: id, fence }: Holding): Task {
  const task = node.state().tasks.get(id);
  if (task?.fence === fence && isHeld(task.state)) return task;
  throw new QuorateError(failure('stale_fence', `task ${id} is no longer held under fence ${fence}`));
}

/** The steps after the first `from`, as many as suit one reply of a stream. The first page has the other parts. */
export function stepsPage(node: Reader, task: Task, from: number): LargeValue {
  const { steps, checkpoint, retries: all, waits: open, pausedAfter } = logbookOf(task);
  const saved = from === 0 ? checkpoint?.value : undefined;
  const retries = from === 0 ? all.map(({ name, attempts }) => ({ name, attempts })) : [];
  const waits = from === 0 ? open.map(({ name, kind }) => ({ name, kind })) : [];
  const items = [];
  let length = waits.reduce((sum, { name }) => sum + name.length, saved?.length ?? 0);
  for (const { name, kind, value, error, note } of withWholeJoins(node.state(), task, from, 2 * stepLimits.valueLength)) {
    items.push({ name, kind, value, error, note });
    length += stepLength({ name, value, error, note });
    if (length > stepLimits.valueLength) break;
  }
  return [{ items, saved, retries, waits, pausedAfter, total: steps.length }, length];
}

/** The answer of `GET steps`, without the first `from` steps. */
export const wholeStepsView = (node: Reader, task: Task, from = 0): z.infer<typeof stepsAnswer> =>
  stepsView({ ...logbookOf(task), steps: [...withWholeJoins(node.state(), task, from, stepLimits.length)] });

const iso = (ts: number): string => new Date(ts).toISOString();

export function stepsView({ steps, checkpoint, waits, pausedAfter, inbox, children, ends, retries }: Logbook): z.infer<typeof stepsAnswer> {
  const states = new Map(ends.map(({ id, state }) => [id, state]));
  const open = waits.map(({ name, kind, names, startedTs, untilTs }) => ({
    name,
    kind,
    names: [...names],
    startedAt: iso(startedTs),
    until: untilTs === undefined ? undefined : iso(untilTs),
  }));
  return {
    items: steps.map(({ value, startedTs, endedTs, ...step }) => ({
      ...step,
      value: shownJson(value),
      startedAt: iso(startedTs),
      endedAt: iso(endedTs),
    })),
    retries: retries.length === 0 ? undefined : [...retries],
    saved: checkpoint && shownJson(checkpoint.value),
    wait: open[0],
    waits: open.length === 0 ? undefined : open,
    pausedAfter,
    signals: inbox.map(({ name, value, ts }) => ({ name, value: shownJson(value), sentAt: iso(ts) })),
    children: children.map(({ id, spawn }) => ({ id, spawn, ended: states.get(id) })),
  };
}
