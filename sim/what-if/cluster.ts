import { ScenarioError } from '../plan/line-reader.ts';
import { flawOfTimeouts, formatExpectation } from '../plan/plan-text.ts';
import { calmNetwork, calmPlan, defaultTimeouts, type Expectation, type IneffectiveLine, hasDeadline, type Plan } from '../plan/plan.ts';
import { expectAll, workingLeader } from '../world/expectations.ts';
import { LineEffects } from '../world/line-effects.ts';
import { schedule } from '../world/faults.ts';
import { type Spread, spreadOf, upperMean } from './figures.ts';
import { NeverWhole, Trial, type Writes } from './trial.ts';

/** The settings that a question changes. Times are milliseconds. */
export interface Surroundings {
  readonly heartbeat?: number | undefined;
  readonly election?: number | undefined;
  readonly rtt?: number | undefined;
  /** Percentage of packets. */
  readonly loss?: number | undefined;
  readonly fsync?: number | undefined;
}

/** A cluster with a node's default size of the log, on a local network. */
export const usualPlan = (nodes: number): Plan => ({
  ...calmPlan,
  nodes,
  founders: nodes,
  network: { ...calmNetwork, isTcp: true },
  snapshotBytes: 64 * 1024 * 1024,
  isExact: true,
});

/** Given delays vary by a tenth each way. Equal ones would make nodes act in step, as real ones never do. */
const around = (ms: number): readonly [minUs: number, maxUs: number] => [Math.round(ms * 900), Math.round(ms * 1100)];

/** The plan with other settings. `rtt` replaces the delays of all links. @throws ScenarioError */
export function changed(plan: Plan, { heartbeat, election, rtt, loss, fsync }: Surroundings): Plan {
  const { network, disk, links = [], timeouts: before = defaultTimeouts } = plan;
  const timeouts = { heartbeatMs: heartbeat ?? before.heartbeatMs, electionTimeoutMs: election ?? before.electionTimeoutMs };
  const flaw = flawOfTimeouts(timeouts);
  if (flaw !== undefined) throw new ScenarioError(flaw);
  const [minDelayUs, maxDelayUs] = rtt === undefined ? [network.minDelayUs, network.maxDelayUs] : around(rtt / 2);
  const [minWriteUs, maxWriteUs] = fsync === undefined ? [disk.minWriteUs, disk.maxWriteUs] : around(fsync);
  const losses = loss === undefined ? {} : { lossChance: Math.round(loss * 100), isTcp: true };
  return {
    ...plan,
    timeouts,
    network: { ...network, minDelayUs, maxDelayUs, ...losses },
    disk: { minWriteUs, maxWriteUs },
    links: rtt === undefined ? links : [],
  };
}

/** The effects of some trials. A wait that never ended counts with its limit, and in `unrecovered`. */
export interface Outages {
  readonly trials: number;
  readonly unrecovered: number;
  readonly withoutLeaderMs: Spread;
  /** The longest time of each trial in which no write was acknowledged. */
  readonly withoutWritesMs: Spread;
  readonly healMs: Spread;
  readonly elections: number;
  readonly writes: Writes;
}

interface Outage {
  readonly withoutLeaderMs: number;
  readonly withoutWritesMs: number;
  readonly healMs: number;
  readonly isRecovered: boolean;
  readonly elections: number;
  readonly writes: Writes;
}

export interface Seeds {
  readonly first: number;
  readonly count: number;
}

const sum = <T>(items: readonly T[], of: (item: T) => number): number => items.reduce((total, item) => total + of(item), 0);

const allWrites = (all: readonly { readonly writes: Writes }[]): Writes => ({
  sent: sum(all, ({ writes }) => writes.sent),
  refused: sum(all, ({ writes }) => writes.refused),
  unknown: sum(all, ({ writes }) => writes.unknown),
});

function outagesOf({ first, count }: Seeds, run: (seed: number) => Outage): Outages {
  const all = Array.from({ length: count }, (_, i) => run(first + i));
  return {
    trials: count,
    unrecovered: all.filter(({ isRecovered }) => !isRecovered).length,
    withoutLeaderMs: spreadOf(all.map((one) => one.withoutLeaderMs)),
    withoutWritesMs: spreadOf(all.map((one) => one.withoutWritesMs)),
    healMs: spreadOf(all.map((one) => one.healMs)),
    elections: sum(all, (one) => one.elections),
    writes: allWrites(all),
  };
}

/** The longest time since `fromMs` without an acknowledged write. */
function longestGapMs({ written, nowMs }: Trial, fromMs: number): number {
  const times = [fromMs, ...written.map(({ answeredMs }) => answeredMs).filter((ms) => ms > fromMs), nowMs];
  return times.reduce((longest, ms, i) => Math.max(longest, ms - (times[i - 1] ?? ms)), 0);
}

/**
 * Ends the leader of a new cluster for each seed, and starts it again an election timeout after the others write again.
 * `kill` resets its connections, and `crash` leaves them silent.
 */
