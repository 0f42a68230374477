import { type Answer, failure } from '../../src/core/errors.ts';
import { agentId, type NodeId, taskId } from '../../src/core/ids.ts';
import type { MemberChange } from '../../src/raft/configuration-change.ts';
import type { Replica } from '../../src/replica/replica.ts';
import type { Command } from '../../src/state/commands.ts';
import type { ResultValue } from '../../src/state/results.ts';
import { newestVersion } from '../../src/state/versions.ts';
import { People } from '../clients/people.ts';
import { defaultTimeouts } from '../plan/plan.ts';
import { hold } from '../violation.ts';
import { leaderOf } from './leader-of.ts';
import { install } from './releases.ts';
import type { World } from './world.ts';

type Done = (answer: Answer<unknown>) => void;

/** An operation that is rejected is retried for this many of its timeouts. */
const patience = 5;
const lookUs = 10_000;

/** Lets the clients of a healed cluster submit tasks for so long, once no fault has an effect any more. */
export function serveCalmly(world: World, forMs: number): void {
  const { calmFromUs, workload, people } = world;
  const clients = people instanceof People ? [workload, people] : [workload];
  world.runUntil(calmFromUs);
  for (const each of clients) each.resume();
  world.runUntil(calmFromUs + 1000 * forMs);
  for (const each of clients) each.drain();
}

/**
 * Repeats the common operations in a healed cluster: write a key, finish a task, end sessions, take a snapshot,
 * transfer leadership, change members. A fault must leave nothing behind that blocks them.
 *
 * @param mayChange true if the members can change without a vote.
 */
export function useAgain(world: World, mayChange: boolean, { electionTimeoutMs } = defaultTimeouts): void {
  use(world, 'write a key', (replica, done) =>
    replica.requests.submit(
      { op: 'PutKey', key: 'still usable', value: 'yes', ifVersion: undefined },
      'still usable',
      timeoutOf(world),
      // With small limits the keys may fill their room.
      (answer) => done(answer.ok && !answer.value.ok && answer.value.failure.data?.['maxKeys'] === undefined ? answer.value : answer),
    ),
  );
  finishTask(world);
  // Their clients have stopped. Before the hand-over, because a new leader begins their time again.
  use(world, 'end its sessions', ({ state }, done) => {
    const [left] = state.keys.expiring.keys();
    done(left === undefined ? { ok: true, value: 'none is left' } : { ok: false, failure: failure('internal', `${left} is still there`) });
  });
  use(world, 'take a snapshot', (replica, done) =>
    replica.freshSnapshot(replica.appliedIndex, (meta) =>
      done(meta === undefined ? { ok: false, failure: failure('internal', 'it has none') } : { ok: true, value: meta }),
    ),
  );
  if (followerOf(world) === undefined) return;
  // A hand-over takes two round trips, and the leader gives it up after an election timeout.
  if (4 * slowestUs(world) < electionTimeoutMs * 1000) handOver(world, Math.max(timeoutOf(world), 2 * electionTimeoutMs));
  const changed = followerOf(world);
  // A leader takes a voter whose answers need an election timeout for unreachable, and refuses the change.
  if (!mayChange || changed === undefined || 2 * slowestUs(world) >= electionTimeoutMs * 1000) return;
  for (const type of ['add-learner', 'add-voter'] as const) change(world, { type, node: changed });
}

