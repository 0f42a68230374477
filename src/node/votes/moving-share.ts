import type { Sign } from '../../byzantine/crypto.ts';
import type { NodeId } from '../../core/ids.ts';
import { nodeHashes } from '../../crypto/node.ts';
import type { Holder } from '../../crypto/sealed-records.ts';
import { type SealedPlace, splitShare, takeShare, textOfBytes } from '../../crypto/sealed-value.ts';
import type { SealKey } from '../../crypto/sealing.ts';
import { labelledText } from '../../crypto/signed-text.ts';
import { maxTakes } from '../../state/bounds.ts';
import type { Command } from '../../state/commands.ts';
import { haveSameHolders, type SealedSecret, splitText, takenText } from '../../state/secrets.ts';

/** The node whose share moves. */
export interface ShareOwner extends Pick<SealedPlace, 'cluster' | 'epochs'> {
  readonly node: NodeId;
  readonly key: SealKey;
  readonly sign: Sign;
}

/** The present members that have a seal key, and how many of their new shares give the secret's key. */
export interface Recipients {
  readonly holders: readonly Holder[];
  /** F + 1 by all voters. Those without a key may be honest, so F by the holders alone could be too low. */
  readonly threshold: number;
}

/**
 * This node's next step to bring a secret's shares to the present members. Nodes with a share split it for them. From
 * F + 1 such splits each member makes its new share. A dishonest node may give wrong parts to some members, and then
 * these can't use its split. So they try others, in an order that is the same for all.
 */
export async function nextMove(
  secret: SealedSecret,
  { holders, threshold }: Recipients,
  { node, cluster, epochs = [], key, sign }: ShareOwner,
  mayTryOthers: boolean,
): Promise<Command | undefined> {
  const { name, after, value, splits } = secret;
  const place: SealedPlace = { cluster, name, after, epochs };
  const take = async (from: typeof splits): Promise<Command | undefined> => {
    const taken = await takeShare(value, place, node, key, from);
    const share = taken && { node, from: from.map((split) => split.node), ...taken };
    return share && { op: 'TakeShare', name, ...share, signature: textOfBytes(sign(takenText(from, share))) };
  };
  const present = splits.filter(({ shares }) => haveSameHolders(shares, holders));
  if (haveSameHolders(value.shares, holders)) return isWithout(secret, node) ? take(present) : undefined;
  const fitting = present.filter(({ commits }) => commits.length === threshold);
  if (!isWithout(secret, node) && !fitting.some((split) => split.node === node)) {
    const split = await splitShare(value, place, node, key, holders, threshold);
    if (split !== undefined) return { op: 'SplitShare', name, ...split, signature: textOfBytes(sign(splitText(value, split))) };
  }
  const needed = value.commits.length;
  if (fitting.length < needed) return undefined;
  const own = secret.taken.filter((one) => one.node === node);
  if (own.length > 0 && !mayTryOthers) return undefined;
  for (let round = 0; round < maxTakes; round++) {
    const chosen = chosenIn(round, fitting, needed);
    if (own.some(({ from }) => chosen.every((split) => from.includes(split.node)))) continue;
    const command = await take(fitting.filter((split) => chosen.includes(split)));
    if (command !== undefined) return command;
  }
  return undefined;
}

const isWithout = ({ value }: SealedSecret, node: NodeId): boolean => !value.shares.some((one) => one.node === node && one.sealed !== '');

/**
 * The splits to use in a round. The first of the log at first, because members may not have seen the last ones. Among
 * up to nine nodes, some neighbours in a ring are all honest, whatever ids the liars have chosen. Among more, liars
 * could stand at even distances, so the order is drawn.
 */
export function chosenIn<T extends { readonly node: NodeId }>(round: number, splits: readonly T[], needed: number): readonly T[] {
  if (round === 0) return splits.slice(0, needed);
  const isRing = needed <= 3;
  const rank = ({ node }: T): string => (isRing ? node : textOfBytes(nodeHashes.sha256(labelledText('order', round, node))));
  const sorted = splits.toSorted((a, b) => (rank(a) < rank(b) ? -1 : 1));
  const first = isRing ? round % sorted.length : 0;
  return [...sorted, ...sorted].slice(first, first + needed);
}
