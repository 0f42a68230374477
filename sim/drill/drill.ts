import type { Random } from '../../src/core/random.ts';
import { strategyNames } from '../../src/tasks/strategies/all.ts';
import { changeQueue, drawRules, put, putSchedule, steerTask, usual } from '../clients/work/steering.ts';
import { queues } from '../clients/work/tenants.ts';
import { StepsHold } from '../invariants/steps/all.ts';
import { checkIndexes } from '../invariants/tables/indexes.ts';
import { beginRoundTrip } from '../invariants/tables/round-trip.ts';
import { maxJudged, Rounds } from '../invariants/tables/rounds.ts';
import { workInvariants, WorkIsInOrder } from '../invariants/work/all.ts';
import { sendBatches } from './batch-steps.ts';
import { Bench } from './bench.ts';
import { drillIntake } from './intake.ts';
import { logbookMix } from './logbooks.ts';
import { drillOutput } from './output.ts';
import { drillRaces } from './races.ts';
import { senderOf, writeRecord } from './record-steps.ts';
import { drillReviews } from './reviews.ts';
import { drillRevocations } from './revocations.ts';
import { drillRows } from './rows.ts';
import { drillRuns } from './runs.ts';
import { drillSources } from './sources.ts';
import { drillTurns } from './turns.ts';
import { actAsAgent, drawAgent, endAgent, submit, work } from './work-steps.ts';

/** Takes drawn steps in the state machine, scheduler and intake, without a cluster. */
export function drill(random: Random, steps: number): void {
  drillTurns(new Bench(random));
  // With room for all ended tasks, only their queue's time removes them.
  const maxTerminal = random.below(4) === 0 ? 10_000 : 10;
  drillWork(new Bench(random, { maxTasks: maxJudged, maxTerminal, maxPurgedIds: 10, maxOrphans: 3, maxAgents: 8 }), steps, plainMix);
  if (random.below(4) === 0) drillCrowd(new Bench(random));
  drillIntake(new Bench(random));
  drillRuns(random, 4);
  drillOutput(new Bench(random));
  drillRows(random, 90);
  drillLogbooks(new Bench(random, { maxTasks: maxJudged, maxTerminal, maxMovesPerTick: 2 + random.below(30) }), steps / 2);
  drillRaces(random, 120);
  drillReviews(new Bench(random));
  drillWork(new Bench(random), 50, sleepyMix);
  drillSources(new Bench(random), 80);
  drillRevocations(new Bench(random));
}

/** The kinds of steps, each with its share. */
type Mix = (bench: Bench, assign: () => void) => readonly (readonly [share: number, step: () => void])[];

function drillLogbooks(bench: Bench, steps: number): void {
  const invariant = new StepsHold();
  bench.onDeed = (deed) => invariant.take(deed, bench.state);
  drillWork(bench, steps, (_, assign) => [
    ...logbookMix(bench),
    [8, assign],
    [4, () => work(bench, false)],
    [4, () => passTime(bench)],
    [2, () => steerTask(bench)],
    [bench.below(2), () => sendBatches(bench, 8)],
  ]);
}

function drillWork(bench: Bench, steps: number, mixOf: Mix): void {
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
  const kinds = mixOf(bench, () => rounds.play(state, (command) => bench.send(command)));
  const mix = kinds.flatMap(([share, step]) => Array.from({ length: share + bench.below(share + 1) }, () => step));
  checkAmid(bench, steps, 50, () => bench.pick(mix)());
}

/** Tasks without logbooks. The seed decides whether all attempts fail. */
function plainMix(bench: Bench, assign: () => void): ReturnType<Mix> {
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
function sleepyMix(bench: Bench, assign: () => void): ReturnType<Mix> {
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

/** Moves the time, often just to the next timer. At times no `Tick` comes, so that timers are overdue. */
function passTime(bench: Bench): void {
  const ts = bench.ts + bench.below(bench.oneIn(10) ? 40_000 : 1000);
  bench.ts = Math.max(bench.ts, Math.min(ts, bench.maybe(3, bench.state.nextDueTs()) ?? ts));
  bench.send({ op: bench.oneIn(4) ? 'AuditState' : 'Tick' });
}

/** Sets the rules or the schedule, pauses that, or fires its next date. */
function plan(bench: Bench): void {
  const [{ name = '', nextTs: atTs = Infinity } = {}] = bench.state.schedules.values();
  if (bench.oneIn(4)) bench.send({ op: 'PutRoutes', rules: drawRules(bench), ifVersion: undefined });
  else if (bench.oneIn(8)) bench.send({ op: 'PauseSchedule', schedule: name, paused: bench.oneIn(2) });
  else if (atTs > bench.ts || bench.oneIn(3)) putSchedule(bench);
  else bench.send({ op: 'FireSchedule', schedule: name, atTs, dateTs: atTs, nextTs: atTs + 1000 });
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
