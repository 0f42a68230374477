import type { LogIndex, NodeId } from '../core/ids.ts';
import { flapHoldMs } from '../core/links.ts';
import { majority } from '../core/quorum.ts';
import type { View } from './classify.ts';
import type { Matrix } from './matrix.ts';
import type { ReachGraph } from './reach-graph.ts';

/**
 * Chooses where the leader should be when not all nodes hear each other: only a node that is itself connected with a
 * majority can lead (the quorum-loss and chained splits of OmniPaxos, Ng et al. 2023). These are hints; safety is
 * Raft's own.
 */

/**
 * False if the candidate's fresh advert reports that it doesn't hear a majority; its pre-vote is then rejected. Without
 * a fresh advert the candidate may lead. The candidate judges by its own configuration. Judged by an older one here, it
 * might never be electable, and no other node might be either.
 */
export const mayLead = (candidate: NodeId, matrix: Matrix, nowMs: number): boolean =>
  !matrix.isFresh(candidate, nowMs) || matrix.advert(candidate)?.electable !== false;

/** True if the leader is not known to be connected both ways with a majority. */
export const isMisplaced = (leader: NodeId, voters: readonly NodeId[], graph: ReachGraph): boolean =>
  graph.star(leader, voters) < majority(voters.length);

/**
 * Voters in this component that could lead, the best connected first. Among equals the incumbent comes first, then the
 * lowest id.
 */
export function preferredLeaders(self: NodeId, voters: readonly NodeId[], graph: ReachGraph, incumbent: NodeId | undefined): NodeId[] {
  const component = graph.componentOf(self);
  return voters
    .filter((voter) => component.includes(voter) && !isMisplaced(voter, voters, graph))
    .toSorted(
      (a, b) =>
        graph.star(b, voters) - graph.star(a, voters) ||
        Number(b === incumbent) - Number(a === incumbent) ||
        (a < b ? -1 : Number(a !== b)),
    );
}

/** If a node reaches this many voters fewer than the best connected one, it waits for the full delay. */
const fullDelayAt = 2;

/**
 * The share of an election timeout, from 0 to 1, for which this node lets better-connected nodes campaign first.
 * Timeouts are drawn from one to two election timeouts, so a whole one is enough to be later than the best.
 */
export function campaignDelay(self: NodeId, voters: readonly NodeId[], graph: ReachGraph): number {
  const component = graph.componentOf(self);
  const best = Math.max(0, ...voters.filter((voter) => component.includes(voter)).map((voter) => graph.star(voter, voters)));
  return Math.min(1, Math.max(0, best - graph.star(self, voters)) / fullDelayAt);
}

/**
 * Time in which a voter gets some entries if the leader reaches it, and something of it arrives, even over a slow link
 * under heavy load.
 */
const patienceMs = 2000;
/** Time between two handovers. While the other voter lacks entries, each stops all writes for an election timeout. */
const pauseMs = 5000;
/** One voter may cause this many handovers in a row, then one per `refillMs`: a liar may miss every leader. */
const maxHandovers = 3;
const refillMs = 60_000;
/** A voter's links count as unsteady for this long after one came back: longer than a flapping link is held down. */
const unsteadyMs = 2 * flapHoldMs;

/** The leader's log, and how much of it each voter has. */
export interface LeaderLog {
  readonly lastIndex: () => LogIndex;
  readonly matchIndex: (voter: NodeId) => LogIndex;
  /** Time since something of the voter arrived. Relays don't count: they pass on no large writes of its clients. */
  readonly silentMs: (voter: NodeId) => number;
  /** When a lost link of the voter last came back in the present split; -Infinity if none has. */
  readonly regainedMs: (voter: NodeId) => number;
}

/**
 * Moves leadership to a better-connected node if voters can't follow this one. Lost links alone are no reason: under
 * heavy load links seem lost that work, and each election adds to it. These are hints: a wrong one costs an election.
 */
export class LeaderMover {
  #movedMs = -Infinity;
  /** When each voter that has caused handovers may cause `maxHandovers` again. It outlasts this node's terms. */
  readonly #refilledMs = new Map<NodeId, number>();
  /** Voters that lack entries, how much of the log they have, and since when they got no more. */
  #lacking: ReadonlyMap<NodeId, { readonly index: LogIndex; readonly sinceMs: number }> = new Map();

  /** Another node leads, or none. */
  onFollowing(): void {
    this.#lacking = new Map();
  }

  /**
   * Advice for this node, the leader, in a stable split. `hasQuorum` counts all voters except those that are not heard
   * or report not to hear this node. A voter without an advert may be new. It needs this leader to learn that it is a
   * member.
   */
  advise(
    { self, graph }: View,
    voters: readonly NodeId[],
    hasQuorum: boolean,
    log: LeaderLog,
    nowMs: number,
  ): 'resign' | { readonly transferTo: NodeId } | undefined {
    const stuck = this.#stuck(voters, log, nowMs);
    const ranked = preferredLeaders(self, voters, graph, self);
    const equals = ranked.filter((voter) => graph.star(voter, voters) === graph.star(ranked[0] ?? self, voters));
    const best = equals.find((voter) => !stuck.includes(voter)) ?? equals[0];
    if (best === undefined || graph.star(best, voters) === graph.star(self, voters)) return undefined;
    const canCommit = voters.length - stuck.length >= majority(voters.length);
    if (!hasQuorum && !canCommit) return 'resign';
    const isMissed = (voter: NodeId): boolean => stuck.includes(voter) || log.silentMs(voter) >= patienceMs;
    // If a voter's links come and go, the entries themselves may stall them, as where large packets are dropped. Any
    // other leader would have to send the same entries.
    const isUnsteady = (voter: NodeId): boolean => canCommit && nowMs - log.regainedMs(voter) < unsteadyMs;
    const missed = voters.filter((voter) => isMissed(voter) && !isUnsteady(voter) && graph.isUp(best, voter));
    if (nowMs - this.#movedMs < pauseMs || !this.#charge(missed, nowMs)) return undefined;
    this.#movedMs = nowMs;
    return { transferTo: best };
  }

  /** Counts a handover against those of the voters that have one left. False if none has. */
  #charge(voters: readonly NodeId[], nowMs: number): boolean {
    for (const [voter, atMs] of this.#refilledMs) if (atMs <= nowMs) this.#refilledMs.delete(voter);
    const nextMs = (voter: NodeId): number => (this.#refilledMs.get(voter) ?? nowMs) + refillMs;
    const charged = voters.filter((voter) => nextMs(voter) - nowMs <= maxHandovers * refillMs);
    for (const voter of charged) this.#refilledMs.set(voter, nextMs(voter));
    return charged.length > 0;
  }

  /** The voters that lack entries and have got none for a while. */
  #stuck(voters: readonly NodeId[], log: LeaderLog, nowMs: number): readonly NodeId[] {
    const end = log.lastIndex();
    const before = this.#lacking;
    const lacking = voters.map((voter) => ({ voter, index: log.matchIndex(voter) })).filter(({ index }) => index < end);
    this.#lacking = new Map(
      lacking.map(({ voter, index }) => {
        const known = before.get(voter);
        return [voter, known?.index === index ? known : { index, sinceMs: nowMs }];
      }),
    );
    return voters.filter((voter) => nowMs - (this.#lacking.get(voter)?.sinceMs ?? nowMs) >= patienceMs);
  }
}
