import { taskId } from '../../src/core/ids.ts';
import type { Random } from '../../src/core/random.ts';
import { stepsCapability } from '../../src/core/steps.ts';
import type { SingleCommand } from '../../src/state/commands.ts';
import { batchOfCalls, joinedCalls } from '../../src/state/joining.ts';
import { strategyNames } from '../../src/tasks/strategies/all.ts';
import { defaultQueue, namedAgentOf } from '../../src/tasks/task.ts';
import { changeQueue, put, steerTask, usual } from '../clients/work/queue-operator.ts';
import { job, queues } from '../clients/work/tenants.ts';
import { checkIndexes } from '../invariants/tables/indexes.ts';
import { beginRoundTrip } from '../invariants/tables/round-trip.ts';
import { maxJudged, SchedulerChecker } from '../invariants/tables/scheduler-checker.ts';
import { workInvariants, WorkIsInOrder } from '../invariants/work/all.ts';
import { hold } from '../violation.ts';
import { drillIntake } from './intake.ts';
import { drillMix } from './mix/drill-mix.ts';
import { drillOutput } from './output.ts';
import { senderOf, writeRecord } from './record-steps.ts';
import { drillRevocations } from './revocations.ts';
import { drillRows } from './rows.ts';
import { drillRuns } from './runs.ts';
import { drillSources } from './sources.ts';
import { type Shares, StateDriver } from './state-driver.ts';
import { drillTurns } from './turns.ts';
import { actAsAgent, drawAgent, drawTask, endAgent, plan, submit, work } from './work-steps.ts';

/** The steps of one mix. A longer one would mostly repeat itself. */
const stepsPerMix = 100;

/**
 * Takes drawn steps in the state machine, scheduler and intake, without a cluster. Most are in mixes of a few features.
 * Returns the pairs of features that have met.
 */
export function drill(random: Random, steps: number, seed: number): readonly string[] {
  const pairs = Array.from({ length: Math.ceil(steps / stepsPerMix) }, () => drillMix(random, stepsPerMix));
  for (const [at, [period, part]] of parts.entries()) if ((seed + at) % period === 0) part(random, steps);
  return [...new Set(pairs.flat())].toSorted();
}

/** The drills of what no mix has. They take turns: each is part of one in so many consecutive seeds. */
const parts: readonly (readonly [period: number, part: (random: Random, steps: number) => void])[] = [
  [2, drillPlainWork],
  [2, (random) => drillWork(new StateDriver(random), 50, sleepyShares)],
  [8, (random) => drillCrowd(new StateDriver(random))],
  [4, (random) => drillTurns(new StateDriver(random))],
  [4, (random) => drillIntake(new StateDriver(random))],
  [4, (random) => drillRuns(random, 4)],
  [4, (random) => drillOutput(new StateDriver(random))],
  [4, (random) => drillRows(random, 90)],
  [2, (random) => drillReviews(new StateDriver(random))],
  [2, (random) => drillSources(new StateDriver(random), 80)],
  [2, (random) => drillRevocations(new StateDriver(random))],
  [2, (random) => drillWork(new StateDriver(random), 80, stayingShares)],
];

/** Many tasks and agents, for the scheduler and for snapshots. */
function drillPlainWork(random: Random, steps: number): void {
  // With room for all ended tasks, only their queue's time removes them.
  const maxTerminal = random.below(4) === 0 ? 10_000 : 10;
  drillWork(
    new StateDriver(random, { maxTasks: maxJudged, maxTerminal, maxPurgedIds: 10, maxOrphans: 3, maxAgents: 8, maxUnread: 1 }),
    steps,
    plainShares,
  );
}

