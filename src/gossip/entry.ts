import { copyBytes } from '../core/bytes.ts';
import type { NodeId } from '../core/ids.ts';
import { byText } from '../core/text.ts';
import { covers, type Dot, isSameDot, joinVectors, type VersionVector } from './dot.ts';
import { gossipLimits } from './limits.ts';

/** The writer's role: the node to which the key's agent is attached, or another node that observes it. */
export type WriterRole = 'owner' | 'observer';

/** A value of a key that no other known value has replaced. */
export interface Sibling {
  readonly dot: Dot;
  /** The time of the write by a hybrid logical clock. */
  readonly stamp: number;
  /** The generation of the agent's registration, which the log issues. A later one ranks higher. */
  readonly generation: number;
  readonly role: WriterRole;
  /** `undefined` is a tombstone: the key was removed. */
  readonly value: Uint8Array | undefined;
}

/**
 * A total order of the values of one key, the same on all nodes. Returns a positive number if `a` ranks higher. It
 * compares, in this order: the agent's generation, owner before observer, the timestamp, the node's id, and the
 * counter. No two values are equal in all of them.
 */
export function compareSiblings(a: Sibling, b: Sibling): number {
  return (
    a.generation - b.generation ||
    Number(a.role === 'owner') - Number(b.role === 'owner') ||
    a.stamp - b.stamp ||
    byText(a.dot.node, b.dot.node) ||
    a.dot.counter - b.dot.counter
  );
}

/**
 * The known state of one key: a dotted version vector set (Preguiça et al. 2012; Almeida et al. 2014). `siblings` are
 * the newest concurrent values, the winner first. `vector` covers them and all values that they replaced. A key has at
 * most one sibling per node.
 */
export interface GossipEntry {
  readonly vector: VersionVector;
  readonly siblings: readonly Sibling[];
}

/** Creates the entry after a local write. The new value replaces all values of `seen`, the entry before it. */
export const write = (seen: GossipEntry | undefined, { dot, stamp, generation, role, value }: Sibling): GossipEntry => ({
  vector: joinVectors([dot], seen?.vector ?? []),
  // The value may be part of a large buffer, which would stay as long as the key.
  siblings: [{ dot, stamp, generation, role, value: value && copyBytes(value) }],
});

/**
 * Merges two entries. A sibling is dropped if the other side has seen it and no longer has it, or if it ranks below the
 * best `gossipLimits.siblings`. Merging is commutative and idempotent, and within that limit associative. Returns `a`
 * itself if `b` adds nothing.
 */
export function merge(a: GossipEntry, b: GossipEntry): GossipEntry {
  // The common, fast case: `b` is a write by a node that had seen all of `a`.
  if (replaces(b, a)) return b;
  const kept = a.siblings.flatMap((sibling) => {
    const twin = b.siblings.find((other) => isSameDot(other.dot, sibling.dot));
    if (twin !== undefined) return [betterTwin(sibling, twin)];
    return covers(b.vector, sibling.dot) ? [] : [sibling];
  });
  const added = b.siblings.filter(({ dot }) => !covers(a.vector, dot));
  const vector = joinVectors(a.vector, b.vector);
  const isSame = kept.length === a.siblings.length && kept.every((sibling, i) => sibling === a.siblings[i]);
  if (isSame && vector === a.vector) return a;
  // Each side has replaced the other's values, which correct nodes never do. Both are kept, so that nodes converge and
  // nothing is lost.
  const standing = kept.length + added.length > 0 ? [...kept, ...added] : newestOfEach([...a.siblings, ...b.siblings]);
  return { vector, siblings: ranked(standing) };
}

function replaces(b: GossipEntry, a: GossipEntry): boolean {
  for (const dot of a.vector) if (!covers(b.vector, dot)) return false;
  for (const { dot } of b.siblings) if (covers(a.vector, dot)) return false;
  return b.siblings.length === 1;
}

/** Keeps one value per node. Peers reject an entry with two, and count it against the sender. */
const newestOfEach = (siblings: readonly Sibling[]): Sibling[] =>
  siblings.filter(({ dot }) => !siblings.some((other) => other.dot.node === dot.node && other.dot.counter > dot.counter));

/** Sorted with the winner first, and cut to the limit. */
const ranked = (siblings: readonly Sibling[]): Sibling[] =>
  siblings.toSorted((a, b) => compareSiblings(b, a)).slice(0, gossipLimits.siblings);

/** A dot has one value unless a node reused it. Then all nodes choose the same one. */
const betterTwin = (a: Sibling, b: Sibling): Sibling => ((a.stamp - b.stamp || compareBytes(a.value, b.value)) >= 0 ? a : b);

/** A tombstone ranks above all bytes. */
function compareBytes(a: Uint8Array | undefined, b: Uint8Array | undefined): number {
  if (a === undefined || b === undefined) return Number(a === undefined) - Number(b === undefined);
  for (const [i, byte] of a.entries()) if (byte !== b[i]) return byte - (b[i] ?? -Infinity);
  return a.length - b.length;
}

/**
 * Limits the counters of former members in an entry's vector, and keeps those of the latest starts. A former member's
 * write counts like any other: its value stays until a write replaces it, and its counter keeps a replaced value from
 * returning with a node that was away. Returns the entry itself if nothing changes.
 */
export function trimFormer(entry: GossipEntry, isMember: (node: NodeId) => boolean): GossipEntry {
  const { vector, siblings } = entry;
  if (vector.length <= gossipLimits.formerWriters) return entry;
  const replaced = vector.filter(({ node }) => !isMember(node) && !siblings.some(({ dot }) => dot.node === node));
  const excess = new Set(replaced.toSorted((a, b) => b.counter - a.counter).slice(gossipLimits.formerWriters));
  return excess.size === 0 ? entry : { vector: vector.filter((dot) => !excess.has(dot)), siblings };
}

export const isTombstone = ({ siblings }: GossipEntry): boolean => siblings.every(({ value }) => value === undefined);

/**
 * The member that removes a key which is no longer needed: the writer of its best value, or of a tombstone beside a
 * former member's value. Undefined if only former members have written it, or if it is removed already.
 */
export function removerOf(siblings: readonly Sibling[], isMember: (node: NodeId) => boolean): Sibling | undefined {
  const ofMembers = siblings.filter(({ dot }) => isMember(dot.node));
  return siblings.some(hasValue) ? (ofMembers.find(hasValue) ?? ofMembers[0]) : undefined;
}

const hasValue = ({ value }: Sibling): boolean => value !== undefined;

interface Resolved {
  readonly winner: Sibling;
  /** The other values, until a later write replaces them. They are shown to people and counted as conflicts. */
  readonly conflicts: readonly Sibling[];
}

/**
 * Selects the value that counts. It depends on the values alone, never on the reader's clock, so all nodes select the
 * same one at all times. A clock that is ahead wins among concurrent writes, until the next write replaces them.
 */
export function resolve(siblings: readonly Sibling[]): Resolved | undefined {
  let winner: Sibling | undefined;
  for (const sibling of siblings) if (winner === undefined || compareSiblings(sibling, winner) > 0) winner = sibling;
  return winner === undefined ? undefined : { winner, conflicts: siblings.filter((sibling) => sibling !== winner) };
}
