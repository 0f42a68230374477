import { type Random, SeededRandom } from '../../src/core/random.ts';
import { strategies, type StrategyName, strategyNames } from '../../src/tasks/strategies/all.ts';
import { hold } from '../violation.ts';
import { drawHealth, drawSound, numbersTo, pick } from './draws.ts';
import { type DrawnAgent, FleetWorld, stepMs } from './fleet-world.ts';

// A pool does the same, attempt for attempt, beside agents and tasks that share nothing with it.

const name = 'pools-are-independent';
const spanMs = 60_000;
/** Two pools in one queue have fewer attempts than make an outage, which the queue's tasks share. */
const tasksPerPool = 24;

/** The ways to keep the tasks of a pool from the agents of the other. */
const borders = ['type', 'capability', 'swarm', 'queue'] as const;

interface Setting {
  readonly border: (typeof borders)[number];
  readonly strategy: StrategyName;
  readonly hasOwnQueue: boolean;
}

/** Adds a drawn pool to the world. Returns what it does in each step. */
function addPool(world: FleetWorld, pool: string, { border, strategy, hasOwnQueue }: Setting, seed: number): (nowMs: number) => void {
  const random = new SeededRandom(seed);
  const queue = hasOwnQueue ? pool : 'default';
  const requires = border === 'capability' ? [pool] : [];
  const swarm = border === 'swarm' ? pool : undefined;
  const registration = {
    capabilities: requires,
    swarms: swarm === undefined ? [] : [swarm],
    queues: border === 'queue' ? [queue] : undefined,
  };
  world.setQueue(queue, { strategy, agingMs: 1000 });
  const agents = numbersTo(1 + random.below(3)).map(
    (i): DrawnAgent => ({
      name: `${pool}-${i}`,
      registration: { ...registration, concurrency: 1 + random.below(2) },
      types: border === 'type' ? [pool] : undefined,
      health: drawHealth(random),
    }),
  );
  for (const agent of agents) world.add(agent);
  const badCount = pick([0, 0, 10, 16], random);
  const gapMs = stepMs * pick([3, 10, 20], random);
  // The other pool may be idle.
  const count = pool === 'other' && random.below(3) === 0 ? 0 : tasksPerPool;
  return (nowMs) => {
    const number = nowMs / gapMs;
    if (nowMs === spanMs / 2) for (const agent of agents) agent.health = drawSound(random);
    if (!Number.isInteger(number) || number >= count) return;
    const fields = { type: pool, queue, requires, swarm, maxAttempts: 2, priority: pick([0, 4, 9], random) };
    world.submit({ name: `${pool}-t${number}`, fields, isBad: number < badCount });
  };
}

export function judgeIndependence(random: Random, version: number): void {
  const border = pick(borders, random);
  const strategy = pick(strategyNames, random);
  // A queue has one switch for learning.
  const hasOwnQueue = border === 'queue' || 'learns' in strategies[strategy] || random.below(3) === 0;
  const seeds = { own: random.below(2 ** 32), other: random.below(2 ** 32) };
  const attemptsWith = (pools: readonly (keyof typeof seeds)[]): string[] => {
    const world = new FleetWorld(version);
    const steps = pools.map((pool) => addPool(world, pool, { border, strategy, hasOwnQueue }, seeds[pool]));
    world.pass(spanMs, (nowMs) => {
      for (const step of steps) step(nowMs);
    });
    const own = world.attempts.filter(({ task }) => task.startsWith('own'));
    return own.map(({ task, agent, startMs }) => `${String(startMs).padStart(5)} ms: ${task} at ${agent}`).toSorted();
  };
  const alone = attemptsWith(['own']);
  const beside = attemptsWith(['other', 'own']);
  for (const at of numbersTo(Math.max(alone.length, beside.length)))
    hold(alone[at] === beside[at], name, () => `${strategy} starts "${alone[at]}", but "${beside[at]}" beside a pool of another ${border}`);
}
