import { createCipheriv, createDecipheriv } from 'node:crypto';
import type { NodeId } from '../core/ids.ts';
import { nodeHashes } from './node.ts';
import { commitOf, type HandedShare, type Holder, type SealedKey, type SealedValue, type SplitShare } from './sealed-records.ts';
import { seal, type SealKey, unseal } from './sealing.ts';
import { createKey, isShareOf, joinCommits, joinShares, placeOf, splitKey } from './shared-key.ts';
import { labelledText } from './signed-text.ts';

/** The voters of an epoch. */
export interface EpochVoters {
  readonly epoch: number;
  readonly members: readonly string[];
}

/** The place that a sealed value is for. It opens in no other one. */
export interface SealedPlace {
  readonly cluster: string;
  readonly name: string;
  /** Version of the secret that it replaces; 0 if there is none. */
  readonly after: number;
  /**
   * The known epochs, oldest first; none before state version 5. Shares are sealed for the last one, and don't open
   * without it. Otherwise a node that is behind could be made to pass a present share on to former members.
   */
  readonly epochs?: readonly EpochVoters[];
}

/** The longest value in bytes of UTF-8: with its length and its padding it has 64 KiB. */
export const maxValueBytes = 64 * 1024 - 4;
const minPaddedBytes = 256;
const keyBytes = 32;
const tagBytes = 16;
/** Each key encrypts one value, so the nonce may be constant. */
const nonce = new Uint8Array(12);

export const textOfBytes = (bytes: Uint8Array): string => Buffer.from(bytes).toString('base64url');
export const bytesOfText = (text: string): Uint8Array => new Uint8Array(Buffer.from(text, 'base64url'));

const encryptionKey = (key: Uint8Array): Uint8Array =>
  nodeHashes.hkdf(key, new Uint8Array(0), labelledText('quorate/secret/encrypt/v1'), keyBytes);

const valueContext = ({ cluster, name, after }: SealedPlace): Uint8Array => labelledText('quorate/secret/value/v1', cluster, name, after);
const shareContext = ({ cluster, name, after }: SealedPlace, commit: string, node: NodeId): Uint8Array =>
  labelledText('quorate/secret/share/v1', cluster, name, after, commit, node);
const partContext = ({ cluster, name, after }: SealedPlace, commit: string, from: NodeId, to: NodeId): Uint8Array =>
  labelledText('quorate/secret/part/v1', cluster, name, after, commit, from, to);
const handedContext = ({ cluster, name }: SealedPlace, commit: string, node: NodeId): Uint8Array =>
  labelledText('quorate/secret/handed/v1', cluster, name, commit, node);

const inEpoch = (context: Uint8Array, { epoch, members }: EpochVoters): Uint8Array =>
  labelledText('quorate/secret/epoch/v1', textOfBytes(context), epoch, members.toSorted());

/** Size of a sealed share. If it has an epoch, that number's lowest byte follows, so that few must be tried. */
const sealedBytes = 2 * keyBytes + tagBytes;

async function sealAt({ epochs }: SealedPlace, to: Uint8Array, share: Uint8Array, context: Uint8Array): Promise<Uint8Array | undefined> {
  const last = epochs?.at(-1);
  if (last === undefined) return seal(to, share, context);
  const sealed = await seal(to, share, inEpoch(context, last));
  return sealed && Uint8Array.of(...sealed, last.epoch % 256);
}

async function unsealAt({ epochs = [] }: SealedPlace, key: SealKey, text: string, context: Uint8Array): Promise<Uint8Array | undefined> {
  const sealed = bytesOfText(text);
  if (sealed.length <= sealedBytes) return unseal(key, sealed, context);
  for (const known of epochs.filter(({ epoch }) => epoch % 256 === sealed.at(-1))) {
    const share = await unseal(key, sealed.slice(0, -1), inEpoch(context, known));
    if (share !== undefined) return share;
  }
  return undefined;
}

/** Encrypts a value under a new key, and splits the key among the holders. */
export async function sealValue(value: string, place: SealedPlace, holders: readonly Holder[], threshold: number): Promise<SealedValue> {
  const key = createKey();
  const cipher = createCipheriv('aes-256-gcm', encryptionKey(key), nonce).setAAD(valueContext(place));
  const ciphertext = textOfBytes(Buffer.concat([cipher.update(padded(value)), cipher.final(), cipher.getAuthTag()]));
  return { ciphertext, ...(await splitAmong(key, place, holders, threshold, (commit, node) => shareContext(place, commit, node))) };
}

async function splitAmong(
  key: Uint8Array,
  place: SealedPlace,
  holders: readonly Holder[],
  threshold: number,
  contextOf: (commit: string, node: NodeId) => Uint8Array,
): Promise<SealedKey> {
  const split = splitKey(key, threshold);
  const commits = split.commits.map(textOfBytes);
  const shares = holders.map(async ({ node, generation, key: to }) => {
    const sealed = await sealAt(place, bytesOfText(to), split.shareOf(node), contextOf(commitOf({ commits }), node));
    return { node, generation, sealed: sealed === undefined ? '' : textOfBytes(sealed) };
  });
  return { commits, shares: await Promise.all(shares) };
}

