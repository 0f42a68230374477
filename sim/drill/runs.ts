import { agentId, taskId } from '../../src/core/ids.ts';
import type { Random } from '../../src/core/random.ts';
import type { Command } from '../../src/state/commands.ts';
import { ClusterState } from '../../src/state/state.ts';
import type { TaskBody } from '../../src/state/submission.ts';
import type { StateEvent } from '../../src/tasks/events.ts';
import { schedule } from '../../src/tasks/scheduler.ts';
import { isHeld, type Task } from '../../src/tasks/task.ts';
import { registrationOf } from '../balance/bare-leader.ts';
import { job } from '../clients/work/tenants.ts';
import { differenceOf } from '../invariants/difference.ts';
import { beginRoundTrip } from '../invariants/tables/round-trip.ts';
import { hold } from '../violation.ts';
import { StateDriver } from './state-driver.ts';

const agents = [agentId('plain'), agentId('strong')] as const;
const queues = {
  small: { maxWaiting: 10, warnAt: 0.5, breaker: { failures: 1 } },
  paid: { budget: { units: { usd: { limit: 12, reserve: 1 } } } },
  paced: { rate: { count: 3, perMs: 1000 }, task: { attemptTimeoutMs: 2000 } },
};
const terms: readonly Partial<TaskBody>[] = [
  {},
  {},
  { requires: ['gpu'] },
  { delayMs: 500 },
  { deadlineMs: 3000 },
  ...Object.keys(queues).map((queue) => ({ queue })),
];

/** Commands between two snapshots. */
const stepsPerRound = 12;

/**
 * Gives the same commands to three states: one with the runs that the log has made, one with those of a snapshot, and
 * one in which each task is a run of one. Choices, results, events and records must be equal. Returns the first.
 */
export function drillRuns(random: Random, rounds: number): ClusterState {
  const driver = new StateDriver(random, { maxTerminal: 12, maxPurgedIds: 15 });
  const { state } = driver;
  for (const agent of agents)
    driver.send({ ...registrationOf(agent), concurrency: 4, ahead: 8, capabilities: agent === 'strong' ? ['job', 'gpu'] : ['job'] });
  for (const [queue, patch] of Object.entries(queues))
    driver.send({ op: 'PutQueue', queue, patch: JSON.stringify(patch), paused: undefined, reason: undefined, who: undefined });
  const single = ClusterState.restore(state.snapshot(), state.limits);
  for (let round = 0; round < rounds; round++) {
    const restored = ClusterState.restore(state.snapshot(), state.limits);
    const endRoundTrip = beginRoundTrip(state);
    for (let step = 0; step < stepsPerRound; step++) {
      for (const task of single.tasks) task.shared = task.with({}).shared;
      // Not for the restored one: ties between queues depend on their order, which no snapshot has.
      holdEqual([single, state], (each) => choicesIn(each, step % 2));
      const command = drawCommand(driver);
      driver.ts += 100 * driver.below(3);
      holdEqual([single, state, restored], (each) => effectOf(each, driver.ts, command));
    }
    holdEqual([single, state, restored], (each) => [each.tasks.liveText, each.tasks.liveOtherText, ...each.snapshot()]);
    endRoundTrip();
  }
  return state;
}

function holdEqual(states: readonly ClusterState[], observe: (state: ClusterState) => unknown): void {
  const [expected, ...others] = states.map(observe);
  for (const found of others) {
    const difference = differenceOf(found, expected);
    hold(difference === undefined, 'runs-equal-their-tasks', () => `at index ${states[0]?.index}, with runs, the outcome${difference}`);
  }
}

function choicesIn(state: ClusterState, firstAgent: number): readonly string[] {
  const demand = new Map(agents.slice(firstAgent).map((agent) => [agent, { slots: 7, types: undefined }]));
  return schedule(state, demand, state.ts, new Map(), 512)
    .map(({ task, agent }) => `${task} ${agent}`)
    .toSorted();
}

function effectOf(state: ClusterState, ts: number, command: Command): unknown {
  const events: StateEvent[] = [];
  return { result: state.apply(state.index + 1, ts, { session: 0, seq: 0, acked: 0, idempotencyKey: undefined, command }, events), events };
}

/** Neighbours among the tasks that suit, with a few gaps and a few that don't suit. */
function drawTasks(driver: StateDriver, suits: (task: Task) => boolean): readonly Task[] {
  const all = [...driver.state.tasks].filter((task) => (suits(task) ? !driver.oneIn(12) : driver.oneIn(100)));
  const part = all.slice(driver.below(1 + (all.length >> 1))).slice(0, 14);
  return driver.oneIn(12) ? part.toReversed() : part;
}

/** The order of the ids is not that of the tasks. */
function drawSubmissions(driver: StateDriver): Command {
  const shared = driver.pick(terms);
  const commands = Array.from({ length: 1 + driver.below(10) }, (_, k) =>
    job(taskId(`${(7 * k) % 10}-${driver.state.index}`), {
      type: 'row',
      ...shared,
      labels: driver.maybe(3, { row: `${k}` }),
      correlation: driver.maybe(4, 'c'),
    }),
  );
  return { op: 'Batch', commands };
}

function drawAssignments(driver: StateDriver): Command {
  const { id: agent, generation } = driver.pick([...driver.state.registry.all()]);
  const assignments = drawTasks(driver, ({ state }) => state === 'pending').map(({ id }) => ({ task: id, agent, generation }));
  return { op: 'AssignTasks', assignments, nodes: assignments.map(() => (driver.oneIn(12) ? 'n2' : 'n1')) };
}

function drawCommand(driver: StateDriver): Command {
  if (driver.oneIn(5)) return drawSubmissions(driver);
  const held = drawTasks(driver, ({ state }) => isHeld(state)).map(({ id, fence }) => ({
    task: id,
    fence: fence + Number(driver.oneIn(20)),
  }));
  const one = driver.one(held);
  if (one === undefined || driver.oneIn(5)) return drawAssignments(driver);
  if (driver.oneIn(3)) {
    const commands = held.map((each) => ({
      op: 'CompleteTask' as const,
      ...each,
      result: `${each.fence}`,
      usage: driver.maybe(12, { usd: 2 }),
    }));
    return { op: 'Batch', commands };
  }
  const task = driver.maybe(2, driver.one(driver.state.tasks)?.id) ?? one.task;
  if (driver.oneIn(4)) return job(taskId(`after-${driver.state.index}`), { type: 'row', after: [task], deadlineMs: 500 });
  return driver.pick<Command>([
    { op: 'ReceiveTasks', tasks: held },
    { op: 'Tick' },
    { op: 'StartTask', ...one },
    { op: 'FailTask', ...one, error: 'broken', retryable: !driver.oneIn(4) },
    { op: 'ExpireLeases', leases: held },
    { op: 'CancelTask', task },
    { op: 'RetryTask', task },
  ]);
}
