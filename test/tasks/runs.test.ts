import { expect } from 'chai';
import { contentsOf } from '../../sim/invariants/tables/contents.ts';
import { defined } from '../../src/core/assert.ts';
import { type AgentId, taskId } from '../../src/core/ids.ts';
import { SeededRandom } from '../../src/core/random.ts';
import { streaksOf } from '../../src/core/streaks.ts';
import type { Command, CommandOf } from '../../src/state/commands.ts';
import { ClusterState } from '../../src/state/state.ts';
import type { Assignment } from '../../src/tasks/choices.ts';
import { areSiblings } from '../../src/tasks/runs.ts';
import { schedule } from '../../src/tasks/scheduler.ts';
import { isHeld, type Task } from '../../src/tasks/task.ts';
import { a1, a2, Log, registration, submission } from '../state/support.ts';
import { settings } from '../state/work-log.ts';

type Terms = Partial<CommandOf<'SubmitTask'>>;

const limits = { maxTerminal: 12, maxPurgedIds: 15 };
const setUp = [
  registration({ agent: a1, ahead: 8 }),
  registration({ agent: a2, ahead: 8, capabilities: ['gpu'] }),
  settings('small', { maxWaiting: 10, warnAt: 0.5, breaker: { failures: 1 } }),
  settings('paid', { budget: { units: { usd: { limit: 12, reserve: 1 } } } }),
  settings('paced', { rate: { count: 3, perMs: 1000 }, task: { attemptTimeoutMs: 2000 } }),
];
const terms: readonly Terms[] = [
  {},
  {},
  { requires: ['gpu'] },
  { delayMs: 500 },
  { deadlineMs: 3000 },
  { queue: 'small' },
  { queue: 'paid' },
  { queue: 'paced' },
];

const batchOf = (prefix: string, length: number, termsOf: (k: number) => Terms = () => ({})): Command => ({
  op: 'Batch',
  commands: Array.from({ length }, (_, k) =>
    submission({ task: taskId(`${(7 * k) % 10}-${prefix}-${k}`), payload: `${k}`, ...termsOf(k) }),
  ),
});
const runsIn = ({ tasks }: ClusterState): number[] => streaksOf(tasks, areSiblings).map(({ length }) => length);

/** Gives every task a record of its own, so that each is a run of one. */
function separate({ tasks }: ClusterState): void {
  for (const task of tasks) task.shared = task.with({}).shared;
}

function drawCommand({ state, index }: Log, random: SeededRandom): Command {
  const pick = <T>(items: readonly T[]): T => defined(items[random.below(items.length)], 'there is a choice');
  const rarely = (): boolean => random.below(12) === 0;
  const some = (suits: (task: Task) => boolean): readonly Task[] => {
    const all = [...state.tasks].filter((task) => (suits(task) ? !rarely() : rarely() && rarely()));
    const part = all.slice(random.below(1 + (all.length >> 1))).slice(0, 14);
    return rarely() ? part.toReversed() : part;
  };
  const held = some((task) => isHeld(task.state)).map(({ id, fence }) => ({ task: id, fence: fence + Number(rarely() && rarely()) }));
  const [one = { task: taskId('none'), fence: 0 }] = held;
  const { id: agent, generation } = pick([...state.registry.all()]);
  const shared = pick(terms);
  const assignments = some((task) => task.state === 'pending').map(({ id }) => ({ task: id, agent, generation }));
  const reports = [one, ...held.slice(1)].map(
    (each) => ({ op: 'CompleteTask', ...each, result: `${each.fence}`, usage: rarely() ? { usd: 2 } : undefined }) as const,
  );
  const described = (k: number) => [{ labels: { row: `${k}` } }, { correlation: 'c' }][random.below(4)];
  const anyTask = some(() => true).at(-1)?.id ?? one.task;
  return pick<Command>([
    batchOf(`${index}`, 1 + random.below(10), (k) => ({ ...shared, options: described(k) })),
    { op: 'AssignTasks', assignments, nodes: assignments.map(() => (rarely() ? 'n2' : 'n1')) },
    { op: 'ReceiveTasks', tasks: held },
    { op: 'Batch', commands: reports },
    pick<Command>([
      { op: 'Tick' },
      { op: 'StartTask', ...one },
      { op: 'FailTask', ...one, error: 'broken', retryable: !rarely() },
      { op: 'ExpireLeases', leases: held },
      { op: 'CancelTask', task: pick([anyTask, state.tasks.newest?.id ?? anyTask]) },
      { op: 'RetryTask', task: anyTask },
      submission({ task: taskId(`after-${index}`), options: { after: [anyTask] }, deadlineMs: 500 }),
    ]),
  ]);
}

