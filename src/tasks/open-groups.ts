import { defined } from '../core/assert.ts';
import { SteadyMap } from '../core/steady-map.ts';
import { byText } from '../core/text.ts';
import { SortedList } from '../registry/sorted-list.ts';
import type { StoredTask } from './stored-task.ts';

/**
 * Limit of groups that the scheduler examines at a time: clients may give each of a million tasks a type of its own.
 * The order of priorities holds among these groups.
 */
export const maxGroups = 5_000;
/** With fewer open groups, a look at each is cheaper than an index. */
export const minIndexed = 64;
/** Removed groups after which an absent reader's place is forgotten, or more if there are many groups. */
const minRemoved = 1024;

/** Pending tasks of one queue that the same agents can do: one type, one swarm and one set of required capabilities. */
export interface PendingGroup {
  readonly signature: string;
  /** Equal for groups with the same requirements and swarm. */
  readonly needs: string;
  readonly queue: string;
  readonly type: string;
  readonly requires: readonly string[];
  readonly swarm: string | undefined;
  readonly batch: string | undefined;
  /** By priority, each in the order of `byTurn`. A lane is created with its first task. */
  readonly lanes: ReadonlyMap<number, SortedList<StoredTask>>;
}

const facets = ['queue', 'type', 'needs'] as const;

/** The open groups by each of the fields by which an agent may refuse them. */
export type GroupIndex = Readonly<Record<(typeof facets)[number], SteadyMap<string, Set<PendingGroup>>>>;

/** The reason why a group can't start a task: a gate of its queue or batch, or the lack of an able agent. */
export type Obstacle = 'queue' | 'batch' | 'agents';

/** The groups that are parked behind one queue, one batch, or the lack of agents. */
interface Parked {
  readonly obstacle: Obstacle;
  readonly name: string;
  readonly groups: Set<PendingGroup>;
  readonly untilTs: number;
}

/**
 * The groups of pending tasks that the scheduler has to look at. It parks a group that can't start a task, and the
 * group is open again once its obstacle has changed. So a round costs nothing for work that can only wait. A group may
 * be open and yet unable to start a task, but never the reverse.
 */
export class OpenGroups {
  readonly #open = new Set<PendingGroup>();
  /** Built when the scheduler first asks for it, so a follower has none. */
  #index: GroupIndex | undefined;
  readonly #parked: Readonly<Record<Obstacle, Map<string, Parked>>> = { queue: new Map(), batch: new Map(), agents: new Map() };
  readonly #places = new Map<PendingGroup, Parked>();
  readonly #timed = new SortedList<Parked>((a, b) => a.untilTs - b.untilTs || byText(a.name, b.name));
  #registrations = 0;
  /**
   * The groups that are examined next. It also reaches those that are added meanwhile. While it isn't read, as on a
   * follower, it keeps all earlier tables of the set in memory.
   */
  #rest: Iterator<PendingGroup, undefined> | undefined;
  /** Groups that were removed since it was read. */
  #removed = 0;
  /** The group at which the last reader stopped. */
  #stoppedAt: PendingGroup | undefined;

  get size(): number {
    return this.#open.size;
  }

  /** Whether a group may open by the mere passing of time. */
  get hasTimed(): boolean {
    return this.#timed.size > 0;
  }

  get index(): GroupIndex {
    if (this.#index !== undefined) return this.#index;
    const index: GroupIndex = { queue: new SteadyMap(), type: new SteadyMap(), needs: new SteadyMap() };
    for (const group of this.#open) addTo(index, group);
    this.#index = index;
    return index;
  }

  has(group: PendingGroup): boolean {
    return this.#open.has(group);
  }

  add(group: PendingGroup): void {
    this.#open.add(group);
    if (this.#index !== undefined) addTo(this.#index, group);
  }

  /** Forgets a group, be it open or parked. */
  delete(group: PendingGroup): void {
    const place = this.#places.get(group);
    if (place === undefined) return this.#deleteOpen(group);
    this.#places.delete(group);
    place.groups.delete(group);
    if (place.groups.size === 0) this.reopen(place.obstacle, place.name);
  }

  #deleteOpen(group: PendingGroup): void {
    this.#open.delete(group);
    if (this.#open.size < minIndexed / 2) this.#index = undefined;
    if (this.#index !== undefined) deleteFrom(this.#index, group);
    if (++this.#removed > minRemoved + this.#open.size) this.#rest = undefined;
    if (this.#stoppedAt === group || this.#rest === undefined) this.#stoppedAt = undefined;
  }

  /** Parks an open group until its obstacle changes, and at most until `untilTs`. */
  park(group: PendingGroup, obstacle: Obstacle, untilTs = Infinity): void {
    const name = obstacle === 'agents' ? '' : defined(group[obstacle], 'only its own batch holds a group up');
    const place = this.#parked[obstacle].getOrInsertComputed(name, () => {
      const made = { obstacle, name, groups: new Set<PendingGroup>(), untilTs };
      if (untilTs < Infinity) this.#timed.add(made);
      return made;
    });
    this.#deleteOpen(group);
    this.#places.set(group, place);
    place.groups.add(group);
  }

  /** The queue or batch with this name has changed, so its gates may be open. */
  reopen(obstacle: Obstacle, name: string): void {
    const place = this.#parked[obstacle].get(name);
    if (place === undefined) return;
    this.#parked[obstacle].delete(name);
    if (place.untilTs < Infinity) this.#timed.delete(place);
    for (const group of place.groups) {
      this.#places.delete(group);
      this.add(group);
    }
  }

  /** Reopens the groups whose time has come. */
  reopenDue(ts: number): void {
    for (let first = this.#timed.first(); first !== undefined && first.untilTs <= ts; first = this.#timed.first())
      this.reopen(first.obstacle, first.name);
  }

  /** Reopens the groups that lack an agent, if the registry's count of registrations has changed. */
  reopenForAgents(registrations: number): void {
    if (registrations !== this.#registrations) this.reopen('agents', '');
    this.#registrations = registrations;
  }

  /**
   * All open groups, each once. If there are more than `maxGroups`, the next ones in turn. It begins with the one at
   * which the last reader stopped. The reader may park the group that it has got last.
   */
  *inTurn(): Generator<PendingGroup, void, undefined> {
    for (let left = Math.min(this.#open.size, maxGroups); left > 0; left--) {
      this.#stoppedAt ??= this.#following();
      yield this.#stoppedAt;
      this.#stoppedAt = undefined;
    }
  }

  #following(): PendingGroup {
    this.#removed = 0;
    const next = this.#rest?.next().value;
    if (next !== undefined) return next;
    this.#rest = this.#open.values();
    return defined(this.#rest.next().value, 'there is a group to examine');
  }
}

function addTo(index: GroupIndex, group: PendingGroup): void {
  for (const facet of facets) {
    const groups = index[facet].get(group[facet]);
    if (groups === undefined) index[facet].set(group[facet], new Set([group]));
    else groups.add(group);
  }
}

function deleteFrom(index: GroupIndex, group: PendingGroup): void {
  for (const facet of facets) {
    const groups = defined(index[facet].get(group[facet]), 'an open group is in the index');
    groups.delete(group);
    if (groups.size === 0) index[facet].delete(group[facet]);
  }
}
