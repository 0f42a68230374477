import type { ProposalId } from '../byzantine/proposal.ts';
import { AgingMap } from '../core/aging-map.ts';
import type { TaskId } from '../core/ids.ts';

/** The question for the members. */
export interface LoggedTerms {
  readonly kind: string;
  readonly subject: string;
  readonly payload: string;
  readonly options: readonly string[];
  readonly minSupport: number | undefined;
  readonly timeoutMs: number;
  readonly validMs: number | undefined;
}

/**
 * The part of the state that waits for a vote. `request` is a digest that is equal for two copies of the request that
 * has opened the vote. `fence` is that of the task's open wait.
 */
export type VoteAsker =
  | { readonly is: 'client'; readonly request: string }
  | { readonly is: 'approval'; readonly request: string; readonly task: TaskId }
  | { readonly is: 'step'; readonly task: TaskId; readonly step: string; readonly fence: number };

export interface LoggedProposal {
  readonly id: ProposalId;
  readonly epoch: number;
  /** The signed proposal in base64. */
  readonly signed: string;
  /** The time of its entry. */
  readonly ts: number;
  /** The ids that the vote had in earlier epochs, oldest first. */
  readonly formerIds: readonly ProposalId[];
}

/** A vote whose certificate is not in the log yet. */
export interface LoggedVote {
  /** Identifies the question. */
  readonly key: string;
  readonly asker: VoteAsker;
  readonly terms: LoggedTerms;
  /** The token that has asked. */
  readonly by: string | undefined;
  /** Undefined until a voter has signed one. */
  readonly proposal: LoggedProposal | undefined;
}

/** The answer to a repeat of the request that has opened a vote. */
export interface RememberedVote {
  readonly key: string;
  readonly request: string;
  readonly id: ProposalId;
  /** In base64. */
  readonly certificate: string;
}

/** Every node runs an engine for each open vote, and keeps its payload. One token may use half of this room. */
export const openVoteRoom = { count: 4096, length: 32 * 1024 * 1024 } as const;
/** Beyond this room, the oldest ended votes are forgotten. A certificate of 4 members has about 1,500 characters. */
const endedVoteRoom = { count: 10_000, length: 32 * 1024 * 1024 } as const;

interface Used {
  readonly count: number;
  readonly length: number;
}

const nothing: Used = { count: 0, length: 0 };

/**
 * The votes that go through the log (docs/decisions/0115-votes-in-the-log.md). A question has one record, and a record
 * has one proposal in an epoch. Members take the proposal only from here, so no question has two open votes.
 */
export class LoggedVotes {
  /** By key, oldest first. */
  readonly #open = new Map<string, LoggedVote>();
  readonly #byId = new Map<string, LoggedVote>();
  readonly #byToken = new Map<string, Used>();
  readonly #ended = new AgingMap<string, RememberedVote>();
  #openLength = 0;
  #endedLength = 0;

  get open(): ReadonlyMap<string, LoggedVote> {
    return this.#open;
  }

  get ended(): ReadonlyMap<string, RememberedVote> {
    return this.#ended;
  }

  /** The open vote whose newest proposal has this id. */
  withId(id: string): LoggedVote | undefined {
    return this.#byId.get(id);
  }

  hasRoomFor(added: readonly LoggedTerms[], by: string | undefined): boolean {
    const addedLength = added.reduce((sum, { payload }) => sum + payload.length, 0);
    const fits = ({ count, length }: Used, share: number): boolean =>
      count + added.length <= share * openVoteRoom.count && length + addedLength <= share * openVoteRoom.length;
    const own = by === undefined ? undefined : this.#byToken.get(by);
    return fits({ count: this.#open.size, length: this.#openLength }, 1) && fits(own ?? nothing, 0.5);
  }

  // Changes, only for `apply`.

  /** Adds a vote, or replaces the vote with its key. */
  put(vote: LoggedVote): void {
    const before = this.#open.get(vote.key);
    if (before !== undefined) this.#count(before, -1);
    this.#forget(vote.key);
    this.#open.set(vote.key, vote);
    this.#count(vote, 1);
  }

  delete(vote: LoggedVote): void {
    if (this.#open.delete(vote.key)) this.#count(vote, -1);
  }

  remember(vote: RememberedVote): void {
    this.#forget(vote.key);
    this.#ended.set(vote.key, vote);
    this.#endedLength += vote.certificate.length;
    while (this.#ended.size > endedVoteRoom.count || this.#endedLength > endedVoteRoom.length) this.#forget(this.#ended.oldest ?? '');
  }

  #forget(key: string): void {
    this.#endedLength -= this.#ended.get(key)?.certificate.length ?? 0;
    this.#ended.delete(key);
  }

  #count(vote: LoggedVote, sign: 1 | -1): void {
    const { proposal, terms, by } = vote;
    if (proposal !== undefined && sign > 0) this.#byId.set(proposal.id, vote);
    else if (proposal !== undefined) this.#byId.delete(proposal.id);
    this.#openLength += sign * terms.payload.length;
    if (by === undefined) return;
    const { count, length } = this.#byToken.get(by) ?? nothing;
    if (count + sign === 0) this.#byToken.delete(by);
    else this.#byToken.set(by, { count: count + sign, length: length + sign * terms.payload.length });
  }
}