function drillWork(driver: StateDriver, steps: number, sharesOf: (driver: StateDriver, assign: () => void) => Shares): void {
  const { state, random } = driver;
  const schedulerChecker = new SchedulerChecker(random);
  // Here leases end by chance, and not by a leader's judgement.
  const workChecker = new WorkIsInOrder(workInvariants().filter(({ name }) => name !== 'thinkers-are-left-alone'));
  driver.onAccepted = (command, events, isStateAhead) => {
    workChecker.take(command, events, state, isStateAhead);
    schedulerChecker.onApplied(events, state);
  };
  const budget = { perMs: 2000, units: { usd: { limit: 8 } } };
  for (const queue of queues)
    put(driver, queue, {
      ...usual,
      strategy: driver.pick(strategyNames),
      budget: driver.maybe(3, budget),
      keepMs: 500 + driver.below(5000),
    });
  const kinds = sharesOf(driver, () => schedulerChecker.assignAll(state, (command) => driver.send(command)));
  const drawn = kinds.flatMap(([share, step]) => Array.from({ length: share + driver.below(share + 1) }, () => step));
  checkAmid(driver, steps, 50, () => driver.pick(drawn)());
}

/** Tasks without logbooks. The seed decides whether all attempts fail. */
function plainShares(driver: StateDriver, assign: () => void): Shares {
  const agents = 3 + driver.below(8);
  const rarity = 2 + driver.below(6);
  const isFailing = driver.oneIn(5);
  return [
    [isFailing ? 30 : 12, () => work(driver, isFailing)],
    [8, assign],
    [5, () => submit(driver, rarity)],
    [4, () => passTime(driver)],
    [4, () => writeRecord(driver)],
    [3, () => steerTask(driver)],
    [3, () => actAsAgent(driver)],
    [3, () => driver.send(drawAgent(driver, agents), senderOf(driver))],
    [isFailing ? 0 : 2, () => sendBatches(driver, rarity)],
    [1, () => endAgent(driver, agents)],
    [1, () => changeQueue(driver)],
    [1, () => plan(driver)],
  ];
}

/** Attempts with timeouts, in a cluster that often sleeps. */
function sleepyShares(driver: StateDriver, assign: () => void): Shares {
  for (const queue of queues) put(driver, queue, { task: { attemptTimeoutMs: 500 } });
  const sleep = (): void => {
    const attempts = Array.from(driver.state.tasks.held(), ({ id, fence }) => ({ task: id, fence }));
    const pausedMs = driver.below(2000);
    for (const attempt of attempts) driver.send({ op: 'StartTask', ...attempt });
    // A leader may see a longer pause than an attempt has had.
    driver.ts += driver.oneIn(4) ? 0 : pausedMs;
    driver.send({ op: 'ExtendAttempts', attempts, pausedMs });
  };
  return [
    [2, assign],
    [2, sleep],
    [2, () => submit(driver, 8)],
    [2, () => passTime(driver)],
    [1, () => driver.send(drawAgent(driver, 3))],
  ];
}

/** Tasks whose checkpoints ask for the same agent again, however their attempts end. */
function stayingShares(driver: StateDriver, assign: () => void): Shares {
  for (let left = 6; left > 0; left--) {
    const agent = drawAgent(driver, 3);
    driver.send({ ...agent, capabilities: [...agent.capabilities, stepsCapability] });
  }
  const stay = (): void => {
    for (const { id: task, fence } of Array.from(driver.state.tasks.held()))
      driver.send({ op: 'SaveCheckpoint', task, fence, usage: undefined, value: '1', seq: 0, stay: true });
    work(driver, driver.oneIn(2));
  };
  return [
    [3, assign],
    [3, stay],
    [2, () => passTime(driver)],
    [1, () => submit(driver, 12)],
  ];
}

/** Moves the time, often just to the next timer. At times no `Tick` comes, so that timers are overdue. */
function passTime(driver: StateDriver): void {
  const ts = driver.ts + driver.below(driver.oneIn(10) ? 40_000 : 1000);
  driver.ts = Math.max(driver.ts, Math.min(ts, driver.maybe(3, driver.state.nextDueTs()) ?? ts));
  driver.send({ op: driver.oneIn(4) ? 'AuditState' : 'Tick' });
}

