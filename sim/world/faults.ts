import { layoutOf } from '../../src/node/members/genesis.ts';
import { isAsNew } from '../../src/raft/raft-log.ts';
import { floorVersion, newestVersion } from '../../src/state/versions.ts';
import { disturbance, nagging, usurpation } from '../attacks/lies.ts';
import { sendBackgroundTraffic } from '../clients/background-traffic.ts';
import type { Action, AdminAction, Plan, Step, Target } from '../plan/plan.ts';
import type { AttackKind } from './attackers.ts';
import type { Machine } from './machine.ts';
import { beginInstall, finishUpgrade, upgradeStragglers } from './releases.ts';
import { fromItsCopy, restoreLater } from './restore.ts';
import type { World } from './world.ts';

/**
 * `skipped`: the cluster could not have survived the fault. `idle`: it touched no node or link. `struck`: an ambush,
 * which has begun before, has hit a leader.
 */
export type Outcome = 'begun' | 'skipped' | 'idle' | 'struck';

/** `aimed` is the fault itself, with nodes in place of roles. */
type OnStep = (written: Step, outcome: Outcome, aimed: Step) => void;

interface Scheduled extends Step {
  readonly isExact: boolean;
  /** The newest release of its plan, which may be older than this build. */
  readonly lastRelease?: number;
  readonly report?: (outcome: Outcome, aimed: Step) => void;
}

/** Schedules the steps of a plan. `onStep` is called whenever the time of one has come. */
export function schedule(world: World, { steps, release, isExact = false }: Plan, onStep?: OnStep): void {
  if (release !== undefined || steps.some(({ action }) => action.kind === 'install')) upgradeStragglers(world);
  const lastRelease = Math.max(
    release ?? newestVersion,
    ...steps.flatMap(({ action }) => (action.kind === 'install' ? action.release : [])),
  );
  for (const written of steps) {
    const step: Scheduled = {
      ...fromItsCopy(written),
      isExact,
      lastRelease,
      report: (outcome, aimed) => onStep?.(written, outcome, aimed),
    };
    world.queue.after(step.atMs * 1000, () => (step.on === undefined ? begin(world, step) : follow(world, step, step.on, true)));
  }
}

/** Waits for the event, and begins the fault after it. Until its first event a step counts as left out. */
function follow(world: World, step: Scheduled, on: NonNullable<Step['on']>, isFirst = false): void {
  if (world.isHealed) return;
  if (isFirst) leaveOut(world);
  world.triggers.next(on.trigger, (id) => {
    if (world.isHealed) return;
    if (isFirst) world.counts.faultsLeftOut--;
    const it = world.machines.findIndex((machine) => machine.id === id);
    // A node that has just been elected doesn't serve yet.
    const leader = on.trigger === 'election' ? it : (world.leader ?? it);
    const name = (targets: readonly Target[]): Target[] => targets.map((one) => (one === 'it' ? it : one === 'leader' ? leader : one));
    let { action } = step;
    if ('who' in action) action = { ...action, who: name(action.who) };
    else if ('groups' in action) action = { ...action, groups: action.groups.map(name) };
    world.counts.cues++;
    world.trace.event(`on ${on.trigger}`, it);
    world.queue.after(Math.max(1, on.afterUs), () => {
      begin(world, { ...step, action });
      if (on.repeats) world.queue.after(Math.max(1, step.forMs) * 1000, () => follow(world, step, on));
    });
  });
}

function begin(world: World, step: Scheduled): void {
  const { forMs, action, report } = step;
  if (world.isHealed) return;
  world.noteFault(forMs);
  const events = world.trace.count;
  const leftOut = world.counts.faultsLeftOut;
  const isProlonging = prolongs(world, step);
  const aimed = { ...step, action: aim(world, action) };
  const end = act(world, step);
  const isSkipped = world.counts.faultsLeftOut > leftOut;
  const isIdle = !isSkipped && !isProlonging && world.trace.count === events && !needsNoEvent(world, action);
  if (isIdle) leaveOut(world);
  report?.(isSkipped ? 'skipped' : isIdle ? 'idle' : 'begun', aimed);
  if (end === undefined) return;
  world.queue.after(Math.max(1, forMs * 1000), () => {
    if (!world.isHealed) end();
  });
}

