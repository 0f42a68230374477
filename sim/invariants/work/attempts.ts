import { isHeld, isTerminal } from '../../../src/tasks/task.ts';
import { type QueuedTask, type EventOf, isRest } from '../../model/queue-model.ts';
import { firstFlaw, unless, type WorkInvariant } from './work-invariant.ts';

// The invariants of a task's attempts, each from the section of docs/guide that it names.

/** A task starts only after its delay and its backoff, and is due from then on, also if it comes back ("Gates"). */
export function dueOnTime(): WorkInvariant {
  const spans = new WeakMap<QueuedTask, readonly [fromTs: number, toTs: number]>();
  return {
    name: 'due-on-time',
    onEvent({ tasks }, event, command) {
      const task = event.kind === 'task' ? tasks.get(event.task) : undefined;
      if (event.kind !== 'task' || task === undefined) return undefined;
      const { ts, state, waitedMs = 0 } = event;
      const { baseMs, factor, maxMs } = task.terms.backoff;
      const [fromTs, toTs] = spans.get(task) ?? [task.terms.dueTs, task.terms.dueTs];
      const waitMs = Math.min(maxMs, baseMs * factor ** (task.last.attempt - task.stepState.attemptsBefore - 1));
      if (isTerminal(task.last.state)) spans.set(task, [ts, ts]);
      else if (isRest(command) && isHeld(task.last.state)) spans.set(task, [fromTs, ts]);
      else if (state === 'retry_wait' && isHeld(task.last.state)) spans.set(task, [ts + Math.floor(0.75 * waitMs), ts + waitMs]);
      else if (state === 'pending' && task.last.state === 'blocked' && event.reason !== 'budget_raised')
        spans.set(task, [Math.max(fromTs, ts), Math.max(toTs, ts)]);
      const isRight = state !== 'assigned' || (waitedMs >= 0 && ts - waitedMs >= fromTs && ts - waitedMs <= toTs);
      return unless(isRight, () => `${task.id} starts at ${ts} after waiting ${waitedMs} ms, and was due from ${fromTs} to ${toTs}`);
    },
  };
}

/**
 * A task is dead exactly if a failure is not retryable, or its last attempt is over. A cancelled one doesn't come back.
 * A wait costs no attempt, nor does what a draining agent releases ("Retries").
 */
export const attemptsEndRightly: WorkInvariant = {
  name: 'attempts-end-rightly',
  onEvent({ tasks, agents, version }, event, command) {
    const task = event.kind === 'task' && !isHeld(event.state) ? tasks.get(event.task) : undefined;
    if (event.kind !== 'task' || task === undefined || !isHeld(task.last.state) || version < 3) return undefined;
    const { id, last, terms, returns, stepState } = task;
    const isCounted = event.attempt === last.attempt;
    const isDraining = last.agent !== undefined && agents.get(last.agent)?.state === 'draining';
    if (command.op === 'CompleteTask') return unless(event.state === 'succeeded', () => `${id} is ${event.state} after its completion`);
    if (last.state === 'cancelling')
      return unless(
        event.state === (last.reason === 'deadline' ? 'expired' : 'cancelled'),
        () => `${id} was cancelled, and is ${event.state}`,
      );
    if (event.reason === 'waiting' || command.op === 'WaitTask')
      return unless(!isCounted && event.state === 'blocked', () => `${id} lost an attempt to its wait`);
    if (command.op === 'ReleaseTask' && isDraining && isCounted && returns.unbegun + 10 * returns.begun <= 32)
      return `${id} lost an attempt to the drain of ${last.agent}`;
    const isOver =
      (command.op === 'FailTask' && !command.retryable) || (isCounted && last.attempt === stepState.attemptsBefore + terms.maxAttempts);
    return unless(
      isOver === (event.state === 'dead'),
      () => `${id} is ${event.state} after attempt ${last.attempt} of ${terms.maxAttempts}`,
    );
  },
};

const losses: ReadonlySet<unknown> = new Set(['lease_expired', 'agent_down', 'agent_gone', 'agent_replaced']);

/** No agent holds two tasks that were each lost twice since their last step ("Retries"). */
export function suspectsRunApart(): WorkInvariant {
  const counts = new WeakMap<QueuedTask, number>();
  const isSuspect = (task: QueuedTask): boolean => (counts.get(task) ?? 0) >= 2;
  const isAt = ({ state, agent }: EventOf<'task'>, holder: string): boolean => isHeld(state) && agent === holder;
  return {
    name: 'suspects-run-apart',
    onCommand({ tasks, stepModel }, command) {
      const task = stepModel.isProgress(command) ? tasks.get(command.task) : undefined;
      return void (task && counts.delete(task));
    },
    onEvent({ tasks, version }, event) {
      const task = event.kind === 'task' && version >= 3 ? tasks.get(event.task) : undefined;
      if (event.kind !== 'task' || task === undefined) return undefined;
      if (event.reason === 'retried') counts.delete(task);
      if (task.last.state === 'running' && losses.has(event.reason)) counts.set(task, (counts.get(task) ?? 0) + 1);
      return undefined;
    },
    onStart: ({ live }, { task }, { registration }) =>
      firstFlaw(isSuspect(task) ? live : [], (other) =>
        unless(!isSuspect(other) || !isAt(other.last, registration.agent), () => `it was lost twice, like ${other.id} there`),
      ),
  };
}
