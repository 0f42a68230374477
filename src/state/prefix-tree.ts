import type { AgentId } from '../core/ids.ts';

/** The fields that decide whether a reservation is in the way of another one. */
interface Lease {
  readonly fence: number;
  readonly agent: AgentId;
  readonly isShared: boolean;
}

export interface PrefixEntry<T extends Lease> {
  readonly reservation: T;
  readonly prefix: string;
}

/**
 * Reservations in an AVL tree, by prefix and fence. Each branch knows its oldest ones, so the oldest conflict among
 * thousands takes a few dozen steps. A change returns a new tree.
 */
export type PrefixTree<T extends Lease> = Branch<T> | undefined;

interface Branch<T extends Lease> {
  readonly left: PrefixTree<T>;
  readonly entry: PrefixEntry<T>;
  readonly right: PrefixTree<T>;
  readonly height: number;
  /** See `oldestIn`. Undefined until it is needed. */
  oldest: readonly T[] | undefined;
}

const heightOf = (tree: PrefixTree<Lease>): number => tree?.height ?? 0;

function branch<T extends Lease>(left: PrefixTree<T>, entry: PrefixEntry<T>, right: PrefixTree<T>): Branch<T> {
  return { left, entry, right, height: 1 + Math.max(heightOf(left), heightOf(right)), oldest: undefined };
}

/** Joins trees whose heights differ by at most two. */
function balanced<T extends Lease>(left: PrefixTree<T>, entry: PrefixEntry<T>, right: PrefixTree<T>): Branch<T> {
  if (left !== undefined && left.height > heightOf(right) + 1) {
    const inner = left.right;
    if (inner === undefined || inner.height <= heightOf(left.left)) return branch(left.left, left.entry, branch(inner, entry, right));
    return branch(branch(left.left, left.entry, inner.left), inner.entry, branch(inner.right, entry, right));
  }
  if (right !== undefined && right.height > heightOf(left) + 1) {
    const inner = right.left;
    if (inner === undefined || inner.height <= heightOf(right.right)) return branch(branch(left, entry, inner), right.entry, right.right);
    return branch(branch(left, entry, inner.left), inner.entry, branch(inner.right, right.entry, right.right));
  }
  return branch(left, entry, right);
}

const isBefore = (a: PrefixEntry<Lease>, b: PrefixEntry<Lease>): boolean =>
  a.prefix === b.prefix ? a.reservation.fence < b.reservation.fence : a.prefix < b.prefix;

export function withEntry<T extends Lease>(tree: PrefixTree<T>, added: PrefixEntry<T>): PrefixTree<T> {
  if (tree === undefined) return branch(undefined, added, undefined);
  const { left, entry, right } = tree;
  return isBefore(added, entry) ? balanced(withEntry(left, added), entry, right) : balanced(left, entry, withEntry(right, added));
}

export function withoutEntry<T extends Lease>(tree: PrefixTree<T>, gone: PrefixEntry<T>): PrefixTree<T> {
  if (tree === undefined) return undefined;
  const { left, entry, right } = tree;
  if (entry !== gone)
    return isBefore(gone, entry) ? balanced(withoutEntry(left, gone), entry, right) : balanced(left, entry, withoutEntry(right, gone));
  if (right === undefined) return left;
  let next = right;
  while (next.left !== undefined) next = next.left;
  return balanced(left, next.entry, withoutEntry(right, next.entry));
}

/**
 * At most four reservations, among which is the oldest conflict of any wish: of the shared ones and of the others, the
 * oldest, and the oldest of another agent.
 */
export function oldestIn<T extends Lease>(tree: PrefixTree<T>): readonly T[] {
  if (tree === undefined) return [];
  if (tree.oldest !== undefined) return tree.oldest;
  const oldest: T[] = [];
  for (const each of [...oldestIn(tree.left), tree.entry.reservation, ...oldestIn(tree.right)].toSorted((a, b) => a.fence - b.fence)) {
    const [first, second] = oldest.filter(({ isShared }) => isShared === each.isShared);
    if (second === undefined && first?.agent !== each.agent) oldest.push(each);
  }
  return (tree.oldest = oldest);
}

/** Like `oldestIn`, for the entries whose prefix begins with `wanted`. `meet` gets a few for each level of the tree. */
export function meetBelow<T extends Lease>(whole: PrefixTree<T>, wanted: string, meet: (reservation: T) => void): void {
  // The flags say whether the entries next to the branch match. All between two that match do so too.
  const visit = (tree: PrefixTree<T>, isAfterMatch: boolean, isBeforeMatch: boolean): void => {
    if (tree === undefined) return;
    const { prefix, reservation } = tree.entry;
    if (isAfterMatch && isBeforeMatch) for (const each of oldestIn(tree)) meet(each);
    else if (prefix < wanted) visit(tree.right, false, isBeforeMatch);
    else if (prefix.startsWith(wanted)) {
      meet(reservation);
      visit(tree.left, isAfterMatch, true);
      visit(tree.right, true, isBeforeMatch);
    } else visit(tree.left, isAfterMatch, false);
  };
  visit(whole, false, false);
}
