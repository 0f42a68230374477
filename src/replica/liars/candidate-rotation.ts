import { faultTolerance } from '../../byzantine/quorum.ts';
import type { NodeId, Term } from '../../core/ids.ts';
import type { Raft } from '../../raft/raft.ts';

/** Terms without a leader after which voters stand in turn. Honest elections hardly ever fail so often in a row. */
const maxFailed = 5;

/** Length of a turn in election timeouts: enough for a few attempts. */
const turnTimeouts = 8;

/** In one of so many turns all may stand. Voters with different lists of voters may agree on no other turn. */
const freeEvery = 4;

/** Rounds of turns until all may stand again. With equal clocks one of them brings a leader. */
const patience = 2;

function mayAllStand(rounds: number, phase = patience): boolean {
  return rounds < 2 * phase ? rounds >= phase : mayAllStand(rounds - 2 * phase, 2 * phase);
}

/**
 * The place of the voter whose turn it is. If the size is a multiple of 3, the same voters would always follow a free
 * turn, after which liars have it easier. So their order shifts by one each round.
 */
function placeAt(turn: number, size: number): number {
  const given = turn - Math.floor(turn / freeEvery);
  const shift = size % (freeEvery - 1) === 0 ? Math.floor(given / size) : 0;
  return (given + shift) % size;
}

/** The situation in which a node asks for votes or names a later term. */
export interface Candidacy {
  readonly raft: Pick<Raft, 'term' | 'leader'>;
  /** In the same order on all nodes. */
  readonly voters: readonly NodeId[];
  readonly unixMs: number;
  /** Measures the phases, so that a corrected clock doesn't shift them. */
  readonly monotonicMs: number;
}

/**
 * Lets voters stand one at a time after elections have failed again and again, like the primaries of PBFT's views.
 * Otherwise one liar could prevent every leader: it sees each candidate's request, and asks at once for votes of a
 * later term. Every fourth turn is free for all.
 *
 * The time that most clocks show decides whose turn it is, so that all nodes agree without a message. If all clocks
 * differ, they may never agree. So after two rounds without a leader all may stand for as long, and then in turn again.
 * Both phases double each time, like PBFT's timeouts, because voters may have begun at different times.
 */
export class CandidateRotation {
  readonly #turnMs: number;
  /** The newest term with a leader, or that of the start. */
  #ledTerm: Term;
  /** When this node began to ask whose turn it is; undefined while there is no need. */
  #beganMs: number | undefined;
  /** The half of a turn in which each voter last named a later term to this node. */
  readonly #named = new Map<NodeId, number>();
  /** The highest term of which each voter has said that an entry is committed. */
  readonly #committed = new Map<NodeId, Term>();

  constructor(electionTimeoutMs: number, term: Term) {
    this.#turnMs = turnTimeouts * electionTimeoutMs;
    this.#ledTerm = term;
  }

  /** There is a leader in this term. */
  onLed(term: Term): void {
    this.#ledTerm = term;
  }

  /**
   * A voter says that an entry of this term is committed. If F+1 do, the term had a leader. Otherwise a node that was
   * away would take the terms that it has missed for failed elections, and withhold its vote for most of a round.
   */
  onCommitted(from: NodeId, term: Term, voters: readonly NodeId[]): void {
    if (voters.includes(from) && term > (this.#committed.get(from) ?? 0)) this.#committed.set(from, term);
  }

  /** The newest term with a known leader. It isn't kept, because a liar's word may be enough among fewer voters. */
  #lastLed(voters: readonly NodeId[]): Term {
    const terms = voters.map((voter) => this.#committed.get(voter) ?? 0).toSorted((a, b) => b - a);
    return Math.max(this.#ledTerm, terms[faultTolerance(voters.length)] ?? 0);
  }

  /** The only voter that may stand now; undefined if all may. */
  candidate({ raft, voters, unixMs, monotonicMs }: Candidacy): NodeId | undefined {
    const isFree = raft.leader !== undefined || raft.term < this.#lastLed(voters) + maxFailed || faultTolerance(voters.length) === 0;
    this.#beganMs = isFree ? undefined : (this.#beganMs ?? monotonicMs);
    if (this.#beganMs === undefined) return undefined;
    const roundMs = (this.#turnMs * voters.length * freeEvery) / (freeEvery - 1);
    const turn = this.#turn(unixMs);
    if (turn % freeEvery === freeEvery - 1 || mayAllStand((monotonicMs - this.#beganMs) / roundMs)) return undefined;
    return voters[placeAt(turn, voters.length)];
  }

  /**
   * True if a candidate may take a later term from the voter, because it may be behind: once in each half of its turn.
   * The voter may still be in the previous turn, and take a later term from a liar there.
   */
  mayCorrect(voter: NodeId, unixMs: number): boolean {
    const half = this.#turn(2 * unixMs);
    const named = this.#named.get(voter);
    // Liars can move the time back from the second half into the first.
    if (named === half || named === half + 1) return false;
    this.#named.set(voter, half);
    return true;
  }

  #turn(unixMs: number): number {
    return Math.max(0, Math.floor(unixMs / this.#turnMs));
  }
}
