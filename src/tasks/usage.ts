import { versionWith } from '../core/state-rules.ts';
import { byText } from '../core/text.ts';
import { hasUnit, isFreeOfCharge } from './batches.ts';
import { withAncestors } from './children.ts';
import { isExhausted, spend } from './gates/budget.ts';
import { maxUnits } from './limits.ts';
import type { Queue } from './queues.ts';
import type { StoredTask } from './stored-task.ts';
import { emitQueue, type TaskApplyContext } from './task-apply-context.ts';
import { type Amounts, millionthsOf, type Task } from './task.ts';

/** The totals of an attempt so far, by unit, as an agent reports them. */
export type UsageReport = Readonly<Record<string, number>>;

export const isSameUnit = (a: string, b: string): boolean => a.toLowerCase() === b.toLowerCase();

/** The amounts that count as this unit of a budget. */
const reportedAs = ({ version }: Pick<TaskApplyContext, 'version'>, amounts: Amounts | undefined, unit: string): readonly number[] =>
  [...(amounts ?? [])].flatMap(([name, amount]) =>
    (version < versionWith.caselessUnits ? name === unit : isSameUnit(name, unit)) ? amount : [],
  );

const amountOf = (context: TaskApplyContext, amounts: Amounts | undefined, unit: string): number =>
  Math.max(0, ...reportedAs(context, amounts, unit));

/**
 * Records what an attempt has used. Only the difference to the last report is spent, so a repeat costs nothing.
 * `isLast`: the attempt ends with this report.
 */
export function recordUsage(context: TaskApplyContext, task: StoredTask, report: UsageReport | undefined, isLast: boolean): void {
  if (report === undefined) return;
  const before = task.extras?.usage?.amounts ?? new Map<string, number>();
  const all = new Map(before);
  for (const [unit, amount] of Object.entries(report))
    if (all.has(unit) || all.size < maxUnits) all.set(unit, Math.max(all.get(unit) ?? 0, millionthsOf(amount)));
  const amounts = new Map([...all].toSorted(([a], [b]) => byText(a, b)));
  context.tasks.move(task, { extras: { ...task.extras, usage: { amounts, isLast } } });
  context.batches.onUsed(task, before, amounts);
  const costOf = (unit: string): number => amountOf(context, amounts, unit) - amountOf(context, before, unit);
  charge(context, task, ({ unit }) => costOf(unit));
  chargePayer(context, task, costOf);
  if (task.extras?.parent !== undefined) chargeAncestors(context, task, before, amounts);
}

/** A race and a row show the usage of all their descendants, also what those report after their ancestor's end. */
function chargeAncestors(context: TaskApplyContext, task: StoredTask, before: Amounts, now: Amounts): void {
  const growth = new Map([...now].map(([unit, amount]) => [unit, amount - (before.get(unit) ?? 0)]));
  for (const ancestor of now.size === 0 ? [] : withAncestors(context, task)) {
    const { extras } = ancestor;
    if (extras?.race !== undefined) context.tasks.move(ancestor, { extras: { ...extras, spent: sumOf(extras.spent, growth) } });
    else if (keepsWholeCost(context, ancestor))
      context.tasks.move(ancestor, { extras: { ...extras, otherUsage: sumOf(extras?.otherUsage, growth) } });
  }
}

export const keepsWholeCost = ({ version }: Pick<TaskApplyContext, 'version'>, { extras }: Task): boolean =>
  version >= versionWith.wholeRows && extras?.batch !== undefined;

/** All that a row and its descendants have ever used. The usage of a batch is the sum over its rows. */
export const costOfRow = (row: Pick<Task, 'extras'>): Amounts | undefined => sumOf(row.extras?.otherUsage, spentBy(row));

function chargePayer({ tasks }: TaskApplyContext, task: StoredTask, costOf: (unit: string) => number): void {
  const payer = tasks.payerOf(task);
  const units = Object.keys(payer?.extras?.budget ?? {});
  if (payer === undefined || units.every((unit) => costOf(unit) === 0)) return;
  const charged = new Map(units.map((unit) => [unit, (payer.extras?.charged?.get(unit) ?? 0) + costOf(unit)]));
  tasks.move(payer, { extras: { ...payer.extras, charged } });
}

