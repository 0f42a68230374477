import type { MemberIndex } from '../byzantine/epoch.ts';
import { byText } from '../core/text.ts';
import type { Clock } from '../core/time.ts';
import { type BucketLimits, TokenBucket } from '../core/token-bucket.ts';
import { mayChangeMembers } from './membership-decisions.ts';
import type { VoteInstance } from './vote-instance.ts';
import { placesTakenBy } from './waiting-proposals.ts';

/** A proposer's budget of votes that expire, counted as places of its room. */
const limits: BucketLimits = { perSecond: 4, burst: 16 };
/**
 * Budgets are refilled in steps of the wall clock, so at all members together. Votes that end together share frames,
 * writes and signatures.
 */
const stepMs = 4000;

/**
 * Paces the end of the votes whose time is up without this node's ballot. An open vote costs little, but its end takes
 * signatures, writes and rounds of messages at all members. A proposer can cause that alone, by a short time to vote.
 *
 * So only as many of its votes are ended at a time as its budget can pay for. All members choose those with the lowest
 * numbers, so that they work on the same. The others keep their room and wait. Votes on the members never wait.
 */
export class ExpiryPacer {
  readonly #clock: Clock;
  readonly #budgets = new Map<MemberIndex, TokenBucket>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Sets `isEnding` of these votes, none of which is from the log. */
  choose(instances: readonly VoteInstance[], nowMs: number): void {
    const overdue = instances.filter((instance) => isPaced(instance, nowMs));
    for (const [proposer, own] of Map.groupBy(overdue, ({ proposal }) => proposal.proposal.proposer)) {
      let left = this.#budgetOf(proposer).tokens;
      for (const instance of own.toSorted(byNumber)) {
        instance.isEnding = left > 0;
        if (instance.isEnding) left -= placesTakenBy(instance.proposal);
      }
    }
  }

  /** Charges the proposer for a vote that has expired. */
  charge(instance: VoteInstance, nowMs: number): void {
    if (isPaced(instance, nowMs)) this.#budgetOf(instance.proposal.proposal.proposer).spend(placesTakenBy(instance.proposal));
  }

  #budgetOf(proposer: MemberIndex): TokenBucket {
    const steppedMs = stepMs * Math.floor(this.#clock.unixMs() / stepMs);
    const budget = this.#budgets.getOrInsertComputed(proposer, () => new TokenBucket(limits, steppedMs));
    budget.refill(steppedMs);
    return budget;
  }
}

/** True for a vote outside the log that goes on only while `isEnding` is set. */
export const isPaced = ({ engine, choice, proposal }: VoteInstance, nowMs: number): boolean =>
  engine !== undefined && nowMs >= engine.deadlineMs && choice === undefined && !mayChangeMembers(proposal.proposal);

const byNumber = ({ proposal: a }: VoteInstance, { proposal: b }: VoteInstance): number =>
  a.proposal.proposerSeq - b.proposal.proposerSeq || byText(a.id, b.id);