/** The action with the nodes that its roles stand for now. */
function aim(world: World, action: Action): Action {
  if ('who' in action) return { ...action, who: resolve(world, action.who, []) };
  if (!('groups' in action)) return action;
  const groups = resolveGroups(world, action.groups, action.kind === 'cut' || action.kind === 'clog');
  return { ...action, groups: groups.map((group) => group.toSorted((a, b) => a - b)) };
}

/** True if an exact step finds a node down or paused, and keeps it so for longer than the earlier steps. */
function prolongs(world: World, { action, forMs, isExact }: Scheduled): boolean {
  if (!isExact || !('who' in action) || !['crash', 'kill', 'stop', 'pause'].includes(action.kind)) return false;
  return resolve(world, action.who, []).some((node) => {
    const { isUp, isPaused } = world.machine(node);
    const [state, isSo] = action.kind === 'pause' ? ['paused', isPaused] : ['down', !isUp];
    return isSo && (world.faultEndsUs.get(`${node} ${state}`) ?? 0) < world.queue.nowUs + forMs * 1000;
  });
}

const actingLater: ReadonlySet<Action['kind']> = new Set(['ambush', 'prefer', 'upgrade', 'restore', 'install']);

/** A step that touches a node or a link is an event of the trace. True if this one counts without that. */
function needsNoEvent(world: World, action: Action): boolean {
  const nodes = 'who' in action ? resolve(world, action.who, []) : world.indices;
  if (action.kind === 'transfer') return nodes.some((node) => node === world.leader);
  if (action.kind === 'stop') return nodes.some((node) => world.machine(node).isUp);
  return actingLater.has(action.kind) && nodes.length > 0;
}

/** Applies the fault and returns the function that ends it. */
function act(world: World, { action, forMs, isExact, lastRelease = newestVersion, report }: Scheduled): (() => void) | undefined {
  if ('groups' in action) return actOnLinks(world, action);
  switch (action.kind) {
    case 'shatter':
      return cutAll(world, pairs(world.indices, world.indices, false));
    case 'burst':
      return world.load.burst(action);
    case 'silence':
      return world.load.silence(forMs);
    case 'ambush':
      world.onElected = (leader) =>
        ambush(world, leader, action.frames, (outcome, aimed) => (outcome === 'begun' ? report?.('struck', aimed) : undefined));
      return () => {
        world.onElected = undefined;
      };
    case 'prefer':
      return prefer(world, action.regions);
    case 'members':
    case 'transfer':
    case 'recover':
    case 'join':
    case 'erase':
    case 'archive':
    case 'batch':
      return administer(world, action, forMs);
    case 'lie':
    case 'usurp':
    case 'unseat':
    case 'nag':
      return lie(world, action.kind, resolve(world, action.who, []));
    case 'attack':
    case 'twist':
    case 'betray':
    case 'forge':
      return attack(world, action.kind, resolve(world, action.who, []));
    case 'rot':
      return rotDisks(world, resolve(world, action.who, []));
    case 'upgrade':
      return finishUpgrade(world, resolve(world, action.who, []), lastRelease, forMs > 0);
    case 'restore':
    case 'install':
      return replace(world, action, forMs);
    case 'crash':
    case 'kill':
    case 'stop':
    case 'full':
    case 'break':
    case 'unreadable':
    case 'revert':
    case 'spoil':
    case 'lose':
    case 'wipe':
    case 'blank':
    case 'skew':
    case 'flip':
    case 'rewrite':
    case 'corrupt':
    case 'pause':
    case 'fail':
    case 'slow':
    case 'short':
    case 'clock':
    case 'drift':
      return actOn(world, action, resolve(world, action.who, []), forMs, isExact);
  }
}

function administer(
  world: World,
  action: AdminAction | Extract<Action, { readonly kind: 'members' | 'transfer' }>,
  forMs: number,
): undefined {
  const nodes = resolve(world, action.who, []);
  if (action.kind === 'members') world.wantMembers(nodes);
  else if (action.kind === 'transfer') world.transfer(nodes);
  else if (world.onAdminAction === undefined) leaveOut(world);
  else world.onAdminAction(action, nodes, forMs);
}

