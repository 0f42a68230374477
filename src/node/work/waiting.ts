import type { waitingAnswer } from '../../contract/answers/waiting.ts';
import type { Listed } from '../../contract/view.ts';
import { taskArgument } from '../../core/ids.ts';
import type { ClusterState } from '../../state/state.ts';
import type { StoredBatch } from '../../tasks/batches.ts';
import { exhaustionOf } from '../../tasks/gates/batch-budget.ts';
import { whyPausedByBase } from '../../tasks/gates/batch.ts';
import { budgetGate, isExhausted } from '../../tasks/gates/budget.ts';
import { reasonsOf, restText } from '../../tasks/gates/explain.ts';
import type { GateReason } from '../../tasks/gates/gate.ts';
import { hasOutage, outageGate } from '../../tasks/gates/outage.ts';
import { pausedGate } from '../../tasks/gates/paused.ts';
import { taskBudgetGate } from '../../tasks/gates/task-budget.ts';
import type { Queue } from '../../tasks/queues.ts';
import { restAt } from '../../tasks/resting.ts';
import { isPausedByBase } from '../../tasks/sources.ts';
import { isDisputed, isFailure, type Task } from '../../tasks/task.ts';

/** A closed gate that a person has to open, a resting agent, a stalled command, a review, or a red target. */
export interface WaitingItem extends GateReason {
  readonly gate: Listed<typeof waitingAnswer>['gate'];
  readonly agent?: string;
  readonly queue: string;
  readonly batch?: string;
  readonly task?: string;
  readonly title?: string | undefined;
  readonly prompt?: string | undefined;
}

/** Limit of the items of a list. */
const maxItems = 1000;

/** As many tasks as a node may look at in one go. */
export const maxLookedTasks = 20_000;

export function waitingIn(state: ClusterState, ts: number): { readonly items: readonly WaitingItem[]; readonly isCut: boolean } {
  const items = [...state.queues.values()].flatMap((queue) => waitingAtQueue(state, queue, ts));
  for (const batch of state.batches.all()) items.push(...waitingAtBatch(batch));
  for (const id of state.tasks.families.exhausted()) {
    if (items.length >= maxItems) break;
    const payer = state.tasks.get(id);
    if (payer !== undefined) items.push(...waitingAtPayer(state, payer, ts));
  }
  const blocked = state.tasks.undecided(maxLookedTasks);
  for (const tasks of [blocked, state.tasks.pending.questions()])
    for (const task of tasks) {
      if (items.length >= maxItems) break;
      items.push(...waitingAtTask(state, task, ts));
    }
  for (const agent of state.registry.restable()) {
    if (items.length >= maxItems) break;
    const rest = restAt(state, agent, ts);
    if (rest !== undefined)
      items.push({ gate: 'rest', queue: rest.queue, agent: agent.id, detail: `agent ${agent.id} rests ${restText(rest, ts)}` });
  }
  // They come last, because one batch may have enough of them to fill the list.
  for (const race of state.tasks.disputed(maxItems)) items.push(...waitingAtTask(state, race, ts));
  return { items: items.slice(0, maxItems), isCut: items.length >= maxItems || blocked.length === maxLookedTasks };
}

export function waitingAtQueue(state: ClusterState, queue: Queue, ts: number): readonly WaitingItem[] {
  const gates = [
    ['paused', pausedGate, queue.pause !== undefined],
    ['budget', budgetGate, isExhausted(queue, ts)],
    // An outage lasts while its gate is open for a trial, which may find no agent.
    ['outage', outageGate, hasOutage(queue)],
  ] as const;
  return gates.flatMap(([name, gate, isClosed]) =>
    isClosed ? { gate: name, ...gate.why(queue, state.tasks.of(queue.name).held, ts), queue: queue.name } : [],
  );
}

/** One item stands for all rows of a batch. */
export function waitingAtBatch(batch: StoredBatch | undefined): readonly WaitingItem[] {
  if (batch === undefined || batch.counts.waiting === 0) return [];
  const whole = { batch: batch.id, queue: batch.queue };
  const exhaustion = exhaustionOf(batch);
  if (exhaustion !== undefined) return [{ gate: 'batch-budget', ...exhaustion, ...whole }];
  return isPausedByBase(batch) ? [{ gate: 'batch', ...whyPausedByBase(batch), ...whole }] : [];
}

/** One item stands for all tasks under a budget. */
export const waitingAtPayer = (state: ClusterState, payer: Task, ts: number): readonly WaitingItem[] =>
  taskBudgetGate.isClosed(state, payer, ts)
    ? [
        {
          gate: 'task-budget',
          ...taskBudgetGate.why(state, payer, ts),
          task: payer.id,
          queue: payer.queue,
          title: payer.extras?.title,
        },
      ]
    : [];

export function waitingAtTask(state: ClusterState, task: Task, ts: number): readonly WaitingItem[] {
  const about = (reason: GateReason & Pick<WaitingItem, 'gate'>): WaitingItem => ({
    ...reason,
    task: task.id,
    queue: task.queue,
    title: task.extras?.title,
  });
  if (task.state === 'pending' && task.requires.includes('person'))
    return [about({ gate: 'agent', detail: 'waits for the answer of a person', next: `quorate answer ${taskArgument(task.id)} TEXT` })];
  if (task.state !== 'blocked') return [];
  const { asked, waitsFor = [] } = task.extras ?? {};
  const gates = [
    asked && 'approval',
    waitsFor.some((id) => hasFailed(state.tasks.get(id))) && 'after',
    isDisputed(task) && 'agreement',
  ] as const;
  if (!gates.some(Boolean)) return [];
  return reasonsOf(state, task, ts).flatMap((reason) => {
    const gate = gates.find((each) => each === reason.gate);
    return gate ? about({ ...reason, gate }) : [];
  });
}

export const hasFailed = (task: Task | undefined): boolean => task !== undefined && isFailure(task.state);
