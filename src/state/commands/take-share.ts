import { faultTolerance } from '../../byzantine/quorum.ts';
import type { NodeId } from '../../core/ids.ts';
import { versionWith } from '../../core/state-rules.ts';
import { commitOf, type SplitShare } from '../../crypto/sealed-records.ts';
import { isSignedBy } from '../../crypto/signed-text.ts';
import { keyLength, maxNameLength, maxShareLength, maxShares, maxTakes, signatureLength } from '../bounds.ts';
import { command } from '../command.ts';
import { name, text, texts } from '../field.ts';
import { done, refused } from '../apply-context.ts';
import { haveSameHolders, type SealedSecret, type TakenShare, takenText } from '../secrets.ts';

/**
 * Takes a node's new share of a secret's key, made from shares that other nodes have split. The new shares replace the
 * old ones once N - F members have theirs: at least F + 1 of these are honest, and so can open the secret.
 */
export const takeShare = command({
  op: 'TakeShare',
  number: 39,
  since: 2,
  fields: {
    name: name(),
    node: name<NodeId>(),
    from: texts(maxShares, 1, maxNameLength),
    commits: texts(maxShares, keyLength, keyLength),
    sealed: text(1, maxShareLength),
    signature: text(1, signatureLength),
  },
  growth: 'little',
  subject: 'none',
  cell: 'any',
  // Its signature stays valid, and repeats with `from` in other orders would use up the node's tries.
  sender: 'signer',
  streamScope: 'never',
  steps: 'usual',
  check: 'none',
  apply({ secrets, version }, { op: _op, name: secret, signature, ...share }) {
    const known = secrets.sealed(secret);
    const splits = known?.splits.filter(({ node }) => share.from.includes(node)) ?? [];
    const [first] = splits;
    if (known === undefined || first === undefined || splits.length !== share.from.length)
      return refused('not_found', `the shares of ${secret} are not split so, or no longer`);
    if (!first.shares.some(({ node }) => node === share.node) || !isSignedBy(share.node, takenText(splits, share), signature))
      return refused('invalid_argument', 'the share is not signed by a node that it is for');
    if (areEqual(share.commits, known.value.commits)) {
      // Otherwise any member could end the splits of the others at will, and the shares would never follow.
      if (!known.value.shares.some(({ node, sealed }) => node === share.node && sealed === ''))
        return refused('wrong_state', 'the node has its share of this key');
      secrets.put(withLate(known, share));
      return done;
    }
    // At least one of F + 1 nodes is honest, and has split its share for the members alone.
    const isFit = ({ shares, commits }: SplitShare): boolean =>
      haveSameHolders(shares, first.shares) && commits.length === share.commits.length;
    if (splits.length < known.value.commits.length || !splits.every(isFit))
      return refused('invalid_argument', 'too few nodes have split their shares for these members');
    const others = known.taken.filter((one) => one.node !== share.node || !areEqual(one.from, share.from));
    if (others.filter(({ node }) => node === share.node).length >= maxTakes)
      return refused('overloaded', `the node has taken ${maxTakes} shares already`);
    secrets.put(moved({ ...known, taken: [...others, share] }, share, first, version));
    return done;
  },
});

const areEqual = (one: readonly string[], other: readonly string[]): boolean => one.join() === other.join();

/** Adds the share of a member that was away when the others took theirs. */
function withLate(secret: SealedSecret, { node, sealed }: TakenShare): SealedSecret {
  const shares = secret.value.shares.map((one) => (one.node === node ? { ...one, sealed } : one));
  return { ...secret, value: { ...secret.value, shares }, splits: shares.some((one) => one.sealed === '') ? secret.splits : [] };
}

/** The secret with its new shares, if enough members have theirs. */
function moved(secret: SealedSecret, { from, commits }: TakenShare, { shares: holders }: SplitShare, version: number): SealedSecret {
  // Approvals stay through a move, so the key must too. A dishonest leader's snapshot can list takes of another one.
  if (commitOf({ commits }) !== commitOf(secret.value)) return secret;
  const taken = secret.taken.filter((one) => areEqual(one.from, from) && areEqual(one.commits, commits));
  // Voters without a key are no holders, so F by the holders alone could be too low.
  const liars = version < versionWith.quorumOfShares ? 0 : commits.length - 1;
  if (taken.length < Math.max(holders.length - faultTolerance(holders.length), 2 * liars + 1)) return secret;
  const shares = holders.map((one) => ({ ...one, sealed: taken.find(({ node }) => node === one.node)?.sealed ?? '' }));
  return {
    ...secret,
    value: { ...secret.value, commits, shares },
    // Those of the former shares fit no longer.
    openings: secret.openings.map((opening) => ({ ...opening, shares: [] })),
    splits: taken.length < holders.length ? secret.splits.filter(({ node }) => from.includes(node)) : [],
    taken: [],
  };
}
