import type { Random } from '../../src/core/random.ts';
import { stepsCapability } from '../../src/core/steps.ts';
import { strategyNames } from '../../src/tasks/strategies/all.ts';
import { changeQueue, put, steerTask, usual } from '../clients/work/steering.ts';
import { queues } from '../clients/work/tenants.ts';
import { checkIndexes } from '../invariants/tables/indexes.ts';
import { beginRoundTrip } from '../invariants/tables/round-trip.ts';
import { maxJudged, Rounds } from '../invariants/tables/rounds.ts';
import { workInvariants, WorkIsInOrder } from '../invariants/work/all.ts';
import { sendBatches } from './batch-steps.ts';
import { Bench, type Shares } from './bench.ts';
import { drillIntake } from './intake.ts';
import { drillMix } from './mix/drill-mix.ts';
import { drillOutput } from './output.ts';
import { senderOf, writeRecord } from './record-steps.ts';
import { drillReviews } from './reviews.ts';
import { drillRevocations } from './revocations.ts';
import { drillRows } from './rows.ts';
import { drillRuns } from './runs.ts';
import { drillSources } from './sources.ts';
import { drillTurns } from './turns.ts';
import { actAsAgent, drawAgent, endAgent, plan, submit, work } from './work-steps.ts';

/** The steps of one mix. A longer one would mostly repeat itself. */
const stepsPerMix = 100;

/**
 * Takes drawn steps in the state machine, scheduler and intake, without a cluster. Most are in mixes of a few features.
 * Returns the pairs of features that have met.
 */
export function drill(random: Random, steps: number, seed: number): readonly string[] {
  const meetings = Array.from({ length: Math.ceil(steps / stepsPerMix) }, () => drillMix(random, stepsPerMix));
  for (const [at, [period, part]] of parts.entries()) if ((seed + at) % period === 0) part(random, steps);
  return [...new Set(meetings.flat())].toSorted();
}

/** The drills of what no mix has. They take turns: each is part of one in so many consecutive seeds. */
const parts: readonly (readonly [period: number, part: (random: Random, steps: number) => void])[] = [
  [2, drillPlainWork],
  [2, (random) => drillWork(new Bench(random), 50, sleepyShares)],
  [8, (random) => drillCrowd(new Bench(random))],
  [4, (random) => drillTurns(new Bench(random))],
  [4, (random) => drillIntake(new Bench(random))],
  [4, (random) => drillRuns(random, 4)],
  [4, (random) => drillOutput(new Bench(random))],
  [4, (random) => drillRows(random, 90)],
  [2, (random) => drillReviews(new Bench(random))],
  [2, (random) => drillSources(new Bench(random), 80)],
  [2, (random) => drillRevocations(new Bench(random))],
  [2, (random) => drillWork(new Bench(random), 80, stayingShares)],
];

/** Many tasks and agents, for the scheduler and for snapshots. */
function drillPlainWork(random: Random, steps: number): void {
  // With room for all ended tasks, only their queue's time removes them.
  const maxTerminal = random.below(4) === 0 ? 10_000 : 10;
  drillWork(new Bench(random, { maxTasks: maxJudged, maxTerminal, maxPurgedIds: 10, maxOrphans: 3, maxAgents: 8 }), steps, plainShares);
}

function drillWork(bench: Bench, steps: number, sharesOf: (bench: Bench, assign: () => void) => Shares): void {
  const { state, random } = bench;
  const rounds = new Rounds(random);
  // Here leases end by chance, and not by a leader's judgement.
  const book = new WorkIsInOrder(workInvariants().filter(({ name }) => name !== 'thinkers-are-left-alone'));
  bench.onAccepted = (command, events, isStateAhead) => {
    book.take(command, events, state, isStateAhead);
    rounds.onApplied(events, state);
  };
  const budget = { perMs: 2000, units: { usd: { limit: 8 } } };
  for (const queue of queues)
    put(bench, queue, { ...usual, strategy: bench.pick(strategyNames), budget: bench.maybe(3, budget), keepMs: 500 + bench.below(5000) });
  const kinds = sharesOf(bench, () => rounds.play(state, (command) => bench.send(command)));
  const drawn = kinds.flatMap(([share, step]) => Array.from({ length: share + bench.below(share + 1) }, () => step));
  checkAmid(bench, steps, 50, () => bench.pick(drawn)());
}

