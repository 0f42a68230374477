import { expect } from 'chai';
import { parseScenario } from '../../sim/plan/plan-text.ts';
import { calmPlan } from '../../sim/plan/plan.ts';
import { run } from '../../sim/run.ts';
import { World } from '../../sim/world/world.ts';
import { defined } from '../../src/core/assert.ts';
import { Ticker, type TickerPorts } from '../../src/node/ticker.ts';
import type { Command } from '../../src/state/commands.ts';
import { registration, submission, t1 } from '../support/state/log.ts';

/** A ticker of a calm node whose turns run at once, with a clock that the test moves. */
class CalmNode {
  nowMs = 0;
  restMs = Infinity;
  maintenanceRestMs = Infinity;
  /** The ticks that Raft has had. */
  raftTicks = 0;
  wakeUps = 0;
  readonly ticker: Ticker;
  #timer = { dueMs: Infinity, ms: 0, job: (_lateMs: number) => {} };

  constructor(role: ReturnType<TickerPorts['role']>) {
    this.ticker = new Ticker(100, {
      clock: { monotonicMs: () => this.nowMs },
      everyTick: (ms, job) => {
        this.#timer = { dueMs: this.nowMs + ms, ms, job };
        return () => (this.#timer.dueMs = Infinity);
      },
      defer: (job) => job(),
      tick: (_lateMs, isBeat) => {
        this.wakeUps++;
        this.raftTicks += this.ticker.takeOwedTicks() + (isBeat ? 0 : 1);
        this.ticker.onTicked(this.raftTicks % 5 === 0);
      },
      role: () => role,
      restMs: () => this.restMs,
      maintenanceRestMs: () => this.maintenanceRestMs,
      onDoze() {},
    });
    this.ticker.start();
  }

  /** Lets time pass, and returns the wake-ups in it. */
  pass(ms: number): number {
    const before = this.wakeUps;
    const endMs = this.nowMs + ms;
    while (this.#timer.dueMs <= endMs) {
      const lateMs = Math.max(0, this.nowMs - this.#timer.dueMs);
      this.nowMs = this.#timer.dueMs + lateMs;
      this.#timer.dueMs = this.nowMs + this.#timer.ms;
      this.#timer.job(lateMs);
    }
    this.nowMs = endMs;
    return this.wakeUps - before;
  }

  hearHeartbeats(count: number): number {
    const before = this.wakeUps;
    for (let heard = 0; heard < count; heard++) {
      this.pass(100);
      this.ticker.onLeaderFrame();
    }
    return this.wakeUps - before;
  }
}

describe("node: a node's timer", () => {
  it('wakes a calm leader once for each heartbeat, and Raft gets all ticks', () => {
    const node = new CalmNode('leader');
    node.pass(1000);

    expect([node.pass(1000), node.raftTicks]).to.deep.equal([10, 100]);
  });

  it('leaves the wake-ups of a calm follower to heartbeats, and ticks again soon after the last', () => {
    const node = new CalmNode('follower');
    node.hearHeartbeats(3);

    expect(node.hearHeartbeats(10)).to.equal(10);
    const ticks = node.raftTicks;
    expect([node.pass(119), node.pass(1), node.pass(100)]).to.deep.equal([0, 1, 5]);
    expect(node.raftTicks - ticks).to.equal(11);
  });

  it('ticks at once again when something happens, and owes Raft only whole ticks', () => {
    const node = new CalmNode('leader');
    node.pass(1059);

    node.ticker.wake();

    expect([node.ticker.takeOwedTicks(), node.ticker.takeOwedTicks(), node.pass(180)]).to.deep.equal([2, 0, 9]);
  });

  it('counts a pause in a doze for no more than the doze', () => {
    const node = new CalmNode('leader');
    node.pass(1000);

    node.nowMs += 60_000;
    node.pass(0);

    expect(node.raftTicks).to.equal(55);
  });

  it('lets no node doze that knows no leader, or whose part needs a tick sooner', () => {
    const waiting = Object.assign(new CalmNode('leader'), { restMs: 99 });

    expect([new CalmNode(undefined).pass(1000), waiting.pass(1000)]).to.deep.equal([50, 50]);
  });

  it('wakes a node without peers each 400 ms, and each heartbeat while a patrol has something to do', () => {
    const node = new CalmNode('alone');
    node.pass(1000);
    expect(node.pass(4000)).to.equal(10);

    node.maintenanceRestMs = 0;
    node.pass(400);

    expect(node.pass(4000)).to.equal(40);
  });
});

describe('node: dozing nodes in a simulated cluster @slow', () => {
  function calmWorld(nodes: number): World {
    const world = new World({ seed: 3, plan: { ...calmPlan, nodes, founders: nodes } });
    world.noteFault(Infinity);
    world.start();
    world.runUntil(6_000_000);
    return world;
  }

  it('take fewer turns than a node has ticks, and keep their leader', () => {
    const world = calmWorld(3);
    const replicas = [0, 1, 2].map((node) => defined(world.replica(node), 'it runs'));
    const before = replicas.map(({ counters }) => ({ ...counters }));

    world.runUntil(16_000_000);

    for (const [node, { counters }] of replicas.entries()) {
      expect(counters.turns - (before[node]?.turns ?? 0), 'turns in 10 s').to.be.below(350);
      expect(counters.leaderChanges).to.equal(before[node]?.leaderChanges);
    }
  });

  const timed: readonly (readonly [string, Command, (world: World) => boolean])[] = [
    ["a task's deadline", submission({ deadlineMs: 3000 }), (world) => world.replica(0)?.state.tasks.get(t1)?.state === 'expired'],
    [
      'the end of a key',
      { op: 'PutKey', key: 'k', value: '', ifVersion: undefined, ttlMs: 3000 },
      (world) => world.replica(0)?.state.keys.get('k') === undefined,
    ],
    ['a silent agent', registration({ ttlMs: 3000 }), (world) => world.replica(0)?.state.registry.oldestDown() !== undefined],
  ];
  for (const [what, command, isOver] of timed)
    it(`are as punctual as busy ones for ${what}, also without peers`, () => {
      for (const offsetMs of [0, 130, 260]) {
        const world = calmWorld(1);
        const beganUs = world.queue.nowUs;
        world.replica(0)?.requests.submit(command, undefined, undefined, () => {});
        // A write shifts the wake-ups against the deadline.
        world.runUntil(beganUs + 1000 * (1000 + offsetMs));
        world.replica(0)?.requests.submit({ op: 'DeleteKey', key: 'other', ifVersion: undefined }, undefined, undefined, () => {});

        world.runUntil(beganUs + 2_990_000);
        expect(isOver(world), 'early').to.equal(false);
        // Busy nodes need up to two heartbeats. A whole doze would take four.
        world.runUntil(beganUs + 3_230_000);
        expect(isOver(world), `with the offset ${offsetMs}`).to.equal(true);
      }
    });

  for (const fault of ['pause leader', 'split follower | others', 'cut follower > leader'])
    it(`notice "${fault}" within the same heartbeat as busy nodes`, () => {
      const medianMs = (load: string): number => {
        const plan = parseScenario(`nodes 3\nseconds 5\nclients writers 1\n${load}\nat 4s for 1s ${fault}`);
        const times = [1, 2, 3].map((seed) => run({ seed, plan, scenario: fault }).story?.episodes[0]?.detected?.afterMs ?? Infinity);
        return times.toSorted((a, b) => a - b)[1] ?? Infinity;
      };

      expect(medianMs('at 0.5s for 5s silence')).to.be.at.most(medianMs('') + 100);
    });
});
