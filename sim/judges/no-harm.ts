import { type Random, SeededRandom } from '../../src/core/random.ts';
import { type StrategyName, strategyNames } from '../../src/tasks/strategies/all.ts';
import { hold } from '../violation.ts';
import { drawSound, numbersTo, pick } from './draws.ts';
import { FleetWorld, type Health, stepMs } from './fleet-world.ts';

// With agents that fail, no strategy spoils many more attempts than `round-robin` does.

const name = 'strategies-do-no-harm';
/** The mean number of tasks. */
const tasks = 200;
/** A strategy may spoil so many times the attempts of `round-robin`, and so many more for each agent that fails. */
const allowedFactor = 1.5;
const allowedPerAgent = 8;

export function judgeHarm(random: Random, version: number): void {
  const strategy = pick(
    strategyNames.filter((each) => each !== 'round-robin'),
    random,
  );
  const drawFailing = (): Health => ({ latencyMs: stepMs * pick([1, 1, 5, 20], random), failingPercent: pick([25, 50, 75, 100], random) });
  const failing = numbersTo(1 + random.below(2)).map(drawFailing);
  const healths = [...failing, ...numbersTo(2 + random.below(4)).map(() => drawSound(random))];
  const agents = healths.map((health, i) => ({
    name: `${random.below(100)}-${i}`,
    registration: { concurrency: pick([1, 4, 8], random), weight: 1 + random.below(3) },
    health,
  }));
  const arrivalPercent = pick([30, 100], random);
  const seed = random.below(2 ** 32);
  const spoiledBy = (chosen: StrategyName): number => {
    const world = new FleetWorld(version);
    const arrivals = new SeededRandom(seed);
    let submitted = 0;
    const arrive = (): void => {
      if (arrivals.below(100) < arrivalPercent) world.submit({ name: `t${submitted++}`, fields: {} });
    };
    world.setQueue('default', { strategy: chosen });
    for (const agent of agents) world.add(agent);
    world.pass(Math.round((tasks * 100) / arrivalPercent) * stepMs, arrive);
    world.pass(10_000);
    return world.attempts.filter(({ fails }) => fails).length;
  };
  const spoiled = spoiledBy(strategy);
  const usual = spoiledBy('round-robin');
  hold(
    spoiled <= allowedFactor * usual + allowedPerAgent * failing.length,
    name,
    () => `${strategy} spoils ${spoiled} attempts, and round-robin ${usual}`,
  );
}
