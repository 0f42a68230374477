import type { AgentId } from '../core/ids.ts';
import { SortedList } from '../registry/sorted-list.ts';
import { type PrefixEntry, meetBelow, oldestIn, type PrefixTree, withEntry, withoutEntry } from './prefix-tree.ts';

/** An agent's lease on the files that a pattern names. */
export interface Reservation {
  /** Identifies it, and is higher than that of every earlier reservation. A renewal keeps it. */
  readonly fence: number;
  readonly agent: AgentId;
  /** As the agent wrote it. */
  readonly path: string;
  readonly isShared: boolean;
  readonly why: string | undefined;
  readonly untilTs: number;
}

type Wish = Pick<Reservation, 'agent' | 'path' | 'isShared'>;

/** With `..`, a pattern could name files outside of its literal prefix. */
export const isPattern = (path: string): boolean => !/(?:^|[/\\{,])\.\.(?:$|[/\\},])|\p{Cc}/u.test(path);
export const patternRule = 'must have no segment .. and no control character';

/**
 * The text with which all paths of a pattern begin: all before its first wildcard. A pattern without one ends with a
 * slash here, so `lib/a` covers `lib/a/b.ts` but not `lib/ab.ts`.
 */
export function prefixOf(path: string): string {
  const segments = path.split(/[/\\]/).filter((segment) => segment !== '' && segment !== '.');
  const plain = segments.map((segment) => `${segment}/`).join('');
  const wildcard = plain.search(/[*?[{]/);
  return wildcard < 0 ? plain : plain.slice(0, wildcard);
}

/** The reservations of all agents. They are replaced, never changed. */
export class Reservations {
  /** In order of their fences. */
  readonly #byFence = new Map<number, PrefixEntry<Reservation>>();
  /** For conflicts. To compare 50 long patterns with all reservations would take seconds. */
  #sorted: PrefixTree<Reservation>;
  readonly #ofPrefix = new Map<string, PrefixTree<Reservation>>();
  readonly #byAgent = new Map<AgentId, Map<string, Reservation>>();
  readonly #byEnd = new SortedList<Reservation>((a, b) => a.untilTs - b.untilTs || a.fence - b.fence);

  get size(): number {
    return this.#byFence.size;
  }

  get(fence: number): Reservation | undefined {
    return this.#byFence.get(fence)?.reservation;
  }

  /** In order of their fences. */
  all(): readonly Reservation[] {
    return Array.from(this.#byFence.values(), ({ reservation }) => reservation);
  }

  /** By path, in order of their fences. */
  of(agent: AgentId): ReadonlyMap<string, Reservation> {
    return this.#byAgent.get(agent) ?? new Map();
  }

  /** The one that ends first. */
  get next(): Reservation | undefined {
    return this.#byEnd.first();
  }

  /** The oldest reservation of another agent whose prefix covers this one's or is covered by it, unless both share. */
  conflictOf({ agent, path, isShared }: Wish): Reservation | undefined {
    const wanted = prefixOf(path);
    let oldest: Reservation | undefined;
    const meet = (reservation: Reservation): void => {
      if (reservation.fence > (oldest?.fence ?? Infinity) || (isShared && reservation.isShared)) return;
      if (reservation.agent !== agent) oldest = reservation;
    };
    for (let length = 0; length < wanted.length; length++)
      for (const each of oldestIn(this.#ofPrefix.get(wanted.slice(0, length)))) meet(each);
    meetBelow(this.#sorted, wanted, meet);
    return oldest;
  }

  // Changes, only for `apply`.

  /** Adds a reservation, or replaces the one with its fence. */
  put(reservation: Reservation): void {
    const { fence, agent, path } = reservation;
    const entry = { reservation, prefix: prefixOf(path) };
    this.#unlist(fence);
    this.#sorted = withEntry(this.#sorted, entry);
    this.#ofPrefix.set(entry.prefix, withEntry(this.#ofPrefix.get(entry.prefix), entry));
    this.#byEnd.add(reservation);
    this.#byFence.set(fence, entry);
    this.#byAgent.set(agent, (this.#byAgent.get(agent) ?? new Map<string, Reservation>()).set(path, reservation));
  }

  delete(reservation: Reservation): void {
    this.#unlist(reservation.fence);
    this.#byFence.delete(reservation.fence);
    const own = this.#byAgent.get(reservation.agent);
    if (own?.delete(reservation.path) === true && own.size === 0) this.#byAgent.delete(reservation.agent);
  }

  #unlist(fence: number): void {
    const entry = this.#byFence.get(fence);
    if (entry === undefined) return;
    this.#byEnd.delete(entry.reservation);
    this.#sorted = withoutEntry(this.#sorted, entry);
    const same = withoutEntry(this.#ofPrefix.get(entry.prefix), entry);
    if (same === undefined) this.#ofPrefix.delete(entry.prefix);
    else this.#ofPrefix.set(entry.prefix, same);
  }
}
