import { byzantineQuorum } from '../byzantine/quorum.ts';
import type { NodeId } from '../core/ids.ts';
import { majority } from '../core/quorum.ts';
import type { SplitClass } from '../partition/classify.ts';
import type { Exchange, Reason, Finding } from './finding.ts';
import { countByRegion, deviationsOf, type Layout, type Located, regionOf, zoneOf } from './layout.ts';
import type { Policy } from './policy.ts';
import { surveyOf } from './survey.ts';

/** A member as one node has observed it itself, never by gossip. */
export interface Observed extends Located {
  readonly id: NodeId;
  readonly name: string;
  readonly role: 'voter' | 'spare' | 'learner';
  /** How long it has been silent, or has acknowledged nothing of what it lacks. */
  readonly missedMs: number;
  /** How long it has not been missed. */
  readonly healthyMs: number;
  /** It has the log, and no other log or state than this node. */
  readonly isCaughtUp: boolean;
  /** How often autopilot has changed its role in the last hour. */
  readonly changes: number;
  /** The members approve other spares by themselves, but not this one. It may have chosen its own labels. */
  readonly needsPeople?: boolean;
}

/** The facts that every member has. */
export interface MemberView {
  readonly policy: Policy;
  readonly layout: Layout | undefined;
  /** Changes of the voters need a certificate. */
  readonly isGuarded: boolean;
  /** In the same order on all nodes, so that the next leader chooses the same exchange. */
  readonly members: readonly Observed[];
}

/** The facts that the leader has. */
export interface LeaderView extends MemberView {
  readonly leader: NodeId;
  readonly servedMs: number;
  readonly isChanging: boolean;
  /** The voters were guarded, and too few are left for that. */
  readonly hasGuardLapsed: boolean;
  /** The name of the node that has the permit to restart. */
  readonly permit: string | undefined;
  readonly split: SplitClass;
  /** Time since links last flapped, worked one way or were lost in part. */
  readonly calmMs: number;
  /** An exchange that the members have certified, and that is not made yet. */
  readonly approved: Exchange | undefined;
}

/** A voter whose role has changed so often within an hour keeps it, because exchanges don't mend that fault. */
const maxChanges = 2;
/** A new leader first has to hear all members. */
const settlingMs = 60_000;
const lapsed = 'too few voters are left to approve a spare; if you trust it, run `quorate member exchange OLD NEW`';

/** A dead region and one that is cut off look the same. Both are safe, because only a majority can commit a change. */
export const isClean = (split: SplitClass): boolean => split === 'none' || split === 'node-loss' || split === 'complete';

/**
 * Decides whether one voter should be exchanged for a spare now (docs/deploy.md, "Autopilot"). An exchange is all that
 * autopilot can do, so the number of voters stays and no node is removed. Only the reason `exchange` permits one. With
 * any other, `exchange` is what it would do.
 */
export function plan(view: LeaderView): Finding {
  const { mode } = view.policy;
  if (mode === 'off') return { reason: 'off', detail: 'autopilot is off; `quorate autopilot set --mode act` turns it on' };
  const need = needOf(view);
  if (view.hasGuardLapsed && need.reason === 'exchange')
    return { ...need, reason: 'guard_lapsed', detail: `${need.detail}, but ${lapsed}` };
  const hold = holdOf(view, need);
  // An alert stays while something else holds autopilot up too, because a person has to act in any case.
  if (hold !== undefined && (need.exchange !== undefined || need.reason === 'healthy')) return { ...need, ...hold };
  if (need.reason !== 'exchange' || mode === 'act') return need;
  return { ...need, reason: 'advise', detail: `${need.detail}, but the mode is advise; \`quorate autopilot set --mode act\` changes that` };
}

/**
 * True if a member may approve this exchange without a person. It has itself missed the voter for long enough, or the
 * exchange brings the voters closer to the layout.
 */
export function approves(view: MemberView, exchange: Exchange): boolean {
  const pair = pairOf(view, exchange);
  if (pair === undefined || view.policy.mode !== 'act' || limitOf(view, pair) !== undefined) return false;
  return isLost(view, pair.voter) || mendsLayout(view, pair);
}

interface Pair {
  readonly voter: Observed;
  readonly spare: Observed;
}

