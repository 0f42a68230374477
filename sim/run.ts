import { InvariantError } from '../src/core/assert.ts';
import type { NodeId } from '../src/core/ids.ts';
import { isJoint, members } from '../src/raft/configuration.ts';
import type { Replica } from '../src/replica/replica.ts';
import { keyedIds, startAdministrator } from './admin/administrator.ts';
import { Cells } from './cells.ts';
import { drill } from './drill/drill.ts';
import { GuardedWorld } from './guarded/guarded-world.ts';
import { MajoritiesServe } from './invariants/refusals.ts';
import { judge } from './judges/judges.ts';
import { describeLine } from './plan/lines.ts';
import { type IneffectiveLine, isBetrayed, type Plan, type Step } from './plan/plan.ts';
import { StoryRecorder } from './story/story-recorder.ts';
import type { Story } from './story/story.ts';
import type { Listeners } from './trace.ts';
import { countEvaluations, hold, isDeadline, Violation } from './violation.ts';
import { expectAll, type Held, onSkipped, Unmet } from './world/expectations.ts';
import { schedule } from './world/faults.ts';
import { worldOf } from './world/gated-world.ts';
import { leaderOf } from './world/leader-of.ts';
import { LineEffects } from './world/line-effects.ts';
import type { Machine } from './world/machine.ts';
import { Publishers } from './world/publishers.ts';
import { becomeQuiet } from './world/quiet-again.ts';
import { watchRegionLosses } from './world/region-loss.ts';
import { serveCalmly, upgradeAll, useAgain } from './world/still-usable.ts';
import { awaitWatchers } from './world/still-watching.ts';
import { streams } from './world/streams.ts';
import type { World, WorldOptions } from './world/world.ts';

/**
 * `no-quorum`: the run was safe, but the healed nodes could not recover, because too few of the voters were among them.
 * It is not a failure of the code. `late`: no result was wrong, but something took longer than promised. `unmet`: an
 * `expect` line of the scenario did not hold, or none of its faults happened.
 */
export type Verdict = 'ok' | 'unsafe' | 'late' | 'stuck' | 'no-quorum' | 'crash' | 'unmet';

export const isFailure = (verdict: Verdict): boolean => verdict !== 'ok' && verdict !== 'no-quorum';

export interface RunOptions extends Listeners, Pick<WorldOptions, 'earlier'> {
  readonly seed: number;
  /** The name of the plan, for the result. */
  readonly scenario: string;
  readonly plan: Plan;
  /** Adds an invariant that every run breaks: the verdict must be `unsafe`. */
  readonly canary?: boolean | undefined;
}

export interface RunResult {
  readonly seed: number;
  readonly scenario: string;
  readonly verdict: Verdict;
  readonly traceHash: string;
  readonly simulatedMs: number;
  /** The violated property, in words. */
  readonly violation: string | undefined;
  /** The name of the invariant that was violated first. */
  readonly invariant: string | undefined;
  /** The scenario's `expect` lines that held. */
  readonly held: readonly Held[];
  /** The scenario's lines that had no effect, or not each time. Empty if the run failed before its end. */
  readonly ineffective: readonly IneffectiveLine[];
  readonly story: Story;
  readonly counts: RunCounts;
  /** How often each invariant was evaluated. With 0 it proves nothing about this run. */
  readonly evaluations: Readonly<Record<string, number>>;
  /**
   * Virtual time from the end of the faults until all healed members followed one leader. If a core healed before the
   * others, the longer of the two times. Undefined if the cluster didn't become whole.
   */
  readonly leaderMs: number | undefined;
  /** The same until the cluster was whole: all tasks finished, all states equal and all nodes healthy. */
  readonly healMs: number | undefined;
  /** Wall-clock duration in milliseconds, if it was measured. */
  readonly wallMs?: number;
  /** Messages by the role that received them and the role after: `candidate AppendEntries follower`. */
  readonly transitions: readonly string[];
  /** All that the run reached. Each name begins with `raft` (a transition), `command`, `log` or `task`. */
  readonly coverage: readonly string[];
  /**
   * In a world with tenants: the kinds of events of tasks, queues, agents and seats that happened, like `queue outage`.
   */
  readonly work: readonly string[];
  /** After a drill: the pairs of features that have acted on one family or batch, like `joins + retries`. */
  readonly meetings?: readonly string[];
}

