import type { LogIndex, NodeId } from '../core/ids.ts';
import { byText } from '../core/text.ts';
import { type Layout, leadsLast, type Located, rankOf, regionOf } from './layout.ts';

/** A voter and its place. */
export interface Contender extends Located {
  readonly nodeId: NodeId;
}

/**
 * The order in which the voters stand in the first try after they have lost their leader. Of 2+2+2 without a region all
 * four must vote for the same node, so two candidates at once would cost another timeout. Undefined if the voters are
 * in one place and none leads last: then a split vote is rare, and soon over.
 */
export function orderOfCandidates(
  layout: Layout | undefined,
  voters: readonly Contender[],
  lost: NodeId | undefined,
): readonly NodeId[] | undefined {
  if (new Set(voters.map(regionOf)).size < 2 && !voters.some(leadsLast)) return undefined;
  return voters
    .filter(({ nodeId }) => nodeId !== lost)
    .toSorted((a, b) => rankOf(layout, a) - rankOf(layout, b) || byText(a.nodeId, b.nodeId))
    .map(({ nodeId }) => nodeId);
}

/** A voter as this node sees it now. */
export interface SeenVoter extends Contender {
  readonly isHeard: boolean;
  /** From its advert: 0 (healthy) to 8. */
  readonly score: number;
  /** Number of voters with which it is connected both ways. */
  readonly reach: number;
  /** How much of this leader's log it has; undefined while it takes no entries, and on a node that doesn't lead. */
  readonly match: LogIndex | undefined;
}

/** The cluster as this node sees it now. */
export interface Outlook {
  readonly layout: Layout | undefined;
  readonly leader: NodeId | undefined;
  readonly commitIndex: LogIndex;
  readonly voters: readonly SeenVoter[];
  /** All links work, except those of nodes that are wholly lost, and nothing heals or changes. */
  readonly isCalm: boolean;
  /**
   * Time for which all must have been calm before a move, and a node slow to count as slow. Two moves are twice as far
   * apart, because each holds up writes for two round trips.
   */
  readonly calmMs: number;
}

/** A transfer that this leader should make. */
export interface LeaderMove {
  readonly to: NodeId;
  readonly reason: 'leads-last' | 'slow' | 'preferred-region';
}

/** Time between two tries of a node that leads last. One that fails holds up writes for an election timeout. */
const shortPauseMs = 5000;
// Moves to one voter within this time. It may have written the labels, the layout and `calmMs` to draw the lead.
const maxMoves = 3;
const movesMs = 180_000;
/** Half of the highest score: its timers were late four times more often than it recovered. */
const slowScore = 4;

/**
 * Decides when a leader hands over to a voter that should lead instead: one that doesn't lead last, then one that isn't
 * slow, then one in a region that the layout prefers. The target reaches as many voters as the leader, and has caught
 * up, because writes wait until it has the whole log. Every node keeps one, so that a new leader knows the past. These
 * are hints: safety is Raft's own.
 */
export class LeaderChoice {
  readonly #self: NodeId;
  /** A voter has caught up if it has all that was committed this long ago. */
  readonly #lagMs: number;
  #commits: readonly { readonly index: LogIndex; readonly atMs: number }[] = [];
  #lookedMs: number | undefined;
  #heard = '';
  #troubledMs = 0;
  #leader: NodeId | undefined;
  #movedMs = -Infinity;
  #triedMs = -Infinity;
  #moves: readonly { readonly to: NodeId; readonly atMs: number }[] = [];
  /** Time for which each voter was slow, less that for which it wasn't. It is slow from `calmMs` on, until 0. */
  #slowness: ReadonlyMap<NodeId, { readonly ms: number; readonly isSlow: boolean }> = new Map();

  constructor(self: NodeId, electionTimeoutMs: number) {
    this.#self = self;
    this.#lagMs = electionTimeoutMs / 2;
  }

  /** Call it once a heartbeat. */
  advise(outlook: Outlook, nowMs: number): LeaderMove | undefined {
    this.#observe(outlook, nowMs);
    const { layout, leader, voters } = outlook;
    const own = voters.find(({ nodeId }) => nodeId === this.#self);
    if (own === undefined || leader !== this.#self) return undefined;
    const isSlow = ({ nodeId }: SeenVoter): boolean => layout !== undefined && this.#slowness.get(nodeId)?.isSlow === true;
    const byMerit = (a: SeenVoter, b: SeenVoter): number =>
      Number(leadsLast(a)) - Number(leadsLast(b)) || Number(isSlow(a)) - Number(isSlow(b)) || rankOf(layout, a) - rankOf(layout, b);
    const due = this.#commits[0]?.index ?? Infinity;
    const moves = this.#moves.filter(({ atMs }) => nowMs - atMs < movesMs);
    const [best] = voters
      .filter(({ nodeId }) => moves.filter(({ to }) => to === nodeId).length < maxMoves)
      .filter((voter) => voter.isHeard && voter.reach >= own.reach && !leadsLast(voter) && byMerit(voter, own) < 0)
      .filter(({ match }) => match !== undefined && match >= due)
      .toSorted((a, b) => byMerit(a, b) || (b.match ?? 0) - (a.match ?? 0) || byText(a.nodeId, b.nodeId));
    if (best === undefined) return undefined;
    const reason = leadsLast(own) ? 'leads-last' : isSlow(own) && !isSlow(best) ? 'slow' : 'preferred-region';
    if (!this.#mayMove(reason, outlook.calmMs, nowMs)) return undefined;
    this.#triedMs = nowMs;
    this.#moves = [...moves, { to: best.nodeId, atMs: nowMs }];
    return { to: best.nodeId, reason };
  }

  #mayMove(reason: LeaderMove['reason'], calmMs: number, nowMs: number): boolean {
    if (reason === 'leads-last') return nowMs - this.#triedMs >= shortPauseMs;
    // A slow leader may be why nothing is calm.
    return nowMs - Math.max(this.#movedMs, this.#triedMs) >= 2 * calmMs && (reason === 'slow' || nowMs - this.#troubledMs >= calmMs);
  }

  #observe({ leader, commitIndex, voters, isCalm, calmMs }: Outlook, nowMs: number): void {
    // A node that was paused, or has only begun to look, knows nothing of the time before.
    const passedMs = nowMs - (this.#lookedMs ?? -Infinity);
    const hasWatched = passedMs < 2 * this.#lagMs;
    this.#lookedMs = nowMs;
    const heard = voters.flatMap(({ nodeId, isHeard }) => (isHeard ? nodeId : []));
    if (!isCalm || !hasWatched || heard.join() !== this.#heard) this.#troubledMs = nowMs;
    this.#heard = heard.join();
    // The last leader is still there, so it has handed over, for whatever reason.
    if (leader !== undefined && leader !== this.#leader && heard.some((node) => node === this.#leader)) this.#movedMs = nowMs;
    this.#leader = leader ?? this.#leader;
    this.#commits = [...this.#commits.filter(({ atMs }) => nowMs - atMs <= this.#lagMs), { index: commitIndex, atMs: nowMs }];
    const stepMs = Math.min(passedMs, 2 * this.#lagMs);
    this.#slowness = new Map(
      voters.map(({ nodeId, score }) => {
        const before = this.#slowness.get(nodeId) ?? { ms: 0, isSlow: false };
        const ms = Math.max(0, Math.min(calmMs, before.ms + (score >= slowScore ? stepMs : -stepMs)));
        return [nodeId, { ms, isSlow: ms === calmMs || (before.isSlow && ms > 0) }];
      }),
    );
  }
}