function roundOf({ state, ts }: Log, slots: Readonly<Record<AgentId, number>>): readonly Assignment[] {
  const asking = [a1, a2].filter((agent) => agent in slots);
  return schedule(state, new Map(asking.map((agent) => [agent, { slots: slots[agent] ?? 0, types: undefined }])), ts, new Map(), 512);
}

const pairsOf = (round: readonly Assignment[]): string[] => round.map(({ task, agent }) => `${task} ${agent}`).toSorted();

describe('tasks: runs', () => {
  it('give the same choices, results, events and state as their tasks one by one, also after a snapshot @slow', () => {
    let longest = 0;
    for (let seed = 1; seed <= 12; seed++) {
      const random = new SeededRandom(seed);
      const [joined, single, restored] = [new Log(limits), new Log(limits), new Log(limits)];
      for (const log of [joined, single, restored]) for (const command of setUp) log.must(command);
      for (let step = 0; step < 100; step++) {
        const [command, ms] = [drawCommand(joined, random), 100 * random.below(3)];
        const slots = step % 2 === 0 ? { [a2]: 9 } : { [a1]: 5, [a2]: 5 };
        const effectOn = (log: Log): string => {
          log.later(ms);
          return JSON.stringify([log.apply(command), log.events.splice(0), [...log.state.snapshot()], log.state.tasks.liveOtherText]);
        };
        separate(single.state);
        restored.state = ClusterState.restore(restored.state.snapshot(), limits);

        expect(pairsOf(roundOf(joined, slots))).to.deep.equal(pairsOf(roundOf(single, slots)));
        const expected = effectOn(single);
        expect(effectOn(joined), `seed ${seed}, step ${step}`).to.equal(expected);
        expect(effectOn(restored), `seed ${seed}, step ${step}, restored`).to.equal(expected);
        const ended = streaksOf(joined.state.tasks, areSiblings).filter(([{ state }]) => state === 'succeeded');
        longest = Math.max(longest, ...ended.map(({ length }) => length));
      }
      expect(contentsOf(joined.state)).to.deep.equal(contentsOf(single.state));
    }
    expect(longest).to.be.above(4);
  });

  it('keep tasks with their own ids, labels, a requirement and a queue together, to their end and through a snapshot', () => {
    const log = new Log();
    for (const command of setUp) log.must(command);
    log.must(batchOf('row', 10, (k) => ({ queue: 'small', requires: ['gpu'], options: { labels: { row: `${k}` } } })));
    log.must({ op: 'AssignTasks', assignments: roundOf(log, { [a2]: 7 }) });
    const held = [...log.state.tasks.held()].map(({ id, fence }) => ({ task: id, fence }));
    log.must({ op: 'ReceiveTasks', tasks: held });
    log.must({ op: 'Batch', commands: held.map((each, k) => ({ op: 'CompleteTask', ...each, result: `${k}` })) });

    const restored = ClusterState.restore(log.state.snapshot());

    expect([runsIn(log.state), runsIn(restored)]).to.deep.equal([
      [7, 3],
      [7, 3],
    ]);
    const sixth = JSON.parse(JSON.stringify([...restored.tasks][5]));
    expect(sixth).to.deep.include({ state: 'succeeded', payload: '5', result: '5', extras: { labels: { row: '5' } } });
  });

  it('are delivered by the last node that their assignment names, from state version 6 on', () => {
    const nodesAt = (version: number) => {
      const log = new Log({}, version);
      for (const command of [registration(), ...['x', 'y', 'z'].map((id) => submission({ task: taskId(id) }))]) log.must(command);
      log.must({ op: 'AssignTasks', assignments: roundOf(log, { [a1]: 3 }), nodes: ['n1', 'n2'] });
      return Array.from(log.state.tasks, ({ via }) => via);
    };

    expect(nodesAt(5)).to.deep.equal(['n1', 'n2', undefined]);
    expect(nodesAt(6)).to.deep.equal(['n1', 'n2', 'n2']);
  });

  it('leave two queues their shares of every 32 tasks that an agent gets', () => {
    const log = new Log();
    for (const command of [registration({ ahead: 200 }), settings('heavy', { weight: 3 })]) log.must(command);
    log.must(batchOf('heavy', 200, () => ({ queue: 'heavy' })));
    log.must(batchOf('light', 200));

    const queues = roundOf(log, { [a1]: 128 }).map(({ task }) => log.task(task).queue);

    for (let at = 0; at < 128; at += 32) expect(queues.slice(at, at + 32).filter((queue) => queue === 'heavy')).to.have.length(24);
    expect(streaksOf(queues, (a, b) => a === b)).to.have.length.of.at.most(8);
  });
});