export const loseLeaders = (plan: Plan, how: 'kill' | 'crash', seeds: Seeds): Outages =>
  outagesOf(seeds, (seed) => {
    const trial = new Trial(plan, seed);
    const { world, patienceMs, nowMs: lostMs } = trial;
    const leader = workingLeader(world);
    if (leader === undefined) throw new NeverWhole('the nodes keep no leader, without any fault');
    const before = world.observer.elections;
    world.machine(leader).crash({ isPowerLost: how === 'crash' });
    const leaderMs = trial.timeUntil(() => workingLeader(world) !== undefined);
    const writeMs = trial.timeUntil(() => leaderMs === undefined || trial.written.some(({ sentMs }) => sentMs > lostMs));
    const withoutWritesMs = longestGapMs(trial, lostMs);
    trial.pass(trial.timeouts.electionTimeoutMs);
    const isHealed = trial.healing();
    world.machine(leader).start();
    const healMs = trial.timeUntil(isHealed);
    return {
      withoutLeaderMs: leaderMs ?? patienceMs,
      withoutWritesMs,
      healMs: healMs ?? patienceMs,
      isRecovered: ![leaderMs, writeMs, healMs].includes(undefined),
      elections: world.observer.elections - before,
      writes: trial.endWrites(),
    };
  });

/** A cluster without faults, where every election is needless. */
export interface Calm {
  readonly simulatedMs: number;
  readonly needlessElections: number;
  readonly needlessElectionsPerDay: number;
  /** The rate is below this with 95 % confidence, if elections are independent of each other. */
  readonly needlessElectionsPerDayAtMost: number;
  /** The part of the time in which some node reported a split, although there was none. */
  readonly falseAlarmPercent: number;
  readonly writeMs: Spread;
  readonly writes: Writes;
}

/** The invariants remember the whole log, so a long time is spread over several worlds. */
const maxWorldMs = 600_000;

export function stayCalm(plan: Plan, seed: number, simulatedMs: number): Calm {
  const worlds = Math.ceil(simulatedMs / maxWorldMs);
  const looks = Math.ceil(simulatedMs / worlds / 100);
  let alarms = 0;
  const all = Array.from({ length: worlds }, (_, i) => {
    const trial = new Trial(plan, seed + i);
    const before = trial.world.observer.elections;
    for (let look = 0; look < looks; look++) {
      trial.pass(simulatedMs / worlds / looks);
      if (trial.world.machines.some(({ standing }) => standing !== 'healthy')) alarms++;
    }
    const elections = trial.world.observer.elections - before;
    return { elections, writes: trial.endWrites(), times: trial.written.map(({ sentMs, answeredMs }) => answeredMs - sentMs) };
  });
  const count = sum(all, ({ elections }) => elections);
  const perDay = (events: number): number => Math.round((events * 86_400_000) / simulatedMs);
  return {
    simulatedMs,
    needlessElections: count,
    needlessElectionsPerDay: perDay(count),
    needlessElectionsPerDayAtMost: perDay(upperMean(count)),
    falseAlarmPercent: Math.round((1000 * alarms) / looks / worlds) / 10,
    writeMs: spreadOf(all.flatMap(({ times }) => times)),
    writes: allWrites(all),
  };
}

export interface Relived extends Outages {
  /** Faults that didn't happen, in all trials together. */
  readonly faultsLeftOut: number;
  /** The scenario's lines that had no effect, or not each time, in all trials together. */
  readonly ineffective: readonly IneffectiveLine[];
  /** True if the scenario has faults, and none happened in any trial. */
  readonly hadNoFault: boolean;
  /** Each `expect` line, and the number of trials in which it held. */
  readonly expectations: readonly { readonly line: string; readonly held: number }[];
}

/** Runs a plan's faults once for each seed. The time to heal counts from the end of its last fault. */
export function relive(plan: Plan, seeds: Seeds): Relived {
  const steps = plan.steps
    .filter(({ atMs }) => atMs <= plan.faultyMs)
    // A deadline that was brought forward would report a bug where there is none.
    .map((step) => (hasDeadline(step) ? step : { ...step, forMs: Math.min(step.forMs, plan.faultyMs - step.atMs) }));
  const lastMs = steps.reduce((last, { atMs, forMs }) => Math.max(last, atMs + forMs), 0);
  const unmet = new Map<Expectation, number>();
  const effects = new LineEffects(plan);
  let faultsLeftOut = 0;
  const outages = outagesOf(seeds, (seed) => {
    const trial = new Trial(plan, seed);
    const { world, nowMs: fromMs } = trial;
    const before = world.observer.elections;
    schedule(world, { ...plan, steps }, (step, outcome) => effects.onStep(step, outcome, trial.nowMs - fromMs));
    expectAll(world, plan, (_words, one) => unmet.set(one, (unmet.get(one) ?? 0) + 1));
    const lookUs = trial.timeouts.heartbeatMs * 50;
    let withoutLeaderMs = 0;
    const look = (): void => {
      if (workingLeader(world) === undefined) withoutLeaderMs += lookUs / 1000;
      world.queue.after(lookUs, look);
    };
    look();
    trial.pass(lastMs + 1);
    const healMs = trial.timeUntil(trial.healing());
    trial.pass(Math.max(0, fromMs + plan.faultyMs - trial.nowMs));
    effects.onAbandoned(world.counts.abandoned);
    faultsLeftOut += world.counts.faultsLeftOut + world.counts.abandoned.length;
    return {
      withoutLeaderMs,
      withoutWritesMs: longestGapMs(trial, fromMs),
      healMs: healMs ?? trial.patienceMs,
      isRecovered: healMs !== undefined,
      elections: world.observer.elections - before,
      writes: trial.endWrites(),
    };
  });
  const expectations = (plan.expectations ?? []).map((one) => ({
    line: formatExpectation(one, plan.names),
    held: seeds.count - (unmet.get(one) ?? 0),
  }));
  return { ...outages, faultsLeftOut, ineffective: effects.ineffective, hadNoFault: effects.areAllIneffective, expectations };
}
