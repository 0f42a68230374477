import type { MemberIndex } from '../epoch.ts';
import type { ProposalId } from '../proposal.ts';

/** The choice of a ballot that supports no option. */
export const abstain = 254;

/** One member's opinion. A member casts one ballot per proposal, and it is final. */
export interface Ballot {
  readonly proposal: ProposalId;
  readonly voter: MemberIndex;
  /** One byte per item: the index of an option, or `abstain`. */
  readonly choices: Uint8Array;
}

/**
 * One member's statement that its deadline has passed and which items were still open. A later expiry for the same
 * proposal includes all items of the earlier ones.
 */
export interface Expiry {
  readonly proposal: ProposalId;
  readonly voter: MemberIndex;
  /** A bitmap of the items that were open at the deadline: the lowest bit of the first byte first, spare bits 0. */
  readonly items: Uint8Array;
}

/**
 * An Ed25519 signature over the root of a Merkle tree, and the path from a leaf to the root. An empty `path` means a
 * tree of one leaf.
 */
export interface BatchSignature {
  readonly signature: Uint8Array;
  /** The leaf's index: `0 <= index < 2^path.length`. */
  readonly index: number;
  /** The siblings' digests, 32 bytes each, from the leaf up; at most `maxPath`. */
  readonly path: readonly Uint8Array[];
}

/** A batch has at most 2^6 = 64 leaves. */
export const maxPath = 6;

export interface SignedBallot {
  readonly ballot: Ballot;
  readonly signature: BatchSignature;
}

export interface SignedExpiry {
  readonly expiry: Expiry;
  readonly signature: BatchSignature;
}

/** The facts about a proposal and its voters that the engine needs. */
export interface ProposalFacts {
  readonly proposal: ProposalId;
  /** The number of members in the epoch. */
  readonly n: number;
  /** The number of items to decide, from 1. */
  readonly items: number;
  /** The number of options of each item, from 2. */
  readonly options: number;
  /** The number of ballots that an option needs, from the quorum to `n`. */
  readonly minSupport: number;
}

/** Returns true if every field is in range. Does not check the signature. */
export const isBallotFor = ({ proposal, n, items, options }: ProposalFacts, { proposal: id, voter, choices }: Ballot): boolean =>
  id === proposal && voter < n && choices.length === items && choices.every((choice) => choice < options || choice === abstain);

/** Returns true if every field is in range. Does not check the signature. */
export const isExpiryFor = ({ proposal, n, items }: ProposalFacts, expiry: Expiry): boolean =>
  expiry.proposal === proposal && expiry.voter < n && isBitmap(expiry.items, items);

/** True for a bitmap of `length` bits with spare bits 0. */
export const isBitmap = (bitmap: Uint8Array, length: number): boolean =>
  bitmap.length === Math.ceil(length / 8) && (length % 8 === 0 || (bitmap[bitmap.length - 1] ?? 0) < 1 << (length % 8));

export const hasBit = (bitmap: Uint8Array, place: number): boolean => (((bitmap[place >> 3] ?? 0) >> (place & 7)) & 1) === 1;

/** True if every bit of `part` is set in `whole`. Both have the same length. */
export const isWithin = (part: Uint8Array, whole: Uint8Array): boolean => part.every((byte, at) => (byte & ~(whole[at] ?? 0)) === 0);

/** Returns a copy with this bit set. */
export function withBit(bitmap: Uint8Array, place: number): Uint8Array {
  const copy = bitmap.slice();
  copy[place >> 3] = (copy[place >> 3] ?? 0) | (1 << (place & 7));
  return copy;
}

/** A bitmap of the indices for which `isSet` returns true. */
export function bitmapOf(length: number, isSet: (place: number) => boolean): Uint8Array {
  const bitmap = new Uint8Array(Math.ceil(length / 8));
  for (let place = 0; place < length; place++) {
    if (isSet(place)) bitmap[place >> 3] = (bitmap[place >> 3] ?? 0) | (1 << (place & 7));
  }
  return bitmap;
}