/** So many agents come and go that sorted lists have several chunks, and the registry keeps its sets in order. */
function drillCrowd(driver: StateDriver): void {
  const agents = 1000;
  checkAmid(driver, 1600, 400, () => (driver.oneIn(4) ? endAgent(driver, agents) : driver.send(drawAgent(driver, agents))));
}

/** Takes steps, and checks the tables after each `span` of them and after the last. Snapshots overlap. */
function checkAmid({ state, random }: StateDriver, steps: number, span: number, step: () => void): void {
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

/** Sends submissions or reports as a client joins them. Some are rejected, and some batches come twice. */
function sendBatches(driver: StateDriver, rarity: number): void {
  const { idempotencyKey: key } = senderOf(driver);
  const commands = driver.oneIn(2) ? drawSubmissions(driver, rarity) : drawReports(driver);
  const calls = commands.map((command, at) => ({ command, idempotencyKey: key && `${key}/${at}` }));
  for (const group of joinedCalls(calls).filter(({ length }) => length > 1)) {
    const sender = { ...senderOf(driver), idempotencyKey: undefined };
    for (let copies = driver.oneIn(4) ? 2 : 1; copies > 0; copies--) driver.send(batchOfCalls(group), sender);
  }
}

/** Most are alike, so that they make runs. */
function drawSubmissions(driver: StateDriver, rarity: number): readonly SingleCommand[] {
  const model = drawTask(driver, taskId('usual'), 2 * rarity);
  return Array.from({ length: 2 + driver.below(4) }, (_, at) => {
    const task = driver.maybe(8, driver.one(driver.state.tasks)?.id) ?? taskId(`job-${driver.state.index}-${at}`);
    return driver.oneIn(4) ? drawTask(driver, task, rarity) : { ...model, task, digest: task };
  });
}

function drawReports(driver: StateDriver): readonly SingleCommand[] {
  const report = driver.oneIn(4) ? ({ op: 'ReleaseTask' } as const) : ({ op: 'CompleteTask', result: '"done"' } as const);
  return [...driver.state.tasks.held()]
    .filter(() => !driver.oneIn(4))
    .map(({ id, fence }) => ({ ...report, task: id, fence: fence - Number(driver.oneIn(6)), usage: driver.maybe(6, { usd: 0.25 }) }));
}

/**
 * Requests for changes are repeated, meet a full queue, and arrive after their task was erased. Each revision must have
 * one review, and wait for the author of the change.
 */
function drillReviews(driver: StateDriver): void {
  const { state, kept } = driver;
  const task = taskId('change');
  const author = 'author';
  put(driver, defaultQueue, { keepMs: 0, maxWaiting: 3 });
  driver.send(job(task, { type: 'job-a' }));
  const change = { task, createdIndex: state.index, queue: defaultQueue, swarm: undefined, commit: 'c', author };
  const review = { op: 'ReviewChange', ...change, who: undefined, reason: 'why' } as const;
  driver.send({ op: 'CancelTask', task });
  for (let click = 0; click < 8; click++) {
    if (driver.oneIn(3)) driver.send({ op: 'Tick' });
    const revision = job(taskId(`revision-${driver.below(5)}`), { type: driver.pick(['job-a', 'job-a', 'job-b']) });
    driver.send({ ...review, verdict: 'changes_requested', revisions: [revision] });
    const asked = kept.flatMap((record) => (record.kind === 'review' ? [`${record.revision} for ${author}`] : [])).join();
    const waiting = [...state.tasks].flatMap((each) => (each.id === task ? [] : [`${each.id} for ${namedAgentOf(each)}`])).join();
    hold(asked === waiting, 'revisions-match-reviews', () => `the reviews name ${asked}, and the queue has ${waiting}`);
  }
  beginRoundTrip(state)();
  driver.send({ op: 'EraseTasks', ids: [{ task }] });
  const before = kept.length;
  driver.send({ ...review, verdict: 'approved', revisions: [] });
  hold(kept.length === before, 'erased-stays-erased', () => 'a review was kept after the erasure');
}