/** How much happened in a run. A run that passes without doing anything proves nothing. */
export interface RunCounts {
  readonly events: number;
  readonly elections: number;
  /** Entries that were committed and applied. */
  readonly commits: number;
  readonly writes: number;
  readonly reads: number;
  readonly completions: number;
  readonly failures: number;
  /** Tasks submitted through the client library, and attempts that its workers started. */
  readonly errands: number;
  readonly errandsBegun: number;
  readonly snapshots: number;
  readonly installs: number;
  readonly configurationChanges: number;
  readonly crashes: number;
  readonly diskFailures: number;
  readonly lostDisks: number;
  /** Data directories that were put back from a copy. */
  readonly restores: number;
  readonly releasesInstalled: number;
  readonly bitFlips: number;
  readonly rewrittenLogs: number;
  /** Faults of the plan that the cluster could not have survived, that touched nothing, or whose event never came. */
  readonly faultsLeftOut: number;
  /** Nodes that lost their disk, or found it damaged, and rejoined the cluster. */
  readonly repairedDisks: number;
  readonly partitions: number;
  /** Frames lost on a cut, full or lossy link. */
  readonly lostFrames: number;
  readonly pauses: number;
  /** Nodes started as another version of the program. */
  readonly skews: number;
  readonly corruptStates: number;
  /** Leaders that were asked to hand over. */
  readonly transfers: number;
  /** Triggers: events that a fault followed. */
  readonly cues: number;
  /** Frames with one changed field, and frames with wrong signatures. */
  readonly twists: number;
  readonly forgeries: number;
  /** Byzantine votes in which an option won, and guarded commands that were acknowledged. */
  readonly votesDecided: number;
  readonly decisionsApplied: number;
  /** Histories of one key or task that the checker could neither prove nor refute. */
  readonly gaveUp: number;
}

/** Virtual time that a healed cluster has to elect a leader, catch up and finish its tasks, or at least one more. */
const patienceMs = 60_000;

/**
 * The same under attack: over two rounds in which each of seven voters has its turn to stand
 * (`src/replica/liars/candidate-rotation.ts`).
 */
const attackedMs = 180_000;

/** The same while the honest nodes are no quorum. Such a run is excused, however long it waits. */
const outnumberedMs = 20_000;

/**
 * Runs a plan in three phases.
 * - Faults on: no invariant may break.
 * - Faults off for a core of the nodes, while the others stay cut off: the core must recover.
 * - Faults off for all nodes: all must recover.
 *
 * With `people` or `rivals`, call it from a timer and not from a promise: it runs the microtask queue itself.
 */
export function run(given: RunOptions): RunResult {
  const { seed, plan } = given;
  const options = withListener(given, () => story.onEvent());
  const guarded = plan.clients.deciders > 0 ? new GuardedWorld(options) : undefined;
  const cells = plan.cells === undefined ? undefined : new Cells(options, plan.cells);
  const world = guarded?.world ?? cells?.first ?? worldOf({ ...options, ...keyedIds(plan) });
  const story = new StoryRecorder(world, plan);
  const effects = new LineEffects(plan);
  let verdict: Verdict = 'ok';
  let violation: string | undefined;
  let invariant: string | undefined;
  let times: HealTimes | undefined;
  let held: readonly Held[] = [];
  let meetings: readonly string[] | undefined;
  const evaluations = countEvaluations(world.observer.invariants);
  try {
    meetings = runWithoutCluster(world, plan, seed);
    world.start();
    world.workload.start(plan.clients);
    world.people?.start(plan);
    guarded?.start(plan.clients.deciders);
    watchRegionLosses(world, plan);
    cells?.start();
    const publishers = plan.clients.publishers ? new Publishers(world, plan, options.earlier !== undefined) : undefined;
    const historyChecker = startAdministrator(world, plan);
    scheduleFaults(world, plan, story, effects);
    held = expectAll(world, plan);
    world.runUntil(plan.faultyMs * 1000);
    world.workload.drain();
    world.people?.drain();
    cells?.drain();
    publishers?.drain();
    if (!isBetrayed(plan)) {
      ({ verdict, violation, times } = heal(world, story));
      if (verdict === 'ok') guarded?.voteAgain();
      if (verdict === 'ok') cells?.end();
      if (verdict === 'ok') publishers?.end();
      if (verdict === 'ok') historyChecker?.end();
      world.endAttacks();
      world.autopilotChecker?.share();
      if (verdict === 'stuck') invariant = 'liveness';
      else if (verdict === 'ok') goOn(world, plan, guarded);
    }
    world.observer.end();
    if (!isFailure(verdict)) checkEffects(world, effects);
  } catch (error) {
    if (error instanceof Violation) invariant = error.invariant;
    verdict = verdictOf(error);
    violation = wordsOf(error);
  }
  const result = {
    seed,
    scenario: options.scenario,
    verdict,
    traceHash: world.trace.hash(),
    simulatedMs: Math.round(world.queue.nowUs / 1000),
    violation,
    invariant,
    held,
    ineffective: isFailure(verdict) ? [] : effects.ineffective,
    story: story.finish(),
    counts: countsOf(world, guarded),
    evaluations: evaluations(),
    leaderMs: times?.leaderMs,
    healMs: times?.healMs,
    ...coverageOf(world),
    ...(meetings && { meetings }),
  };
  return verdict === 'no-quorum' && lostDisks(world).length > 0 ? withDisksKept(options, result) : result;
}

