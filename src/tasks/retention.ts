import { byText } from '../core/text-order.ts';
import { type EndedTasks, endOf } from './ended-tasks.ts';
import { earlierMaxDead } from './limits.ts';
import { defaultSettings } from './queues.ts';
import type { TaskMachine } from './task-machine.ts';
import type { StoredTask } from './task.ts';

// When ended tasks are removed. Dead ones are kept longer, so that an operator can examine Friday's failures on Monday.

type Kept = Pick<TaskMachine, 'limits' | 'version' | 'tasks' | 'queues'>;

/** The next task to remove, and when. From state version 3 on, without the dead ones. */
export function nextForgotten({ tasks, limits, version }: Kept): { readonly task: StoredTask; readonly ts: number } | undefined {
  const due = (task: StoredTask | undefined, keepMs: number) => task && { task, ts: endOf(task) + keepMs };
  const ended = due(tasks.ended.first, limits.retentionMs);
  const dead = version >= 3 ? undefined : due(tasks.dead.first, version >= 2 ? limits.deadRetentionMs : limits.retentionMs);
  if (ended === undefined || dead === undefined) return ended ?? dead;
  return dead.ts < ended.ts || (dead.ts === ended.ts && dead.task.id < ended.task.id) ? dead : ended;
}

/** When the oldest dead task of a queue is removed; 0 if it has too many, and Infinity if it has none. */
export function deadDueTs({ queues, version }: Kept, queue: string, dead: EndedTasks): number {
  if (dead.first === undefined || version < 3) return Infinity;
  const { keep, forMs } = (queues.get(queue)?.settings ?? defaultSettings).dead;
  return dead.size > keep ? 0 : endOf(dead.first) + forMs;
}

/** The same for all queues. */
export function nextDeadDueTs(kept: Kept): number | undefined {
  if (kept.tasks.dead.size === 0) return undefined;
  let first = Infinity;
  for (const [queue, { dead }] of kept.tasks.tallies()) first = Math.min(first, deadDueTs(kept, queue, dead));
  return first < Infinity ? first : undefined;
}

/** The dead tasks that are due at `ts`, queue by queue. The caller removes each before it asks for the next. */
export function* deadDue(kept: Kept, ts: number): Generator<StoredTask, void, undefined> {
  const due = [...kept.tasks.tallies()].filter(([queue, { dead }]) => deadDueTs(kept, queue, dead) <= ts);
  for (const [queue, { dead }] of due.toSorted(([a], [b]) => byText(a, b)))
    while (dead.first !== undefined && deadDueTs(kept, queue, dead) <= ts) yield dead.first;
}

/** The task to remove if there are too many or their text is too long. The newest one always stays. */
export function tooMany(kept: Kept): StoredTask | undefined {
  const { limits, version } = kept;
  const { ended, dead } = kept.tasks;
  const isOver = (size: number, text: number, max: number, maxText: number): boolean => size > 1 && (size > max || text > maxText);
  if (version < 2)
    return isOver(ended.size + dead.size, ended.text + dead.text, limits.maxTerminal, limits.maxTerminalText)
      ? nextForgotten(kept)?.task
      : undefined;
  const maxDead = version < 3 ? Math.min(limits.maxDead, earlierMaxDead) : limits.maxDead;
  if (isOver(dead.size, dead.text + dead.otherText, maxDead, limits.maxDeadText)) return dead.first;
  return isOver(ended.size, ended.text + ended.otherText, limits.maxTerminal, limits.maxTerminalText) ? ended.first : undefined;
}