function pairOf(view: MemberView, exchange: Exchange): Pair | undefined {
  const voter = withRole(view, 'voter').find(({ id }) => id === exchange.old);
  const spare = withRole(view, 'spare').find(({ id }) => id === exchange.new);
  return voter && spare && { voter, spare };
}

const withRole = ({ members }: MemberView, wanted: Observed['role']): readonly Observed[] => members.filter(({ role }) => role === wanted);
const isLost = ({ policy }: MemberView, { missedMs }: Observed): boolean => missedMs >= policy.replaceAfterMs;
const votersAfter = (view: MemberView, { voter, spare }: Pair): readonly Observed[] =>
  withRole(view, 'voter').map((each) => (each === voter ? spare : each));
const seconds = (ms: number): string => `${Math.floor(ms / 1000)} s`;
const missing = ({ name, missedMs }: Observed): string => `voter ${name} has been missed for ${seconds(missedMs)}`;

const about = ({ voter, spare }: Pair, reason: Reason, detail: string): Finding => ({
  reason,
  detail,
  exchange: { old: voter.id, new: spare.id },
});

/** The reason to wait, whatever is needed. */
function holdOf(view: LeaderView, { exchange }: Finding): Omit<Finding, 'exchange'> | undefined {
  const { policy, split, calmMs, permit, servedMs } = view;
  if (view.isChanging) return { reason: 'change_pending', detail: 'a change of the members is under way' };
  if (!isClean(split)) return { reason: 'split', detail: `the split is of the class ${split}; see \`quorate partition status\`` };
  if (permit !== undefined) return { reason: 'permit', detail: `${permit} has the permit to restart` };
  if (exchange === undefined || view.approved !== undefined) return undefined;
  const servingMs = Math.min(settlingMs, policy.replaceAfterMs);
  const steadyMs = Math.min(policy.stableForMs, policy.replaceAfterMs);
  if (servedMs < servingMs)
    return { reason: 'new_leader', detail: `the leader has served for ${seconds(servedMs)} of ${seconds(servingMs)}` };
  if (calmMs < steadyMs) return { reason: 'split', detail: `the links have been steady for ${seconds(calmMs)} of ${seconds(steadyMs)}` };
  return undefined;
}

function needOf(view: LeaderView): Finding {
  // An epoch has one successor. Until this one is made, the members approve no other change.
  const approved = view.approved && pairOf(view, view.approved);
  if (approved !== undefined) return about(approved, 'exchange', 'the members have approved the exchange');
  const missed = withRole(view, 'voter').filter(({ missedMs }) => missedMs > 0);
  const lost = missed.filter((voter) => isLost(view, voter));
  const replacing = lost.length === 0 ? undefined : replacement(view, lost);
  if (replacing?.reason === 'exchange' || replacing?.reason === 'spare_not_ready') return replacing;
  const doubtful = missed.find((voter) => !lost.includes(voter));
  // The layout waits too, so that no node loses its role because it restarts.
  if (doubtful !== undefined) return replacing ?? patience(view, doubtful);
  const mending = mendingOf(view);
  return mending.reason === 'exchange' ? mending : (replacing ?? mending);
}

function patience(view: LeaderView, voter: Observed): Finding {
  const { reason, detail, exchange } = replacement(view, [voter]);
  const said = `${missing(voter)}, and counts as lost after ${seconds(view.policy.replaceAfterMs)}`;
  return {
    reason: 'voter_missed',
    detail: reason === 'exchange' ? said : `${said}; ${detail.replace(`${missing(voter)}, and `, '')}`,
    exchange,
  };
}

/**
 * Chooses a spare for one of these voters: the one with which the cluster survives most. Among equals, one of the same
 * region and zone, else one that keeps the layout best.
 */