const withListener = (options: RunOptions, onEvent: () => void): RunOptions => ({
  ...options,
  onMark: (mark) => {
    options.onMark?.(mark);
    onEvent();
  },
});

function coverageOf({ observer, work }: World): Pick<RunResult, 'transitions' | 'coverage' | 'work'> {
  const transitions = observer.transitions.names();
  return {
    transitions,
    coverage: [...transitions.map((name) => `raft ${name}`), ...observer.coverage.names()],
    work: [...work.seen].toSorted(),
  };
}

/** @throws Unmet if a written scenario has faults, and none of them has happened. */
function checkEffects(world: World, effects: LineEffects): void {
  effects.onAbandoned(world.counts.abandoned);
  if (effects.areAllIneffective) throw new Unmet(`no fault happened: ${effects.ineffective.map(describeLine).join('; ')}`);
}

function scheduleFaults(world: World, plan: Plan, story: StoryRecorder, effects: LineEffects): void {
  schedule(world, plan, (step, outcome, aimed) => {
    effects.onStep(step, outcome, world.queue.nowUs / 1000);
    if (outcome === 'skipped') onSkipped(plan, step);
    else if (outcome !== 'idle') story.onFault(step, aimed);
  });
}

function verdictOf(error: unknown): Verdict {
  if (error instanceof Violation) return isDeadline(error.invariant) ? 'late' : 'unsafe';
  return error instanceof Unmet ? 'unmet' : 'crash';
}

/** Uses a cluster that has healed, and in which no one lies any more. */
function goOn(world: World, plan: Plan, guarded: GuardedWorld | undefined): void {
  if (plan.calmMs !== undefined) {
    serveCalmly(world, plan.calmMs);
    const why = becomeWhole(world, world.indices);
    if (typeof why === 'string') throw new Violation('still-usable', `the cluster had healed, but ${why}`);
  }
  if (plan.endsQuietly === true) becomeQuiet(world);
  useAgain(world, guarded === undefined, plan.timeouts);
  if (plan.release !== undefined) upgradeAll(world);
  if (plan.endsQuietly !== true) awaitWatchers(world);
  guarded?.changeAgain();
}

const lostDisks = (world: World): readonly string[] => world.machines.filter(({ isWhole }) => !isWhole).map(({ id }) => id);

/** Tests the excuse of a run that lacked disks: the same plan with `crash` in place of each loss must heal. */
function withDisksKept({ seed, scenario, plan: { lines: _lines, ...plan }, earlier }: RunOptions, excused: RunResult): RunResult {
  const steps = plan.steps.map((step): Step => {
    const { action } = step;
    const isLoss =
      action.kind === 'lose' || action.kind === 'wipe' || action.kind === 'blank' || action.kind === 'flip' || action.kind === 'revert';
    return isLoss ? { ...step, action: { kind: 'crash', who: action.who } } : step;
  });
  if (steps.every((step, i) => step === plan.steps[i])) return excused;
  const { verdict, violation, invariant } = run({ seed, scenario, earlier, plan: { ...plan, steps } });
  return isFailure(verdict) ? { ...excused, verdict, invariant, violation: `with crashes in place of lost disks: ${violation}` } : excused;
}