/** Tasks without logbooks. The seed decides whether all attempts fail. */
function plainShares(bench: Bench, assign: () => void): Shares {
  const [agents, rarity, isFailing] = [3 + bench.below(8), 2 + bench.below(6), bench.oneIn(5)];
  return [
    [isFailing ? 30 : 12, () => work(bench, isFailing)],
    [8, assign],
    [5, () => submit(bench, rarity)],
    [4, () => passTime(bench)],
    [4, () => writeRecord(bench)],
    [3, () => steerTask(bench)],
    [3, () => actAsAgent(bench)],
    [3, () => bench.send(drawAgent(bench, agents), senderOf(bench))],
    [isFailing ? 0 : 2, () => sendBatches(bench, rarity)],
    [1, () => endAgent(bench, agents)],
    [1, () => changeQueue(bench)],
    [1, () => plan(bench)],
  ];
}

/** Attempts with timeouts, in a cluster that often sleeps. */
function sleepyShares(bench: Bench, assign: () => void): Shares {
  for (const queue of queues) put(bench, queue, { task: { attemptTimeoutMs: 500 } });
  const sleep = (): void => {
    const attempts = Array.from(bench.state.tasks.held(), ({ id, fence }) => ({ task: id, fence }));
    const pausedMs = bench.below(2000);
    for (const attempt of attempts) bench.send({ op: 'StartTask', ...attempt });
    // A leader may see a longer pause than an attempt has had.
    bench.ts += bench.oneIn(4) ? 0 : pausedMs;
    bench.send({ op: 'ExtendAttempts', attempts, pausedMs });
  };
  return [
    [2, assign],
    [2, sleep],
    [2, () => submit(bench, 8)],
    [2, () => passTime(bench)],
    [1, () => bench.send(drawAgent(bench, 3))],
  ];
}

/** Tasks whose checkpoints ask for the same agent again, however their attempts end. */
function stayingShares(bench: Bench, assign: () => void): Shares {
  for (let left = 6; left > 0; left--) {
    const agent = drawAgent(bench, 3);
    bench.send({ ...agent, capabilities: [...agent.capabilities, stepsCapability] });
  }
  const stay = (): void => {
    for (const { id: task, fence } of Array.from(bench.state.tasks.held()))
      bench.send({ op: 'SaveCheckpoint', task, fence, usage: undefined, value: '1', seq: 0, stay: true });
    work(bench, bench.oneIn(2));
  };
  return [
    [3, assign],
    [3, stay],
    [2, () => passTime(bench)],
    [1, () => submit(bench, 12)],
  ];
}

/** Moves the time, often just to the next timer. At times no `Tick` comes, so that timers are overdue. */
function passTime(bench: Bench): void {
  const ts = bench.ts + bench.below(bench.oneIn(10) ? 40_000 : 1000);
  bench.ts = Math.max(bench.ts, Math.min(ts, bench.maybe(3, bench.state.nextDueTs()) ?? ts));
  bench.send({ op: bench.oneIn(4) ? 'AuditState' : 'Tick' });
}

/** So many agents come and go that sorted lists have several chunks, and the registry keeps its sets in order. */
function drillCrowd(bench: Bench): void {
  const agents = 1000;
  checkAmid(bench, 1600, 400, () => (bench.oneIn(4) ? endAgent(bench, agents) : bench.send(drawAgent(bench, agents))));
}

/** Takes steps, and checks the tables after each `span` of them and after the last. Snapshots overlap. */
function checkAmid({ state, random }: Bench, steps: number, span: number, step: () => void): void {
  const open: (() => unknown)[] = [];
  for (let taken = 1; taken <= steps; taken++) {
    step();
    if (taken % span !== 0 && taken < steps) continue;
    checkIndexes(state, random);
    open.push(beginRoundTrip(state));
    if (open.length > 2) open.shift()?.();
  }
  for (const restore of open) restore();
}
