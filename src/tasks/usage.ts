import { byText } from '../core/text-order.ts';
import { isExhausted, spend } from './gates/budget.ts';
import { maxUnits } from './limits.ts';
import { emitQueue, type TaskMachine } from './task-machine.ts';
import { millionthsOf, type StoredTask } from './task.ts';

/** The totals of an attempt so far, by unit, as an agent reports them. */
export type UsageReport = Readonly<Record<string, number>>;

/**
 * Records what an attempt has used. Only the difference to the last report is spent, so a repeat costs nothing.
 * `isLast`: the attempt ends with this report.
 */
export function recordUsage(machine: TaskMachine, task: StoredTask, report: UsageReport | undefined, isLast: boolean): void {
  if (report === undefined) return;
  const before = task.extras?.usage?.amounts ?? new Map<string, number>();
  const all = new Map(before);
  for (const [unit, amount] of Object.entries(report))
    if (all.has(unit) || all.size < maxUnits) all.set(unit, Math.max(all.get(unit) ?? 0, millionthsOf(amount)));
  const amounts = new Map([...all].toSorted(([a], [b]) => byText(a, b)));
  machine.tasks.move(task, { extras: { ...task.extras, usage: { amounts, isLast } } });
  charge(machine, task, ({ unit }) => (amounts.get(unit) ?? 0) - (before.get(unit) ?? 0));
}

/** An attempt that began and ends without a last report costs at least its reserve. */
export function settleUsage(machine: TaskMachine, task: StoredTask): void {
  const usage = task.extras?.usage;
  if (usage?.isLast !== true) charge(machine, task, ({ unit, reserve }) => reserve - (usage?.amounts.get(unit) ?? 0));
}

function charge(machine: TaskMachine, task: StoredTask, costOf: Parameters<typeof spend>[2]): void {
  const queue = machine.queues.of(task);
  if (queue.settings.budget === undefined) return;
  const wasExhausted = isExhausted(queue, machine.ts);
  spend(queue, machine.ts, costOf);
  if (!wasExhausted && isExhausted(queue, machine.ts)) emitQueue(machine, queue.name, 'exhausted');
}
