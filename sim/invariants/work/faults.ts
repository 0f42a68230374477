import { restAt } from '../../../src/tasks/resting.ts';
import { isFailure, isHeld } from '../../../src/tasks/task.ts';
import { type QueuedTask, isRest } from '../../model/queue-model.ts';
import { firstFlaw, unless, type WorkInvariant } from './work-invariant.ts';

// The invariants of faults that are not a task's own, each from the section of docs/guide that it names.

/** A rest costs no attempt, nor does a failure on the first day of an outage. Any other does ("Retries"). */
export const onlyOwnFaultsCount: WorkInvariant = {
  name: 'only-own-faults-count',
  onEvent(queueModel, event, command) {
    const last = event.kind === 'task' && !isHeld(event.state) ? queueModel.tasks.get(event.task)?.last : undefined;
    if (event.kind !== 'task' || (last?.state !== 'assigned' && last?.state !== 'running')) return undefined;
    const isCounted = event.attempt === last.attempt;
    if (isRest(command)) return unless(!isCounted, () => `${event.task} lost an attempt to the rest of ${last.agent}`);
    if (event.reason !== 'failed' && event.reason !== 'attempts_exhausted') return undefined;
    const { sinceTs = -Infinity } = queueModel.queue(event.queue).streak;
    const isTrial = event.ts < sinceTs + 86_400_000;
    return unless(isCounted !== isTrial, () => `the failure of ${event.task} ${isTrial ? 'counts in an outage' : 'does not count'}`);
  },
};

/** An agent gets nothing for as long as it or its account has asked to rest. A restart ends only its own ("Rests"). */
export const restsHold: WorkInvariant = {
  name: 'rests-hold',
  onStart({ rests }, { ts }, { registration }) {
    const leftMs = rests.of(registration).earliestTs - ts;
    return unless(leftMs <= 0, () => `it rests for ${leftMs} ms more`);
  },
};

/** No agent rests for the fault of another machine or account, beyond the spread, or once it is woken ("Rests"). */
export const restsEnd: WorkInvariant = {
  name: 'rests-end',
  onState: ({ agents, rests }, state) =>
    firstFlaw(agents, ([id, { registration }]) => {
      const agent = state.registry.get(id);
      const { latestTs, spreadMs } = rests.of(registration);
      const rest = agent && restAt(state, agent, Math.max(state.ts, latestTs + spreadMs));
      return rest && `${id} rests for ${rest.untilTs - state.ts} ms more, which no one has asked for`;
    }),
};

/** An attempt has all of its `attemptTimeoutMs`, and no `Tick` leaves it running for longer ("Attempts that hang"). */
export function timeoutsHold(): WorkInvariant {
  const endTs = new WeakMap<QueuedTask, number>();
  const leftMs = (task: QueuedTask, ts: number): number => (endTs.get(task) ?? Infinity) - ts;
  let isIdleTick = false;
  return {
    name: 'timeouts-hold',
    onCommand({ tasks }, command, effects, ts) {
      isIdleTick = command.op === 'Tick' && effects.every(({ kind }) => kind !== 'task');
      if (command.op !== 'ExtendAttempts') return undefined;
      for (const { task: id, fence } of command.attempts) {
        const task = tasks.get(id);
        if (task?.last.fence === fence)
          endTs.set(task, ts + Math.min(leftMs(task, ts) + command.pausedMs, task.terms.attemptTimeoutMs ?? Infinity));
      }
      return undefined;
    },
    onStart: (_queueModel, { task, ts }) => void endTs.set(task, ts + (task.terms.attemptTimeoutMs ?? Infinity)),
    onEvent({ tasks }, event, { op }) {
      const task = op === 'Tick' && event.kind === 'task' && event.ran !== undefined ? tasks.get(event.task) : undefined;
      return task && unless(leftMs(task, event.ts) <= 0, () => `${task.id} times out ${leftMs(task, event.ts)} ms early`);
    },
    afterCommand: ({ live }, { ts }) =>
      firstFlaw(isIdleTick ? live : [], (task) =>
        unless(task.last.state !== 'running' || leftMs(task, ts) > 0, () => `${task.id} runs ${-leftMs(task, ts)} ms after its timeout`),
      ),
  };
}

/** After a failure, a task knows at which agent that was, so that its retry can avoid it ("Retries"). */
export const failuresAreRemembered: WorkInvariant = {
  name: 'failures-are-remembered',
  afterCommand: ({ live, upgradedAt }, { tasks }) =>
    firstFlaw(live, ({ id, last: { state, ran, index, reason } }) =>
      unless(
        state !== 'retry_wait' || reason === 'rewound' || index < upgradedAt || tasks.get(id)?.excluded.at(-1) === ran?.agent,
        () => `${id} has forgotten its failure at ${ran?.agent}`,
      ),
    ),
};

/** A failed task keeps the results of its predecessors, unless room is short ("Ended tasks"). */
export const retriesHaveTheirResults: WorkInvariant = {
  name: 'retries-have-their-results',
  onState: ({ tasks: modelled, upgradedAt }, { tasks, limits }) =>
    firstFlaw(modelled.size < limits.maxTerminal ? modelled.values() : [], ({ id, last, options: { after = [] } }) =>
      firstFlaw(isFailure(last.state) && last.index > upgradedAt && tasks.get(id) !== undefined ? after : [], (before) =>
        unless(
          modelled.get(before)?.last.state !== 'succeeded' || tasks.get(before) !== undefined,
          () => `${id} is kept without ${before}`,
        ),
      ),
    ),
};