function actOnLinks(world: World, action: Extract<Action, { readonly groups: unknown }>): () => void {
  switch (action.kind) {
    case 'split':
      return cutAll(world, between(world, action.groups));
    case 'bridge': {
      const [left = [], , right = []] = resolveGroups(world, action.groups);
      return cutAll(world, pairs(left, right, true));
    }
    case 'cut': {
      const [from = [], to = []] = resolveGroups(world, action.groups, true);
      return cutAll(world, pairs(from, to, false));
    }
    case 'clog':
      return clogAll(world, resolveGroups(world, action.groups, true));
  }
}

const singleLies = { usurp: usurpation, unseat: disturbance, nag: nagging };

function lie(world: World, kind: 'lie' | keyof typeof singleLies, liars: readonly number[]): (() => void) | undefined {
  for (const liar of liars) {
    if (kind === 'unseat') world.observer.forgers.add(world.machine(liar).id);
    if (kind === 'lie') world.lie(liar, true);
    else world.tell(liar, singleLies[kind]);
  }
  return () => {
    if (kind === 'lie') for (const liar of liars) world.lie(liar, false);
  };
}

function attack(world: World, attackKind: AttackKind, nodes: readonly number[]): () => void {
  for (const node of nodes) world.beginAttack(node, attackKind);
  const apiOf = (turn: number) => world.machines.find(({ index, isPaused }) => index === turn % world.size && !isPaused)?.api;
  sendBackgroundTraffic(world.queue, apiOf, () => nodes.some((node) => world.attackers.has(node, attackKind)));
  return () => {
    for (const node of nodes) world.attackers.end(node, attackKind);
  };
}

/** Gives nodes other files or another program. */
function replace(world: World, action: Extract<Action, { readonly kind: 'restore' | 'install' }>, forMs: number): () => void {
  const machines = resolve(world, action.who, []).map((node) => world.machine(node));
  if (action.kind === 'restore') for (const machine of machines) restoreLater(world, machine, action.agoMs, forMs);
  const ends = action.kind === 'install' ? machines.map((machine) => beginInstall(world, machine, action.release, forMs)) : [];
  return () => {
    for (const end of ends) end();
  };
}

/** Time in which a node that stops sends its last answers. */
const stopMs = 5;

function stop(machine: Machine): void {
  machine.api?.http.stop();
  machine.api?.timers.after(stopMs, () => machine.crash({ isPowerLost: false }));
}

/** A fault of single machines. */
type MachineFault = Exclude<
  Exclude<Extract<Action, { readonly who: unknown }>, AdminAction>,
  { readonly kind: 'members' | 'transfer' | 'lie' | keyof typeof singleLies | AttackKind | 'upgrade' | 'rot' | 'restore' | 'install' }
>;

/** Crashes the nodes, and damages an entry of each if the others can give it back. */
function spoil(world: World, nodes: readonly number[]): void {
  for (const node of nodes) world.machine(node).crash();
  if (world.isChanging || !canRefill(world, nodes)) leaveOut(world);
  else for (const node of nodes) world.machine(node).damage('spoil');
}

/** False if a majority would lose its votes and log: no cluster can recover from that. */
function survivesLoss(world: World, kind: MachineFault['kind'], nodes: readonly number[]): boolean {
  if (world.isChanging || (kind === 'blank' && world.mayFound(nodes))) return false;
  return world.canSpare(nodes) || (kind === 'wipe' && world.hasOutgrown(nodes));
}

/** Makes the jobs that begin and end a fault of these nodes. */
function jobsOn(world: World, nodes: readonly number[], forMs: number, isExact: boolean) {
  const { faultEndsUs, queue } = world;
  const each = (job: (machine: Machine) => void) => (): void => {
    for (const node of nodes) job(world.machine(node));
  };
  // The end of an exact fault leaves alone a node which another step keeps in that state.
  const atEnd = (state: 'down' | 'paused' | 'slow', job: (machine: Machine) => void): (() => void) => {
    if (!isExact) return each(job);
    const endUs = (node: number): number => faultEndsUs.get(`${node} ${state}`) ?? 0;
    for (const node of nodes) faultEndsUs.set(`${node} ${state}`, Math.max(endUs(node), queue.nowUs + forMs * 1000));
    return each((machine) => (endUs(machine.index) <= queue.nowUs ? job(machine) : undefined));
  };
  return { each, atEnd, restart: () => atEnd('down', (machine) => machine.start()) };
}