/** The usage of all attempts of a task since its last retry by hand, in its first `maxUnits` units. */
export const spentBy = ({ extras }: Pick<Task, 'extras'>): Amounts | undefined => sumOf(extras?.spent, extras?.usage?.amounts);

export function sumOf(first: Amounts | undefined, second: Amounts | undefined): Amounts | undefined {
  if (first === undefined || second === undefined) return first ?? second;
  const sums = new Map(first);
  for (const [unit, amount] of second) if (sums.has(unit) || sums.size < maxUnits) sums.set(unit, amount + (sums.get(unit) ?? 0));
  return sums;
}

/** Stops the batch of a row that has succeeded without a cost in a unit of the budget. That would limit nothing. */
export function checkRowCost({ version, batches }: TaskApplyContext, row: StoredTask): void {
  const batch = batches.owning(row);
  if (version < versionWith.unreportedUnits || batch?.budget === undefined || isFreeOfCharge(row)) return;
  const cost = costOfRow(row);
  const unreported = Object.keys(batch.budget.limits).find((unit) => !hasUnit(cost, unit));
  if (unreported !== undefined) batches.put({ ...batch, budget: { ...batch.budget, unreported } });
}

/**
 * The same for the family of a child whose attempt succeeds. A family mixes kinds of work. So a child without any
 * report counts as free once others have spent some of the unit.
 */
export function checkChildCost({ version, tasks }: TaskApplyContext, child: StoredTask): void {
  const payer = tasks.payerOf(child);
  if (version < versionWith.unreportedUnits || payer === undefined || payer === child || isFreeOfCharge(child)) return;
  const cost = spentBy(child);
  const isFree = (unit: string): boolean => (cost?.size ?? 0) === 0 && (payer.extras?.charged?.get(unit) ?? 0) > 0;
  const unreported = Object.keys(payer.extras?.budget ?? {}).find((unit) => !hasUnit(cost, unit) && !isFree(unit));
  if (unreported !== undefined) tasks.move(payer, { extras: { ...payer.extras, unreported } });
}

/**
 * An attempt that began costs its queue at least the reserve of each unit for which it has no last report. A last
 * report without any amount above 0 says that nothing was used.
 */
export function settleUsage(context: TaskApplyContext, task: StoredTask): void {
  const usage = task.extras?.usage;
  if (usage?.isLast !== true) charge(context, task, ({ unit, reserve }) => reserve - amountOf(context, usage?.amounts, unit));
  else if (context.version >= versionWith.unreportedUnits && usage.amounts.values().some((amount) => amount > 0))
    charge(context, task, ({ unit, reserve }) => (hasUnit(usage.amounts, unit) ? 0 : reserve));
}

function charge(context: TaskApplyContext, task: StoredTask, costOf: Parameters<typeof spend>[2]): void {
  const queue = context.queues.of(task);
  if (queue.settings.budget === undefined) return;
  const wasExhausted = isExhausted(queue, context.ts);
  spend(queue, context.ts, costOf);
  if (!wasExhausted && isExhausted(queue, context.ts)) emitQueue(context, queue.name, 'exhausted');
}

/** Ended tasks by which `budgetWarnings` judges. */
const maxSampled = 20;

/** A sentence for each unit of the queue's budget that none of its newest successes has reported. */
export function budgetWarnings(
  tables: Pick<TaskApplyContext, 'version' | 'tasks'>,
  { name, settings: { budget } }: Queue,
): readonly string[] {
  if (budget === undefined) return [];
  const sample: StoredTask[] = [];
  for (const task of tables.tasks.of(name).ended.newestFirst()) if (sample.push(task) === maxSampled) break;
  const successes = sample.filter(({ state }) => state === 'succeeded');
  const reported = new Map(successes.flatMap(({ extras }) => [...(extras?.usage?.amounts ?? [])]));
  return Object.keys(budget.units)
    .filter((unit) => successes.length > 0 && reportedAs(tables, reported, unit).length === 0)
    .map((unit) => `the workers of queue ${name} never report ${unit}, so each task costs the reserve`);
}
