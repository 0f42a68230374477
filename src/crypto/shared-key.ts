import { randomBytes } from 'node:crypto';
import { ristretto255, ristretto255_hasher as hasher } from '@noble/curves/ed25519.js';
import type { NodeId } from '../core/ids.ts';
import { nodeHashes } from './node.ts';

/**
 * A key in shares: Shamir's scheme over the scalars of ristretto255, with Feldman's commitments. A share is the value
 * of a random polynomial at the node's place, and the key is its value at 0. As many shares as the polynomial has
 * coefficients give the key; fewer say nothing about it. A commitment hides a coefficient and shows which shares fit.
 */
export interface SharedKey {
  /** One for each coefficient. The first identifies the key. */
  readonly commits: readonly Uint8Array[];
  shareOf(node: NodeId): Uint8Array;
}

const { Point } = ristretto255;
const { Fn: scalars } = Point;

const randomScalar = (): bigint => hasher.hashToScalar(new Uint8Array(randomBytes(64)));

/**
 * 64 bits of a hash, so that a dishonest node can't search for an id with another's place. Two can share one. Never 0:
 * that share is the key, and one such id would serve in all clusters.
 */
export const placeOf = (node: NodeId): bigint =>
  Buffer.from(nodeHashes.sha256(new TextEncoder().encode(node))).readBigUInt64LE() || 2n ** 64n;

export const createKey = (): Uint8Array => scalars.toBytes(randomScalar());

/** Splits a key, or a share of one. */
export function splitKey(key: Uint8Array, threshold: number): SharedKey {
  const coefficients = [scalars.fromBytes(key), ...Array.from({ length: threshold - 1 }, randomScalar)];
  return {
    commits: coefficients.map((coefficient) => Point.BASE.multiply(coefficient).toBytes()),
    shareOf(node) {
      const place = placeOf(node);
      return scalars.toBytes(coefficients.reduceRight((sum, coefficient) => scalars.add(scalars.mul(sum, place), coefficient)));
    },
  };
}

/** True if this is the node's share of the key with these commitments. Both may come from dishonest nodes. */
export function isShareOf(commits: readonly Uint8Array[], node: NodeId, share: Uint8Array): boolean {
  try {
    const place = placeOf(node);
    const expected = commits.map((commit) => Point.fromBytes(commit)).reduceRight((sum, commit) => sum.multiplyUnsafe(place).add(commit));
    return Point.BASE.multiply(scalars.fromBytes(share)).equals(expected);
  } catch {
    return false;
  }
}

/**
 * Returns the key from enough of its shares. If the nodes have split their shares again, it returns a node's share of
 * the same key from its parts of theirs.
 */
export const joinShares = (shares: ReadonlyMap<NodeId, Uint8Array>): Uint8Array =>
  scalars.toBytes(weighted(shares).reduce((sum, [weight, share]) => scalars.add(sum, scalars.mul(weight, scalars.fromBytes(share))), 0n));

/** Does the same with commitments to one coefficient, which gives that of the joined key. */
export const joinCommits = (commits: ReadonlyMap<NodeId, Uint8Array>): Uint8Array =>
  weighted(commits)
    .reduce((sum, [weight, commit]) => sum.add(Point.fromBytes(commit).multiplyUnsafe(weight)), Point.ZERO)
    .toBytes();

/** Lagrange's weights for the value at 0. */
function weighted(values: ReadonlyMap<NodeId, Uint8Array>): (readonly [weight: bigint, value: Uint8Array])[] {
  const places = [...values.keys()].map(placeOf);
  return [...values.values()].map((value, i) => {
    const own = places[i] ?? 0n;
    const others = places.filter((place) => place !== own);
    return [others.reduce((weight, place) => scalars.mul(weight, scalars.div(place, scalars.sub(place, own))), 1n), value];
  });
}
