import type { NodeId } from '../core/ids.ts';
import { byText } from '../core/text.ts';

/**
 * Identifies one write of one node. The counter is `boot * 2^32 + number`, so a node that remembers only its count of
 * starts never reuses a dot.
 */
export interface Dot {
  readonly node: NodeId;
  readonly counter: number;
}

/**
 * A version vector, which is the vector clock of one key (Parker et al. 1983): for each node, the highest dot that the
 * key's values include or have replaced. Sorted by node, without duplicates.
 */
export type VersionVector = readonly Dot[];

/**
 * The number of writes in one boot: ten days at 5,000 per second. After that, writes fail instead of overflowing into
 * the next boot.
 */
const writesPerBoot = 2 ** 32;
/** The highest count of starts. It keeps counters within JavaScript's safe integers. */
export const maxBoot = 2 ** 21 - 1;
export const maxCounter = (maxBoot + 1) * writesPerBoot - 1;

export const bootOf = (counter: number): number => Math.floor(counter / writesPerBoot);
/** The number of a write within its boot, from 1. */
export const numberOf = (counter: number): number => counter % writesPerBoot;
/** @param number below 2^32; 0 means no write yet. */
export const counterOf = (boot: number, number: number): number => boot * writesPerBoot + number;

export const isSameDot = (a: Dot, b: Dot): boolean => a.counter === b.counter && a.node === b.node;

/** Sorts dots of different nodes into a vector. */
export const vectorOf = (dots: readonly Dot[]): VersionVector => dots.toSorted((a, b) => byText(a.node, b.node));

/** The counter of a node in a vector; 0 if it is not included. */
export function heldOf(vector: VersionVector, node: NodeId): number {
  for (const dot of vector) if (dot.node === node) return dot.counter;
  return 0;
}

export const covers = (vector: VersionVector, dot: Dot): boolean => heldOf(vector, dot.node) >= dot.counter;

/** The pointwise maximum. Returns `a` itself if `b` adds nothing. */
export function joinVectors(a: VersionVector, b: VersionVector): VersionVector {
  if (b.every((dot) => covers(a, dot))) return a;
  const joined = a.map((dot) => b.find((other) => other.node === dot.node && other.counter > dot.counter) ?? dot);
  for (const dot of b) if (heldOf(a, dot.node) === 0) joined.push(dot);
  return vectorOf(joined);
}
