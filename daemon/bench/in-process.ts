import { setImmediate } from 'node:timers/promises';
import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import { besideLeastUsed } from '../../sim/balance/fleets.ts';
import { FullRegistry, poolChoices, routeDecisions, schedulerRounds, type Step } from '../../sim/balance/steps.ts';
import { interrupted } from '../cli/errors.ts';
import type { ReportFigure } from './figure.ts';
import { announce } from './progress.ts';

// Measurements of the production code in this process, without daemons.

const rounded = (value: number): number => Number(value.toPrecision(3));

/** Lets a signal arrive between two measurements. */
async function stopIfInterrupted(interrupt: AbortSignal): Promise<void> {
  await setImmediate();
  if (interrupt.aborted) throw interrupted();
}

/** Microseconds of processor time for each operation, after a warm-up. Other processes disturb that less. */
async function microsOf(step: Step, interrupt: AbortSignal): Promise<number> {
  const repeat = (ms: number): number => {
    const before = process.cpuUsage();
    const endMs = performance.now() + ms;
    let count = 0;
    while (performance.now() < endMs) for (let i = 0; i < 20; i++) count += step();
    const { user, system } = process.cpuUsage(before);
    return (user + system) / count;
  };
  await stopIfInterrupted(interrupt);
  repeat(300);
  return repeat(600);
}

async function choices(interrupt: AbortSignal, report: ReportFigure): Promise<void> {
  const rateOf = async (step: Step): Promise<number> => rounded(1e6 / (await microsOf(step, interrupt)));
  const targets = [
    ['round-robin', '10,000,000'],
    ['least-used', '1,000,000'],
    ['load-aware', '200,000'],
  ] as const;
  for (const [name, target] of targets) {
    announce(`choices of ${name}`);
    const value = await rateOf(poolChoices(1000, name));
    report({ what: `${name}, 1,000 agents`, value, unit: 'choices/s', target, note: 'only the pool and the strategy' });
    for (const tasks of [512, 1]) {
      const what = `${name}, 1,000 agents, whole rounds of ${tasks}`;
      report({ what, value: await rateOf(schedulerRounds(1000, name, tasks)), unit: 'choices/s' });
    }
  }
}

async function routes(interrupt: AbortSignal, report: ReportFigure): Promise<void> {
  for (const isCached of [true, false]) {
    announce('decisions by rules');
    const what = `a decision by 256 rules, ${isCached ? 'cached' : 'not cached'}`;
    report({ what, value: rounded(await microsOf(routeDecisions(isCached), interrupt)), unit: 'µs', target: isCached ? '10' : '200' });
  }
  const decide = routeDecisions(false);
  const tookMs = Float64Array.from({ length: 10_000 }, () => {
    const beganMs = performance.now();
    decide();
    return performance.now() - beganMs;
  });
  report({ what: 'a decision that is not cached, p99', value: rounded(tookMs.toSorted()[9900] ?? 0), unit: 'ms', target: '50' });
}

async function learned(interrupt: AbortSignal, report: ReportFigure): Promise<void> {
  const targets = [
    ['fast and slow by type', '0.7'],
    ['alike, slower when loaded', '1.05'],
  ] as const;
  for (const [fleet, target] of targets) {
    announce(`learning with agents ${fleet}`);
    let worst = 0;
    for (const seed of [1, 2, 3]) {
      await stopIfInterrupted(interrupt);
      worst = Math.max(worst, besideLeastUsed(fleet, 'learned', 20_000, seed));
    }
    report({ what: `learned, agents ${fleet}`, value: rounded(worst), unit: 'of least-used', target, note: 'the worst of 3 seeds' });
  }
}

/** The parts of `bench balance` that need no daemons. */
export const balanceParts = { choices, routes, learned };

function heapBytes(): number {
  setFlagsFromString('--expose-gc');
  runInNewContext('gc()');
  return process.memoryUsage().heapUsed;
}

/** Measures the registry with 100,000 agents. */
export async function benchLookups(interrupt: AbortSignal, report: ReportFigure): Promise<void> {
  announce('lookups among 100,000 agents');
  const before = heapBytes();
  const { lookUp, query } = new FullRegistry(100_000);
  report({ what: 'memory of 100,000 agents', value: rounded((heapBytes() - before) / 1e6), unit: 'MB', target: '128' });
  report({ what: 'lookups by id', value: rounded(1e6 / (await microsOf(lookUp, interrupt))), unit: 'lookups/s', target: '500,000' });
  const tookMs = Float64Array.from({ length: 100_000 }, () => {
    const beganMs = performance.now();
    lookUp();
    return performance.now() - beganMs;
  });
  report({ what: 'a lookup by id, p99', value: rounded(1000 * (tookMs.toSorted()[99_000] ?? 0)), unit: 'µs', target: '100' });
  report({ what: '100 results of an AND query', value: rounded((await microsOf(query, interrupt)) / 1000), unit: 'ms', target: '1' });
}
