import { defined } from '../core/assert.ts';
import type { AgentId, LogIndex } from '../core/ids.ts';
import { frozenEntries } from '../registry/copy-on-write-views.ts';

/** A text that waits until its recipients have read it. */
export interface AgentMessage {
  /** Index of the entry that sent it. */
  readonly number: LogIndex;
  readonly from: string;
  readonly text: string;
  /** The task that it is about. */
  readonly task: string | undefined;
  readonly ts: number;
  /** Id of the token that sent it. */
  readonly by: string | undefined;
  /** How many agents it was sent to. */
  readonly copies: number;
}

/** The unread messages of an agent's name. It outlasts registrations. */
export interface Mailbox {
  /** Oldest first. */
  readonly numbers: readonly LogIndex[];
  /** Messages that have expired, or found the mailbox full, since the agent last marked any as read. */
  readonly dropped: number;
}

const empty: Mailbox = { numbers: [], dropped: 0 };

/** The room that a message takes. Its text is kept once for all recipients. */
export const roomOf = ({ text, copies }: AgentMessage): number => text.length + 512 + 64 * copies;

/** A token has one share for all names under which it sends. */
const senderOf = ({ by, from }: AgentMessage): string => by ?? from;

/** The unread messages of all agents. Messages and mailboxes are replaced, never changed. */
export class Messages {
  /** In order of their numbers. */
  readonly #messages = new Map<LogIndex, AgentMessage>();
  readonly #mailboxes = new Map<AgentId, Mailbox>();
  /** The agents that have yet to read each message. */
  readonly #readers = new Map<LogIndex, Set<AgentId>>();
  readonly #shares = new Map<string, number>();
  #room = 0;

  /** The room that all messages take. */
  get room(): number {
    return this.#room;
  }

  /** Approximate memory of all messages and mailboxes. */
  get memory(): number {
    return this.#room + 450 * this.#mailboxes.size;
  }

  /** The room that all messages of this one's sender take. */
  shareOf(message: AgentMessage): number {
    return this.#shares.get(senderOf(message)) ?? 0;
  }

  get oldest(): AgentMessage | undefined {
    const [first] = this.#messages.values();
    return first;
  }

  mailboxOf(agent: AgentId): Mailbox {
    return this.#mailboxes.get(agent) ?? empty;
  }

  unreadOf(agent: AgentId): readonly AgentMessage[] {
    return this.mailboxOf(agent).numbers.map((number) => this.#message(number));
  }

  readersOf(number: LogIndex): ReadonlySet<AgentId> {
    return this.#readers.get(number) ?? new Set();
  }

  /** Both tables at this moment. Later changes don't affect the view. */
  freeze(): { readonly messages: readonly AgentMessage[]; readonly mailboxes: Iterable<[AgentId, Mailbox]> } {
    return { messages: [...this.#messages.values()], mailboxes: frozenEntries(this.#mailboxes) };
  }

  // Changes, only for `apply`.

  /** Adds a message, which the caller then puts into at least one mailbox. */
  add(message: AgentMessage): void {
    this.#messages.set(message.number, message);
    this.#readers.set(message.number, new Set());
    this.#count(message, 1);
  }

  /** Puts a message into a mailbox. Before state version 10, that may be full, and then drops its oldest one. */
  deliver(agent: AgentId, number: LogIndex, most: number): void {
    const { numbers, dropped } = this.mailboxOf(agent);
    this.restore(agent, { numbers: [...numbers, number], dropped }, [number]);
    if (numbers.length >= most) this.dropOldest(agent);
  }

  /** Notes that a swarm's message has found no room in the mailbox. */
  miss(agent: AgentId): void {
    const { numbers, dropped } = this.mailboxOf(agent);
    this.#mailboxes.set(agent, { numbers, dropped: Math.min(dropped + 1, Number.MAX_SAFE_INTEGER) });
  }

  dropOldest(agent: AgentId): void {
    const { numbers, dropped } = this.mailboxOf(agent);
    this.#mailboxes.set(agent, { numbers: numbers.slice(1), dropped: Math.min(dropped + 1, Number.MAX_SAFE_INTEGER) });
    this.#leave(agent, numbers.slice(0, 1));
  }

  /** Removes the messages up to a number. */
  read(agent: AgentId, upTo: LogIndex): void {
    const { numbers, dropped } = this.mailboxOf(agent);
    const read = numbers.filter((number) => number <= upTo);
    // A repeat must not hide messages that were dropped since.
    const isNews = read.length > 0 || numbers.length === 0;
    this.#mailboxes.set(agent, { numbers: numbers.slice(read.length), dropped: isNews ? 0 : dropped });
    this.#leave(agent, read);
    this.forgetIfEmpty(agent);
  }

  forgetIfEmpty(agent: AgentId): void {
    if (this.mailboxOf(agent).numbers.length === 0) this.#mailboxes.delete(agent);
  }

  /** Sets a mailbox. @throws RangeError if it names a message that wasn't added. */
  restore(agent: AgentId, mailbox: Mailbox, added = mailbox.numbers): void {
    this.#mailboxes.set(agent, mailbox);
    for (const number of added) {
      if (this.#readers.get(number)?.add(agent) === undefined) throw new RangeError(`a mailbox names the unknown message ${number}`);
    }
  }

  #leave(agent: AgentId, numbers: readonly LogIndex[]): void {
    for (const number of numbers) {
      const readers = this.#readers.get(number);
      if (readers?.delete(agent) !== true || readers.size > 0) continue;
      this.#count(this.#message(number), -1);
      this.#readers.delete(number);
      this.#messages.delete(number);
    }
  }

  #count(message: AgentMessage, sign: 1 | -1): void {
    const share = this.shareOf(message) + sign * roomOf(message);
    this.#room += sign * roomOf(message);
    if (share === 0) this.#shares.delete(senderOf(message));
    else this.#shares.set(senderOf(message), share);
  }

  #message(number: LogIndex): AgentMessage {
    return defined(this.#messages.get(number), 'a message is kept while a mailbox has it');
  }
}