function replacement(view: LeaderView, voters: readonly Observed[]): Finding {
  const { stableForMs, replaceAfterMs } = view.policy;
  const spares = withRole(view, 'spare').filter(({ missedMs }) => missedMs === 0);
  const ready = spares.filter(({ isCaughtUp, healthyMs }) => isCaughtUp && healthyMs >= Math.min(stableForMs, replaceAfterMs));
  const distance = ({ voter, spare }: Pair): number => (regionOf(voter) === regionOf(spare) ? Number(zoneOf(voter) !== zoneOf(spare)) : 2);
  const pairs = pairsOf(voters, ready).toSorted(
    (a, b) => byApproval(a, b) || byExposure(view, a, b) || byChanges(a, b) || distance(a) - distance(b) || byLayout(view, a, b),
  );
  const awaited = awaitedSpare(view, pairs, spares);
  const chosen = awaited === undefined ? choose(view, pairs, ({ voter }) => missing(voter)) : undefined;
  if (chosen !== undefined) return chosen;
  const said = voters.slice(0, 1).map(missing).join();
  const spare = awaited ?? spares[0];
  return spare === undefined
    ? { reason: 'no_spare', detail: `${said}, and no spare is up; start one with \`quorate start --join URL --token TOKEN --spare\`` }
    : { reason: 'spare_not_ready', detail: `${said}, and spare ${spare.name} has not been up to date for long enough` };
}

/**
 * A spare that is not ready yet, and with which the cluster would survive more than with the best of `pairs`. It may
 * never get ready, so autopilot waits for it only until the voter has been missed for twice its time.
 */
function awaitedSpare(view: LeaderView, pairs: readonly Pair[], spares: readonly Observed[]): Observed | undefined {
  const best = pairs.find((pair) => limitOf(view, pair) === undefined);
  if (best === undefined || best.voter.missedMs >= 2 * view.policy.replaceAfterMs) return undefined;
  return spares.find((spare) => {
    const pair = { voter: best.voter, spare };
    return byApproval(pair, best) <= 0 && byExposure(view, pair, best) < 0 && limitOf(view, pair) === undefined;
  });
}

function mendingOf(view: LeaderView): Finding {
  const problems = problemsOf(view);
  const [problem] = problems;
  const spares = withRole(view, 'spare');
  if (problem === undefined) {
    const up = spares.filter(({ missedMs }) => missedMs === 0).length;
    return { reason: 'healthy', detail: `all voters are healthy; spares that are up: ${up} of ${spares.length}` };
  }
  const cost = ({ voter }: Pair): number => (isLost(view, voter) ? 0 : voter.id === view.leader ? 2 : 1);
  const pairs = pairsOf(withRole(view, 'voter'), spares)
    .filter((pair) => pair.spare.isCaughtUp && mendsLayout(view, pair))
    .toSorted((a, b) => byApproval(a, b) || byExposure(view, a, b) || byLayout(view, a, b) || byChanges(a, b) || cost(a) - cost(b));
  const waiting = `${problem}, and no spare that fits has been healthy for ${seconds(view.policy.stableForMs)}`;
  const why = ({ spare }: Pair): string => problems.find((each) => each.startsWith(`region ${regionOf(spare)} `)) ?? problem;
  return choose(view, pairs, why) ?? { reason: 'layout_broken', detail: waiting };
}

const pairsOf = (voters: readonly Observed[], spares: readonly Observed[]): readonly Pair[] =>
  voters.flatMap((voter) => spares.map((spare) => ({ voter, spare })));

/** The first pair that the limits allow, or the limit that forbids the best one. */
function choose(view: LeaderView, pairs: readonly Pair[], why: (pair: Pair) => string): Finding | undefined {
  const pair = pairs.find((each) => limitOf(view, each) === undefined) ?? pairs[0];
  if (pair === undefined) return undefined;
  const limit = limitOf(view, pair);
  return limit === undefined ? about(pair, 'exchange', why(pair)) : { reason: limit.reason, detail: `${why(pair)}, and ${limit.detail}` };
}

function limitOf(view: MemberView, pair: Pair): Finding | undefined {
  const { voter, spare } = pair;
  const after = votersAfter(view, pair);
  const region = regionOf(spare);
  const together = after.filter((each) => regionOf(each) === region).length;
  // Writes that one region alone had acknowledged would be lost with it.
  if (region !== regionOf(voter) && together >= majority(after.length) && survivesRegion(view))
    return { reason: 'region_majority', detail: `spare ${spare.name} would give its region a majority; start a spare in another one` };
  const needed = view.isGuarded ? byzantineQuorum(after.length) : majority(after.length);
  // The joint configuration needs both sets.
  const up = Math.min(...[withRole(view, 'voter'), after].map((voters) => voters.filter(({ missedMs }) => missedMs === 0).length));
  if (up < needed)
    return { reason: 'no_quorum', detail: `${up} of ${after.length} voters are up; a change needs ${needed}, so start another` };
  // Each exchange demotes a voter, so this limit alone ends them. A spare may only have stood in for another.
  if (!isRestless(voter)) return undefined;
  const detail = `the role of ${voter.name} has changed ${voter.changes} times within an hour; find the cause, or use \`quorate member exchange\``;
  return { reason: 'too_many_changes', detail };
}