function countsOf(world: World, guarded: GuardedWorld | undefined): RunCounts {
  const { counts, workload, observer } = world;
  const library = world.people !== undefined && 'counts' in world.people ? world.people.counts : undefined;
  const live = world.machines.map(({ replica }) => replica?.counters);
  return {
    events: world.trace.count,
    elections: observer.elections,
    commits: observer.agreed.size,
    writes: workload.counts.writesAcknowledged,
    reads: workload.counts.reads,
    completions: workload.counts.completions,
    failures: workload.counts.failures,
    errands: library?.submitted ?? 0,
    errandsBegun: library?.begun ?? 0,
    snapshots: live.reduce((sum, c) => sum + (c?.snapshotsTaken ?? 0), counts.snapshots),
    installs: live.reduce((sum, c) => sum + (c?.snapshotsInstalled ?? 0), counts.installs),
    configurationChanges: observer.agreed.configurationChanges,
    crashes: counts.crashes,
    diskFailures: counts.diskFailures,
    lostDisks: counts.lostDisks,
    restores: counts.restores,
    releasesInstalled: counts.releasesInstalled,
    bitFlips: counts.bitFlips,
    rewrittenLogs: counts.rewrittenLogs,
    faultsLeftOut: counts.faultsLeftOut + counts.abandoned.length,
    repairedDisks: observer.repairedDisks,
    partitions: counts.partitions,
    lostFrames: world.network.lost,
    pauses: counts.pauses,
    skews: counts.skews,
    corruptStates: counts.corruptStates,
    transfers: counts.transfers,
    cues: counts.cues,
    ...world.attackers.counts,
    ...(guarded?.counts ?? { votesDecided: 0, decisionsApplied: 0 }),
    gaveUp: world.history.gaveUp,
  };
}

function wordsOf(error: unknown): string {
  if (error instanceof Violation || error instanceof InvariantError || error instanceof Unmet) return error.message;
  return error instanceof Error ? (error.stack ?? error.message) : String(error);
}

interface HealTimes {
  readonly leaderMs: number;
  readonly healMs: number;
}

function heal(
  world: World,
  story: StoryRecorder,
): { readonly verdict: Verdict; readonly violation: string | undefined; readonly times?: HealTimes | undefined } {
  let times: HealTimes = { leaderMs: 0, healMs: 0 };
  let verdict: Verdict = 'ok';
  let violation: string | undefined;
  const core = drawCore(world);
  story.onFaultsEnd(core);
  for (const healed of core.length < world.size ? [core, world.indices] : [core]) {
    world.heal(healed);
    const why = becomeWhole(world, healed);
    if (typeof why !== 'string') {
      times = { leaderMs: Math.max(times.leaderMs, why.leaderMs), healMs: Math.max(times.healMs, why.healMs) };
      continue;
    }
    violation = why;
    // A membership change in flight may have taken effect meanwhile. If it needs lost disks or nodes that are not
    // healed, no progress is possible, and the code is not at fault. The same holds if it needs an attacker's vote.
    if (hasHonestQuorum(world, healed)) return { verdict: 'stuck', violation };
    verdict = 'no-quorum';
    violation = `${why}; lost disks: ${lostDisks(world).join(', ') || 'none'}`;
  }
  return { verdict, violation, times: verdict === 'ok' ? times : undefined };
}

const hasHonestQuorum = (world: World, nodes: readonly number[]): boolean =>
  world.canGoOn(nodes.filter((node) => !world.attackers.has(node)));

/**
 * In half of the runs all nodes; else a bare majority, which must recover without the others. In a world without faults
 * always all, because cutting off the others would be one. With attackers too, because F covers lies and crashes
 * together.
 */
function drawCore(world: World): readonly number[] {
  const random = world.coreRandom;
  if (world.isCalm || !world.attackers.isIdle || random.below(2) === 0) return world.indices;
  let core = [...world.indices];
  for (let tries = world.size * 2; tries > 0; tries--) {
    const fewer = core.toSpliced(random.below(core.length), 1);
    if (world.canGoOn(fewer)) core = fewer;
  }
  return core;
}