function actOn(world: World, action: MachineFault, nodes: readonly number[], forMs: number, isExact: boolean): (() => void) | undefined {
  const { each, atEnd, restart } = jobsOn(world, nodes, forMs, isExact);
  switch (action.kind) {
    case 'crash':
    case 'kill':
      // A single crash never takes away the majority: the run would only stand still. All nodes may crash at once,
      // because durable data must survive that.
      if (nodes.length === 1 && !isExact && !world.canSpare(nodes)) return leaveOut(world);
      each((machine) => machine.crash({ isPowerLost: action.kind === 'crash' }))();
      return restart();
    case 'stop':
      each(stop)();
      return restart();
    case 'lose':
    case 'wipe':
    case 'blank':
    case 'flip':
    case 'revert':
      if (!survivesLoss(world, action.kind, nodes)) return leaveOut(world);
      each((machine) => machine.damage(action.kind))();
      return restart();
    case 'spoil':
      spoil(world, nodes);
      return restart();
    case 'rewrite':
      // A majority of the others must be able to tell which log is wrong, and to let the node rejoin.
      if (world.isChanging || !world.canSpare(nodes) || world.mayFound(nodes)) return leaveOut(world);
      each((machine) => machine.rewriteLog())();
      return each((machine) => {
        machine.checkLog();
        machine.repairLog();
      });
    case 'corrupt':
      if (!world.canSpare(nodes) || nodes.some((node) => !world.machine(node).isUp)) return leaveOut(world);
      each((machine) => machine.corruptState())();
      return each((machine) => machine.checkState());
    case 'pause':
      each((machine) => machine.pause())();
      return atEnd('paused', (machine) => machine.resume());
    case 'fail':
      if (!world.canSpare(nodes)) return leaveOut(world);
      each((machine) => machine.failDisk())();
      return restart();
    case 'full':
      each((machine) => machine.failDisk('full'))();
      return each((machine) => machine.repairDisk());
    case 'break':
    case 'unreadable':
      if (!world.canSpare(nodes)) return leaveOut(world);
      each((machine) => (action.kind === 'break' ? machine.failDisk('break') : machine.failReads()))();
      return each((machine) => machine.repairDisk());
    case 'skew':
      if (!world.canSpare(nodes)) return leaveOut(world);
      each((machine) => machine.restartAs(1))();
      return each((machine) => machine.restartAs(0));
    case 'slow':
      each((machine) => machine.slowDisk(action.ms))();
      return atEnd('slow', (machine) => machine.slowDisk(0));
    case 'short':
      return runShort(world, nodes, forMs);
    case 'clock':
      each((machine) => machine.jumpClock(action.ms))();
      return undefined;
    case 'drift':
      world.observer.drifted(action.percent);
      each((machine) => machine.drift(action.percent))();
      return forMs === 0 ? undefined : each((machine) => machine.drift(0));
  }
}

/**
 * True if another node is undamaged and its log is at least as up to date as that of each of these. Otherwise entries
 * that only these nodes have would be lost. One that is being repaired is damaged again only beside a whole majority.
 */
function canRefill(world: World, nodes: readonly number[]): boolean {
  const whole = world.machines.filter(({ isWhole }) => isWhole);
  const these = whole.filter(({ index }) => nodes.includes(index));
  const others = whole.filter(({ index }) => !nodes.includes(index));
  return (
    (these.length === nodes.length || world.canSpare(nodes)) && others.some((other) => these.every(({ end }) => isAsNew(other.end, end)))
  );
}

/** The nodes lack space for new data, and in the second half of the step for results too. A start finds space again. */
function runShort(world: World, nodes: readonly number[], forMs: number): () => void {
  const spaces = nodes.flatMap((node) => world.machine(node).process?.space ?? []);
  for (const node of nodes) if (world.machine(node).isUp) world.trace.event('short', node);
  for (const space of spaces) space.freeBytes = 0.75 * space.status.neededBytes;
  world.queue.after(500 * forMs, () => {
    for (const space of spaces) space.freeBytes /= 2;
  });
  return () => {
    for (const space of spaces) space.freeBytes = Infinity;
  };
}

/** Damages an entry on each disk. The nodes must have found it before the returned function is called. */
function rotDisks(world: World, nodes: readonly number[]): (() => void) | undefined {
  if (world.isChanging || !canRefill(world, nodes)) return leaveOut(world);
  const machines = nodes.map((node) => world.machine(node)).filter(({ isUp }) => isUp);
  for (const machine of machines) machine.damage('rot');
  return () => {
    for (const machine of machines) machine.checkDisk();
  };
}