/** Without a layout, as by default: with three regions. */
const survivesRegion = ({ layout, members }: MemberView): boolean =>
  layout === undefined ? Object.keys(countByRegion(members)).length >= 3 : layout.survive === 'region';

function problemsOf({ layout, members, isGuarded }: MemberView): readonly string[] {
  if (layout === undefined) return [];
  const surveyed = members.map(({ labels, role }) => ({ labels, voter: role === 'voter' }));
  return surveyOf(layout, surveyed, isGuarded).problems;
}

/** Each such exchange lowers `disorder` or `exposure` and raises neither, so they come to an end. */
function mendsLayout(view: MemberView, pair: Pair): boolean {
  const isStable = pair.spare.missedMs === 0 && pair.spare.healthyMs >= view.policy.stableForMs;
  const gains = [disorder, exposure].map((measure) => measure(view, withRole(view, 'voter')) - measure(view, votersAfter(view, pair)));
  return isStable && Math.min(...gains) >= 0 && Math.max(...gains) > 0 && problemsOf(view).length > 0;
}

const isRestless = ({ changes }: Observed): boolean => changes >= maxChanges;

const byChanges = (a: Pair, b: Pair): number => Number(isRestless(a.spare)) - Number(isRestless(b.spare));

const byExposure = (view: MemberView, a: Pair, b: Pair): number =>
  exposure(view, votersAfter(view, a)) - exposure(view, votersAfter(view, b));

/**
 * Measures the single losses that these voters would not survive, with the missed ones counted as gone. A region that
 * would stop the writes weighs most, then one that would stop the certificates of a guarded cluster, then a zone.
 */
function exposure(view: MemberView, voters: readonly Observed[]): number {
  const up = voters.filter(({ missedMs }) => missedMs === 0);
  const fatalAmong = (places: readonly string[], needed: number): number =>
    [...new Set(places)].filter((place) => up.length - places.filter((other) => other === place).length < needed).length;
  const regions = survivesRegion(view) ? up.map(regionOf) : [];
  const zones = up.filter((voter) => zoneOf(voter) !== '').map((voter) => `${regionOf(voter)} ${zoneOf(voter)}`);
  const counts = [
    fatalAmong(regions, majority(voters.length)),
    view.isGuarded ? fatalAmong(regions, byzantineQuorum(voters.length)) : 0,
    fatalAmong(zones, majority(voters.length)),
  ];
  return counts.reduce((sum, count) => sum * (voters.length + 1) + count, 0);
}

const byApproval = (a: Pair, b: Pair): number => Number(a.spare.needsPeople === true) - Number(b.spare.needsPeople === true);

const byLayout = (view: MemberView, a: Pair, b: Pair): number =>
  disorder(view, votersAfter(view, a)) - disorder(view, votersAfter(view, b));

/** How far the voters are from the layout: by their regions, and then by the largest zone that they should survive. */
function disorder({ layout }: MemberView, voters: readonly Observed[]): number {
  if (layout === undefined) return 0;
  const misplaced = deviationsOf(layout, voters).reduce((sum, { has, wanted }) => sum + Math.abs(has - wanted), 0);
  if (layout.survive === 'region') return misplaced;
  // A voter that names no zone may be in any.
  const sharing = (one: Observed): number =>
    voters.filter((other) => regionOf(other) === regionOf(one) && [zoneOf(one), ''].includes(zoneOf(other))).length;
  const shares = voters.map(sharing);
  const largest = Math.max(...shares);
  // Of two zones with half of the voters each, one exchange can relieve only one. That must count as a step.
  const crowded = shares.filter((share) => share === largest).length;
  return misplaced + (largest + crowded / (voters.length + 1)) / (voters.length + 1);
}