/** Runs until the core has recovered. Returns how long that took, or the reason if it didn't in time. */
function becomeWhole(world: World, core: readonly number[]): HealTimes | string {
  const fromUs = world.queue.nowUs;
  // The times are exact to a tenth, or to 5 ms. Under attack looks are rare, so that a lucky moment doesn't count.
  const leastSteps = world.attackers.isIdle ? 1 : 50;
  const nextUs = (atUs: number): number => atUs + 5000 * Math.min(50, Math.max(leastSteps, Math.floor((atUs - fromUs) / 50_000)));
  let why: string | undefined = 'never looked';
  const patienceUs = 1000 * (world.attackers.isIdle ? patienceMs : attackedMs);
  let dueUs = fromUs + patienceUs;
  let open = Infinity;
  const service = new MajoritiesServe();
  let leaderMs = Infinity;
  let healMs = 0;
  for (let atUs = nextUs(fromUs); atUs <= dueUs && why !== undefined; atUs = nextUs(atUs)) {
    world.runUntil(atUs);
    why = notWhole(world, core);
    const leader = leaderOf(world);
    healMs = (atUs - fromUs) / 1000;
    if (
      leader !== undefined &&
      healMs < leaderMs &&
      membersOf(world, leader, core).every(({ replica }) => replica?.raft.leader === leader.id)
    )
      leaderMs = healMs;
    if (world.attackers.isIdle) service.look(refusingIn(world, core), healMs);
    if (healMs >= outnumberedMs && !world.attackers.isIdle && !hasHonestQuorum(world, core)) break;
    const before = open;
    open = leader === undefined ? Infinity : openTasks(world, leader);
    // A single worker may have hundreds of tasks to finish, also some that were submitted since the faults ended.
    if (why === unfinished && open < before && atUs < fromUs + 10 * patienceUs) dueUs = atUs + patienceUs;
  }
  if (why !== undefined) return why;
  const leader = leaderOf(world);
  if (leader !== undefined) world.observer.whole(leader.state);
  return { leaderMs, healMs };
}

const unfinished = 'tasks are not finished';

const openTasks = ({ workload, people }: World, leader: Replica): number => workload.open(leader) + (people?.open(leader) ?? 0);

const membersOf = (world: World, leader: Replica, core: readonly number[]): readonly Machine[] =>
  world.machines.filter(({ index, id }) => core.includes(index) && members(leader.raft.configuration).includes(id));

/** The nodes of a healed majority that follow its leader, and still take themselves for a minority. */
function refusingIn(world: World, core: readonly number[]): readonly NodeId[] {
  const leader = leaderOf(world);
  if (leader === undefined || !world.canGoOn(core)) return [];
  return membersOf(world, leader, core)
    .filter(({ replica }) => replica?.raft.leader === leader.id && replica.requests.isMinority)
    .map(({ id }) => id);
}

function notWhole(world: World, core: readonly number[]): string | undefined {
  const leader = leaderOf(world);
  if (leader === undefined) return 'there is no leader';
  const replicas: Replica[] = [];
  const machines = membersOf(world, leader, core);
  for (const { id, replica } of machines) {
    if (replica === undefined) return `${id} is down`;
    if (replica.raft.leader !== leader.id) return `${replica.id} does not follow the leader ${leader.id}`;
    replicas.push(replica);
  }
  const isHonest = (id: NodeId): boolean => !world.observer.attackers.has(id) && replicas.some((replica) => replica.id === id);
  const doubter = replicas.find(({ divergence }) => divergence.differing.some(isHonest));
  if (doubter !== undefined) return `${doubter.id} says: ${doubter.divergence.detail}`;
  if (isJoint(leader.raft.configuration)) return 'the cluster is still in a joint configuration';
  if (openTasks(world, leader) > 0) return unfinished;
  const { appliedIndex } = leader;
  // Clients go on writing, so wait for a moment at which all nodes are at one index.
  if (replicas.some((replica) => replica.appliedIndex !== appliedIndex)) return 'nodes have not all applied the same entries';
  const ailing = machines.find(({ standing }) => standing !== undefined && standing !== 'healthy');
  if (replicas.length === members(leader.raft.configuration).length && ailing !== undefined)
    return `${ailing.id} is ${ailing.standing} although all nodes are up and connected`;
  const hashes = new Set(replicas.map((replica) => replica.state.hash()));
  hold(hashes.size <= 1, 'same-log-same-state', () => `states differ at index ${appliedIndex}`);
  return world.autopilotChecker?.due(core);
}

/** Runs the plan's judges and its drill. Returns the features that have met in the drill. */
function runWithoutCluster(world: World, { judgedWorlds, drillSteps }: Plan, seed: number): readonly string[] | undefined {
  if (judgedWorlds !== undefined) judge(world.stream(streams.judges), judgedWorlds);
  return drillSteps === undefined ? undefined : drill(world.stream(streams.drill), drillSteps, seed);
}