/** The length hides in the padding: the size is a power of two. */
function padded(value: string): Uint8Array {
  const bytes = Buffer.from(value);
  const size = Math.max(minPaddedBytes, 2 ** Math.ceil(Math.log2(bytes.length + 4)));
  const all = Buffer.alloc(size);
  all.writeUInt32LE(bytes.length);
  all.set(bytes, 4);
  return all;
}

/** Opens a node's share. Returns `undefined` if it has none, or one that doesn't fit. */
export async function openShare(value: SealedValue, place: SealedPlace, node: NodeId, key: SealKey): Promise<Uint8Array | undefined> {
  const own = value.shares.find((share) => share.node === node);
  const share = own && (await unsealAt(place, key, own.sealed, shareContext(place, commitOf(value), node)));
  return share && isShareOf(value.commits.map(bytesOfText), node, share) ? share : undefined;
}

/**
 * Seals a node's share again, to the recipient that the members approved. Returns `undefined` if the node has no share,
 * or can't open it.
 */
export async function handShare(
  value: SealedValue,
  place: SealedPlace,
  node: NodeId,
  key: SealKey,
  to: string,
): Promise<string | undefined> {
  const share = await openShare(value, place, node, key);
  const handed = share && (await seal(bytesOfText(to), share, handedContext(place, commitOf(value), node)));
  return handed && textOfBytes(handed);
}

/**
 * Splits a node's share among the present members. Enough of such splits give each member a share of the same key, on a
 * new polynomial, so that earlier shares are of no use beside the new ones.
 */
export async function splitShare(
  value: SealedValue,
  place: SealedPlace,
  node: NodeId,
  key: SealKey,
  holders: readonly Holder[],
  threshold: number,
): Promise<SplitShare | undefined> {
  const share = await openShare(value, place, node, key);
  const contextOf = (_: string, to: NodeId): Uint8Array => partContext(place, commitOf(value), node, to);
  return share && { node, ...(await splitAmong(share, place, holders, threshold, contextOf)) };
}

/**
 * Makes a node's new share from its parts of the others' shares, and seals it to the node itself. Returns `undefined`
 * if a part is wrong, or the parts are of another key.
 */
export async function takeShare(
  value: SealedValue,
  place: SealedPlace,
  node: NodeId,
  key: SealKey,
  splits: readonly SplitShare[],
): Promise<{ readonly commits: readonly string[]; readonly sealed: string } | undefined> {
  const commit = commitOf(value);
  const parts = new Map<NodeId, Uint8Array>();
  for (const split of splits) {
    const own = split.shares.find((share) => share.node === node);
    const part = own && (await unsealAt(place, key, own.sealed, partContext(place, commit, split.node, node)));
    const isFit = part !== undefined && split.commits.length === splits[0]?.commits.length;
    if (!isFit || !isShareOf(split.commits.map(bytesOfText), node, part)) return undefined;
    parts.set(split.node, part);
  }
  const commits: string[] = [];
  for (const i of splits[0]?.commits.keys() ?? []) {
    // With many members, all at once would hold up heartbeats.
    await new Promise((resolve) => setImmediate(resolve));
    commits.push(textOfBytes(joinCommits(new Map(splits.map((split) => [split.node, bytesOfText(split.commits[i] ?? '')])))));
  }
  const sealed = commits[0] === commit && (await sealAt(place, key.publicKey, joinShares(parts), shareContext(place, commit, node)));
  return sealed ? { commits, sealed: textOfBytes(sealed) } : undefined;
}

/**
 * Decrypts the value with the shares that nodes handed to the owner of `key`. Ignores wrong shares. Returns `undefined`
 * while too few are right.
 *
 * @throws RangeError if the right shares don't open it, because it was sealed wrongly.
 */
export async function openValue(
  value: SealedValue,
  place: SealedPlace,
  key: SealKey,
  handed: readonly HandedShare[],
): Promise<string | undefined> {
  const commits = value.commits.map(bytesOfText);
  const right = new Map<NodeId, Uint8Array>();
  for (const { node, sealed } of handed) {
    if (right.size === commits.length) break;
    // Two liars can find ids with one place, and then have the same share.
    if (right.keys().some((other) => placeOf(other) === placeOf(node))) continue;
    const share = await unseal(key, bytesOfText(sealed), handedContext(place, commitOf(value), node));
    if (share && isShareOf(commits, node, share)) right.set(node, share);
  }
  return right.size < commits.length ? undefined : decrypted(bytesOfText(value.ciphertext), encryptionKey(joinShares(right)), place);
}

function decrypted(bytes: Uint8Array, key: Uint8Array, place: SealedPlace): string {
  try {
    const decipher = createDecipheriv('aes-256-gcm', key, nonce, { authTagLength: tagBytes }).setAAD(valueContext(place));
    decipher.setAuthTag(bytes.slice(-tagBytes));
    const all = Buffer.concat([decipher.update(bytes.slice(0, -tagBytes)), decipher.final()]);
    return all.toString('utf8', 4, 4 + all.readUInt32LE());
  } catch (error) {
    throw new RangeError('the value was changed after it was sealed', { cause: error });
  }
}
