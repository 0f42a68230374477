import type { LogIndex, NodeId } from '../core/ids.ts';
import { jointVote } from './quorum.ts';
import type { Configuration } from './messages.ts';
import type { Outbox } from './outbox.ts';

export interface ReadRequest {
  readonly from: NodeId;
  readonly context: number;
}

export interface ReadRound {
  readonly number: number;
  readonly index: LogIndex;
  readonly requests: readonly ReadRequest[];
  readonly acks: Set<NodeId>;
}

/**
 * Limit of reads that wait for the leader's first commit of its term, for the next turn, or for the leader's answer.
 * A leader drops further ones, and their callers ask again as for a lost message.
 */
export const maxQueuedReads = 65_536;

/**
 * Limit of unanswered rounds. At the limit, further reads wait until a round is answered. No round is rejected to make
 * room, because its callers would ask again at once and displace the next round, without end.
 */
const maxRounds = 1024;

/**
 * Reads that a leader is confirming (thesis §6.4). All requests of one turn share a round. A round is confirmed when a
 * majority has answered a heartbeat sent after it began, and with it every earlier round.
 */
export class ReadIndexRounds {
  #rounds: ReadRound[] = [];
  #number = 0;

  /** The number of the newest heartbeat or round. */
  get last(): number {
    return this.#number;
  }

  /** The number of the next heartbeat. An answer to it confirms all rounds before. */
  next(): number {
    return ++this.#number;
  }

  get isFull(): boolean {
    return this.#rounds.length >= maxRounds;
  }

  begin(index: LogIndex, requests: readonly ReadRequest[], self: NodeId): void {
    this.#rounds.push({ number: ++this.#number, index, requests, acks: new Set([self]) });
  }

  /** An answer to round `number` counts for every earlier round too. */
  onAck(from: NodeId, number: number): void {
    for (const round of this.#rounds) if (round.number <= number) round.acks.add(from);
  }

  /** Removes and returns the rounds that a majority has answered, oldest first. */
  takeConfirmed(configuration: Configuration): readonly ReadRound[] {
    const newest = this.#rounds.findLastIndex(({ acks }) => jointVote(configuration, (id) => (acks.has(id) ? true : undefined)) === 'won');
    return this.#rounds.splice(0, newest + 1);
  }

  /** Drops all rounds and returns their requests, because a former leader can confirm no read. */
  clear(): readonly ReadRequest[] {
    const requests = this.#rounds.flatMap((round) => round.requests);
    this.#rounds = [];
    return requests;
  }
}

/** Reads that a follower has passed on to its leader. */
export class ForwardedReads {
  readonly #outbox: Outbox;
  readonly #contexts = new Set<number>();

  constructor(outbox: Outbox) {
    this.#outbox = outbox;
  }

  add(context: number): void {
    // Lost requests pile up under a leader that stays for long, so the oldest makes room.
    const [oldest] = this.#contexts;
    if (oldest !== undefined && this.#contexts.size >= maxQueuedReads) this.#refuse(oldest);
    this.#contexts.add(context);
  }

  answer(context: number, index: LogIndex): void {
    if (this.#contexts.delete(context)) this.#outbox.answerRead(context, index);
  }

  /** Refuses all forwarded reads, because the leader that they were sent to is gone. */
  refuseAll(): void {
    for (const context of this.#contexts) this.#refuse(context);
  }

  #refuse(context: number): void {
    this.#contexts.delete(context);
    this.#outbox.refuseRead(context);
  }
}