/** Counts a fault as skipped, because the cluster can't survive it now, or because it finds nothing to damage. */
function leaveOut(world: World): undefined {
  world.counts.faultsLeftOut++;
}

function ambush(world: World, leader: number, frames: number, report: NonNullable<Scheduled['report']>): void {
  const { ambushRandom: random } = world;
  // Cut off for long enough that it steps down; killed only briefly, so that it may lead again.
  const step: Step =
    random.below(3) > 0
      ? { atMs: 0, forMs: 1000 + random.below(2500), action: { kind: 'split', groups: [[leader], ['others']] } }
      : { atMs: 0, forMs: 50 + random.below(1500), action: { kind: 'crash', who: [leader] } };
  world.machine(leader).limitFrames(random.below(frames + 1), () => begin(world, { ...step, isExact: world.isExact, report }));
}

type Link = readonly [from: number, to: number];

function cutAll(world: World, links: readonly Link[]): () => void {
  if (links.length > 0) world.counts.partitions++;
  for (const [a, b] of links) world.cut(a, b);
  return () => {
    for (const [a, b] of links) world.join(a, b);
  };
}

function clogAll(world: World, [from = [], to = []]: readonly (readonly number[])[]): () => void {
  const links = pairs(from, to, false);
  for (const [a, b] of links) world.clog(a, b, true);
  return () => {
    for (const [a, b] of links) world.clog(a, b, false);
  };
}

const pairs = (from: readonly number[], to: readonly number[], bothWays: boolean): Link[] =>
  from.flatMap((a) =>
    to
      .filter((b) => b !== a)
      .flatMap((b): Link[] =>
        bothWays
          ? [
              [a, b],
              [b, a],
            ]
          : [[a, b]],
      ),
  );

function between(world: World, groups: readonly (readonly Target[])[]): Link[] {
  const resolved = resolveGroups(world, groups);
  return resolved.flatMap((group, i) => resolved.slice(i + 1).flatMap((other) => pairs(group, other, true)));
}

/** Unless groups may overlap, a node is in the first that names it, and `all` are those that none names. */
function resolveGroups(world: World, groups: readonly (readonly Target[])[], mayOverlap = false): number[][] {
  const isRest = (target: Target): boolean => target === 'others' || (target === 'all' && !mayOverlap);
  const taken = new Set<number>();
  const numbered = groups.flat().filter((target) => typeof target === 'number');
  const found = groups.map((group) => {
    const named = resolve(
      world,
      group.filter((target) => !isRest(target)),
      [...taken, ...numbered],
    ).filter((node) => mayOverlap || !taken.has(node));
    for (const node of named) taken.add(node);
    return named;
  });
  const rest = world.indices.filter((node) => !taken.has(node));
  return found.map((nodes, i) => (groups[i]?.some(isRest) === true ? [...nodes, ...rest] : nodes));
}

/** `follower` is one that is not `taken`, if there is such a one. */
export function resolve(world: World, targets: readonly Target[], taken: readonly number[]): number[] {
  const found = new Set<number>();
  for (const target of targets) {
    if (typeof target === 'number') found.add(target);
    else if (target === 'all') for (const node of world.indices) found.add(node);
    else if (target === 'leader') found.add(world.leader ?? 0);
    else if (target === 'follower') {
      const followers = world.indices.filter((node) => node !== world.leader && !found.has(node) && world.machine(node).isUp);
      const follower = followers.find((node) => !taken.includes(node)) ?? followers[0];
      if (follower !== undefined) found.add(follower);
    }
  }
  return [...found];
}

/** Asks the leader, if there is one, to write a layout with these leaders. */
function prefer(world: World, leaders: readonly string[]): undefined {
  const { replica, api } = world.machine(world.leader ?? 0);
  const layout = replica && api && layoutOf(replica.state, api.service.genesis());
  // A node's service refuses the command until the upgrade is finished.
  if (layout !== undefined && (replica?.state.version ?? 0) >= floorVersion)
    replica?.requests.submit({ op: 'PutLayout', layout: { ...layout, leaders }, ifVersion: undefined }, undefined, undefined, () => {});
}
