import type { AgentId } from '../core/ids.ts';
import { versionWith } from '../core/state-rules.ts';
import { SortedList } from '../registry/sorted-list.ts';
import { type PrefixEntry, meetBelow, oldestIn, type PrefixTree, withEntry, withoutEntry } from './prefix-tree.ts';
import { newestVersion } from './versions.ts';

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

const areRivals = (a: Wish, b: Wish): boolean => a.agent !== b.agent && !(a.isShared && b.isShared);

/** With `..`, a pattern could name files outside of its literal prefix. */
export const isPattern = (path: string): boolean => !/(?:^|[/\\{,])\.\.(?:$|[/\\},])|\p{Cc}/u.test(path);
export const patternRule = 'must have no segment .. and no control character';

/**
 * The text with which all paths of a pattern begin: all before its first wildcard. A pattern without one ends with a
 * slash here, so `lib/a` covers `lib/a/b.ts` but not `lib/ab.ts`.
 */
export function prefixOf(path: string): string {
  const plain = plainOf(path);
  const wildcard = plain.search(/[*?[{]/);
  return wildcard < 0 ? plain : plain.slice(0, wildcard);
}

function plainOf(path: string): string {
  const segments = path.split(/[/\\]/).filter((segment) => segment !== '' && segment !== '.');
  return segments.map((segment) => `${segment}/`).join('');
}

/** Limit of the text of the patterns with which one is compared beyond its prefix. Any further one conflicts. */
const maxComparedText = 16 * 1024;

/** The reservations of all agents. They are replaced, never changed. */
export class Reservations {
  /** In order of their fences. */
  readonly #byFence = new Map<number, PrefixEntry<Reservation>>();
  /** For conflicts. To compare 50 long patterns with all reservations would take seconds. */
  #sorted: PrefixTree<Reservation>;
  readonly #ofPrefix = new Map<string, PrefixTree<Reservation>>();
  readonly #byAgent = new Map<AgentId, Map<string, Reservation>>();
  readonly #byEnd = new SortedList<Reservation>((a, b) => a.untilTs - b.untilTs || a.fence - b.fence);

  readonly #versionOf: () => number;

  constructor(versionOf = (): number => newestVersion) {
    this.#versionOf = versionOf;
  }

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

  /** The oldest reservation of another agent that may name one of the same files, unless both share. */
  conflictOf(wish: Wish): Reservation | undefined {
    const wanted = prefixOf(this.#spelled(wish.path));
    const oldest = this.#oldestAround(wanted, wish);
    if (oldest === undefined || this.#versionOf() < versionWith.exactPathOverlap || !/[[{]/.test(oldest.path + wish.path)) return oldest;
    const readings = ({ path }: Wish) => readingsOf(plainOf(this.#spelled(path)));
    const own = readings(wish);
    let compared = 0;
    for (const { reservation, prefix } of this.#byFence.values()) {
      if (!areRivals(reservation, wish) || !(prefix.startsWith(wanted) || wanted.startsWith(prefix))) continue;
      compared += reservation.path.length + wish.path.length;
      if (compared > maxComparedText || areOverlapping(own, readings(reservation))) return reservation;
    }
    return undefined;
  }

  /** macOS writes `é` as two characters, and most other programs as one. */
  #spelled(path: string): string {
    return this.#versionOf() < versionWith.exactPathOverlap ? path : path.normalize('NFC');
  }

  /** The oldest rival whose prefix covers this one or is covered by it. */
  #oldestAround(wanted: string, wish: Wish): Reservation | undefined {
    let oldest: Reservation | undefined;
    const meet = (reservation: Reservation): void => {
      if (reservation.fence < (oldest?.fence ?? Infinity) && areRivals(reservation, wish)) oldest = reservation;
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
    const entry = { reservation, prefix: prefixOf(this.#spelled(path)) };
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

// Brackets and braces are wildcards in `lib/[ab].ts`, and part of the name in `app/[id]/page.tsx`. A pattern doesn't
// say which it means, so two patterns overlap if they do in any reading.

/** For each place up to the first wildcard of unknown length: the characters that may stand there. */
type Reading = readonly string[];

/** Wildcards in every reading. Braces are one only around a choice or a range. */
const wildcard = /[*?]|\[[!^\]]|\[\[:|\{(?=.*(?:,|\.\.).*\})/;

/** `plain` is a pattern whose segments each end with a slash. */
function readingsOf(plain: string): readonly Reading[] {
  const [known = ''] = plain.split(wildcard, 1);
  // A wildcard within brackets leaves them open.
  const closed = known === plain ? known : known.replace(/\[[^\]/]*$/, '');
  const places = closed.match(/\[[^\]/]+\]|[^]/gu) ?? [];
  const name = Array.from(closed);
  return places.length === name.length ? [name] : [name, places.map((place) => (place.length > 2 ? place.slice(1, -1) : place))];
}

const areOverlapping = (some: readonly Reading[], others: readonly Reading[]): boolean =>
  some.some((one) => others.some((other) => one.every((place, at) => mayMeet(place, other[at] ?? place))));

const mayMeet = (a: string, b: string): boolean => a === b || hasAnyOf(a, b) || hasAnyOf(b, a);

/** Whether a class, such as `a-f0`, has one of the characters that stand in another. Those include its ranges' ends. */
function hasAnyOf(members: string, others: string): boolean {
  const ranges = [...members.matchAll(/(.)-(.)/gu)];
  return Array.from(others).some((each) => members.includes(each) || ranges.some(([, from = '', to = '']) => from <= each && each <= to));
}
