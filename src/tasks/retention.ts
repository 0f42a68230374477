import { versionWith } from '../core/state-rules.ts';
import { byText } from '../core/text.ts';
import { type EndedTasks, endOf } from './ended-tasks.ts';
import { earlierMaxDead, earlierRetentionMs } from './limits.ts';
import type { QueueTally } from './queue-tally.ts';
import { defaultSettingsIn } from './queues.ts';
import type { StoredTask } from './stored-task.ts';
import type { TaskApplyContext } from './task-apply-context.ts';
import { defaultQueue } from './task.ts';

// When ended tasks are removed. Dead ones have limits of their own, so that a flood of successes displaces none.

type Kept = Pick<TaskApplyContext, 'limits' | 'version' | 'tasks' | 'queues'>;

interface Removal {
  readonly task: StoredTask;
  readonly ts: number;
}

const removalOf = ({ first }: EndedTasks, keepMs: number): Removal | undefined => first && { task: first, ts: endOf(first) + keepMs };

const earlier = (a: Removal | undefined, b: Removal | undefined): Removal | undefined =>
  a === undefined || (b !== undefined && (b.ts - a.ts || byText(b.task.id, a.task.id)) < 0) ? b : a;

/** How long a queue keeps its ended tasks, other than the dead ones. */
export const keepMsOf = ({ limits, version, queues }: Omit<Kept, 'tasks'>, queue: string): number =>
  version < versionWith.retentionByQueue
    ? Math.min(limits.retentionMs, earlierRetentionMs)
    : (queues.get(queue)?.settings.keepMs ?? limits.retentionMs);

/** The next removal among the tasks that are not kept by queue: all before state version 3, and none from 6 on. */
export function nextForgotten(kept: Kept): Removal | undefined {
  const { tasks, limits, version } = kept;
  if (version >= versionWith.retentionByQueue) return undefined;
  const keepMs = keepMsOf(kept, defaultQueue);
  const dead =
    version >= versionWith.queues
      ? undefined
      : removalOf(tasks.dead, version >= versionWith.deadTasksApart ? limits.deadRetentionMs : keepMs);
  return earlier(earlier(removalOf(tasks.ended, keepMs), removalOf(tasks.needed, keepMs)), dead);
}

/** When the oldest dead task of a queue is removed; 0 if it has too many, and Infinity if it has none. */
export function deadDueTs({ queues, version }: Kept, queue: string, dead: EndedTasks): number {
  if (dead.first === undefined || version < versionWith.queues) return Infinity;
  const { keep, forMs } = (queues.get(queue)?.settings ?? defaultSettingsIn(version)).dead;
  return dead.size > keep ? 0 : endOf(dead.first) + forMs;
}

/** The same for its other ended tasks. */
const endedDueTs = (kept: Kept, queue: string, ended: EndedTasks): number =>
  ended.first === undefined || kept.version < versionWith.retentionByQueue ? Infinity : endOf(ended.first) + keepMsOf(kept, queue);

const queueDueTs = (kept: Kept, queue: string, { dead, ended }: QueueTally): number =>
  Math.min(deadDueTs(kept, queue, dead), endedDueTs(kept, queue, ended));

/** When any queue next removes a task. */
export function nextRemovalTs(kept: Kept): number | undefined {
  let first = Infinity;
  for (const [queue, tally] of kept.tasks.tallies()) first = Math.min(first, queueDueTs(kept, queue, tally));
  return first < Infinity ? first : undefined;
}

/** The tasks that are due at `ts`, queue by queue. The caller removes each before it asks for the next. */
export function* dueForRemoval(kept: Kept, ts: number): Generator<StoredTask, void, undefined> {
  const due = [...kept.tasks.tallies()].filter(([queue, tally]) => queueDueTs(kept, queue, tally) <= ts);
  for (const [queue, { dead, ended }] of due.toSorted(([a], [b]) => byText(a, b))) {
    while (dead.first !== undefined && deadDueTs(kept, queue, dead) <= ts) yield dead.first;
    while (ended.first !== undefined && endedDueTs(kept, queue, ended) <= ts) yield ended.first;
  }
}

/** The number of dead tasks beyond their own room. They take that of unfinished tasks. */
export const surplusDeadTasks = ({ tasks, limits, version }: Omit<Kept, 'queues'>): number =>
  version < versionWith.deadTasksStay ? 0 : Math.max(0, tasks.dead.size - limits.maxDead);

/** The same for their text. */
export const surplusDeadText = ({ tasks: { dead }, limits, version }: Omit<Kept, 'queues'>): number =>
  version < versionWith.deadTasksStay ? 0 : Math.max(0, dead.text + dead.otherText - limits.maxDeadText);

/** The task to remove if there are too many or their text is too long. The newest one always stays. */
export function tooMany(kept: Kept): StoredTask | undefined {
  const { limits, version } = kept;
  const { ended, needed, dead } = kept.tasks;
  const isOver = (size: number, text: number, max: number, maxText: number): boolean => size > 1 && (size > max || text > maxText);
  if (version < versionWith.deadTasksApart)
    return isOver(ended.size + dead.size, ended.text + dead.text, limits.maxTerminal, limits.maxTerminalText)
      ? nextForgotten(kept)?.task
      : undefined;
  const maxDead = version < versionWith.queues ? Math.min(limits.maxDead, earlierMaxDead) : limits.maxDead;
  if (version < versionWith.deadTasksStay && isOver(dead.size, dead.text + dead.otherText, maxDead, limits.maxDeadText)) return dead.first;
  const neededText = needed.text + needed.otherText;
  if (!isOver(ended.size + needed.size, ended.text + ended.otherText + neededText, limits.maxTerminal, limits.maxTerminalText))
    return undefined;
  // Results that a retry needs may take half of the room. With more, new results would be gone before they are read.
  const areSpared =
    version >= versionWith.retentionByQueue &&
    ended.size > 1 &&
    2 * needed.size <= limits.maxTerminal &&
    2 * neededText <= limits.maxTerminalText;
  return areSpared ? ended.first : earlier(removalOf(ended, 0), removalOf(needed, 0))?.task;
}

/** The tasks that `tooMany` would name one after the other, as far as that is known before any is removed. */
export function excess(kept: Kept, limit: number): readonly StoredTask[] {
  const first = tooMany(kept);
  if (first === undefined) return [];
  const { ended, needed } = kept.tasks;
  const isOneList = kept.version >= versionWith.deadTasksApart && first === ended.first && needed.size === 0;
  const count = Math.min(limit, ended.size - Math.max(1, kept.limits.maxTerminal));
  return isOneList && count > 1 ? ended.oldest(count) : [first];
}