/** Each try registers the agent again, which takes the task from the try before. */
function finishTask(world: World): void {
  const agent = agentId('still-usable');
  const task = taskId('still-usable');
  const registration = { agent, capabilities: [agent], swarms: [], concurrency: 1, weight: 1, labels: {}, ttlMs: 300_000 };
  const submission = { task, type: task, payload: '{}', digest: task, requires: [agent], priority: 0, maxAttempts: 100, leaseMs: 2000 };
  const timing = { deadlineMs: undefined, delayMs: 0, backoff: { baseMs: 100, factor: 1, maxMs: 100 } };
  use(world, 'finish a task', ({ id, requests, state }, done) => {
    const send = (command: Command, then: (value: ResultValue) => void): void =>
      requests.submit(command, undefined, timeoutOf(world), (answer) => {
        const result = answer.ok ? answer.value : answer;
        world.queue.after(1, () => (result.ok ? then(result.value) : done(result)));
      });
    const complete = (generation: number): void => {
      requests.claim({ agent, generation, max: 1, waitMs: timeoutOf(world), types: [task] }, (answer) => {
        const fence = answer.ok ? answer.value[0]?.fence : undefined;
        if (fence === undefined) return done(answer.ok ? { ok: false, failure: failure('timeout', 'it was not assigned') } : answer);
        world.observer.claimed(agent, task, fence);
        return send({ op: 'CompleteTask', task, fence, result: `${fence}` }, (value) => done({ ok: true, value }));
      });
    };
    // After a quiet end, tasks whose submitters got no answer stay, and may fill a small room.
    if (world.load.isSilent && state.tasks.get(task) === undefined && state.tasks.live >= state.limits.maxTasks)
      return done({ ok: true, value: 'there is no room' });
    if (state.tasks.get(task)?.state === 'succeeded') return done({ ok: true, value: 'an answer was lost' });
    return send({ op: 'RegisterAgent', ...registration, role: undefined, group: undefined, node: id }, (value) =>
      send({ op: 'SubmitTask', ...submission, ...timing, swarm: undefined }, () => complete(value.kind === 'agent' ? value.generation : 0)),
    );
  });
}

/** Gives the newest release to the nodes of a healed cluster that lack it, and finishes the upgrade. */
export function upgradeAll(world: World): void {
  world.noteFault(0);
  for (const machine of world.machines) {
    if (machine.release < newestVersion) install(world, machine, newestVersion);
    machine.start();
  }
  use(world, 'finish the upgrade', (leader, done) =>
    leader.requests.upgrade({ without: [] }, timeoutOf(world), (answer) => {
      if (!answer.ok || leader.state.version === newestVersion) done(answer);
      else done({ ok: false, failure: failure('upgrade_unfinished', `the state version is ${leader.state.version}`) });
    }),
  );
}

const slowestUs = ({ indices, network }: World): number =>
  Math.max(...indices.flatMap((from) => indices.filter((to) => to !== from).map((to) => network.delayUs(from, to))));

/** In milliseconds: 2 s, or two round trips. */
const timeoutOf = (world: World): number => Math.max(2000, Math.ceil((4 * slowestUs(world)) / 1000));

function handOver(world: World, withinMs: number): void {
  // The follower is chosen for each try, because a change that began before the healing may remove it.
  use(world, 'hand over', (replica, done) => {
    const to = followerOf(world);
    if (to === undefined) done({ ok: true, value: 'no other voter is left' });
    else replica.requests.ask({ kind: 'transfer', from: replica.id, to }, withinMs, done);
  });
}

function change(world: World, one: MemberChange): void {
  use(world, `${one.type} ${one.node}`, (replica, done) =>
    // A change that began before the healing may have made this node the only voter.
    one.type === 'add-learner' && replica.raft.configuration.voters.every((voter) => voter === one.node)
      ? done({ ok: true, value: 'no other voter is left' })
      : replica.requests.ask({ kind: 'members', change: { transition: 'auto', changes: [one], context: '' } }, timeoutOf(world), done),
  );
}

function followerOf(world: World): NodeId | undefined {
  const leader = leaderOf(world);
  return leader?.raft.configuration.voters.find((voter) => voter !== leader.id);
}

function use(world: World, what: string, ask: (replica: Replica, done: Done) => void): void {
  const { queue } = world;
  const fromUs = queue.nowUs;
  const patienceUs = patience * timeoutOf(world) * 1000;
  const failures = ['no answer'];
  let asked: Replica | undefined;
  const again = (): void => {
    asked = leaderOf(world);
    if (asked === undefined) return queue.after(100_000, again);
    return ask(asked, (answer) => {
      asked = undefined;
      if (answer.ok) failures.length = 0;
      else failures.push(answer.failure.detail);
      if (!answer.ok) queue.after(100_000, again);
    });
  };
  again();
  for (let spentUs = 0; failures.length > 0 && spentUs < patienceUs; spentUs += lookUs) {
    world.runUntil(fromUs + spentUs);
    // A process that has ended never answers. Its disk may have failed just before the faults ended.
    if (asked !== undefined && !world.machines.some(({ replica }) => replica === asked)) again();
  }
  hold(failures.length === 0, 'still-usable', () => `the cluster has healed, but can't ${what}: ${failures.at(-1)}`);
}
