import { hash, randomBytes } from 'node:crypto';
import type { NodeId } from '../../core/ids.ts';
import { signingKey, verifySignature } from '../../crypto/node.ts';
import { fieldsOf, sortedEntries } from '../../crypto/roster-text.ts';
import { isSignedBy, labelledText } from '../../crypto/signed-text.ts';
import type { MemberInfo } from '../../state/members.ts';
import type { Identity } from '../../transport/identity.ts';
import type { CellRecord } from './cell-book.ts';
import type { Genesis } from './genesis.ts';

/**
 * A token with which one node may join: `qrt1.PIN.SEED`. PIN has hashes of the genesis, of the other cells and of each
 * voter, so that the node can check the answer. SEED is an Ed25519 private key, with which the node signs its request.
 * It never sends the key, and the log holds only a hash of the public one.
 */
export interface JoinToken {
  readonly pin: string;
  readonly seed: Uint8Array;
  /** True for the voters of the time when the token was made. */
  hadVoter(node: NodeId): boolean;
  /** `markOfCells` at that time. */
  readonly cells: string;
}

/** Proves that a request to join comes from the node itself, and from the owner of a token. */
export interface JoinProof {
  /** Public key of the token. This and the signatures are base64url. */
  readonly tokenKey: string;
  readonly tokenSignature: string;
  readonly signature: string;
}

type Newcomer = MemberInfo & { readonly role: string };

const sha256 = (text: string): Buffer => hash('sha256', text, 'buffer');

/** The name under which the log knows a token. */
export const tokenHash = (tokenKey: string): string => sha256(tokenKey).toString('hex');

/** Identifies a genesis, whatever the order of its fields. */
export function pinOf(genesis: unknown): string {
  const inOrder = (_: string, value: unknown): unknown =>
    typeof value !== 'object' || value === null || Array.isArray(value) ? value : sortedEntries(value);
  return sha256(JSON.stringify(genesis, inOrder)).toString('base64url');
}

/** 132 bits of a hash. */
const markLength = 22;
const markOf = (value: unknown): string => pinOf(value).slice(0, markLength);

/** Identifies the voters of the other cells. The node's own cell is left out, because each join changes it. */
export const markOfCells = ({ cell }: Genesis, cells: readonly CellRecord[] = []): string =>
  markOf(
    cells.map(
      ({ clusterId, voters }, number) =>
        number !== cell?.number && [clusterId, voters.map(({ nodeId, http }) => `${nodeId} ${http}`).toSorted()],
    ),
  );

export function createJoinToken(
  genesis: Genesis,
  voters: readonly NodeId[],
  cells?: readonly CellRecord[],
  seed: Uint8Array = randomBytes(32),
): { readonly token: string; readonly hash: string } {
  const pins = [pinOf(genesis), markOfCells(genesis, cells), ...voters.map(markOf)];
  return { token: `qrt1.${pins.join('')}.${Buffer.from(seed).toString('base64url')}`, hash: tokenHash(keyText(seed)) };
}

/** Undefined if the text is not a token. */
export function readJoinToken(text: string): JoinToken | undefined {
  const [, pin, cells = '', ofVoters = '', seed] = /^qrt1\.([\w-]{43})([\w-]{22})((?:[\w-]{22})+)\.([\w-]{43})$/.exec(text) ?? [];
  if (pin === undefined || seed === undefined) return undefined;
  return {
    pin,
    seed: bytesOf(seed),
    hadVoter: (node) => ofVoters.indexOf(markOf(node)) % markLength === 0,
    cells,
  };
}

/** The request of a new node to join. */
export function joinRequest(
  { pin, seed, cells }: JoinToken,
  { nodeId, privateKey }: Pick<Identity, 'nodeId'> & { readonly privateKey: { readonly raw: Uint8Array } },
  where: Omit<Newcomer, 'nodeId'>,
): Newcomer & JoinProof & Pick<JoinToken, 'cells'> {
  const tokenKey = keyText(seed);
  const newcomer = { nodeId, ...where };
  const message = messageOf(pin, tokenKey, newcomer);
  const signed = (by: Uint8Array): string => Buffer.from(signingKey(by).sign(message)).toString('base64url');
  return { ...newcomer, cells, tokenKey, tokenSignature: signed(seed), signature: signed(privateKey.raw.slice(0, 32)) };
}

/** True if the token and the node have signed this request for the cluster of this genesis. */
export function isProvedJoin(genesis: Genesis, newcomer: Newcomer, { tokenKey, tokenSignature, signature }: JoinProof): boolean {
  const message = messageOf(pinOf(genesis), tokenKey, newcomer);
  return isSignedBy(newcomer.nodeId, message, signature) && verifySignature(bytesOf(tokenKey), message, bytesOf(tokenSignature));
}

const messageOf = (pin: string, tokenKey: string, newcomer: Newcomer): Uint8Array =>
  labelledText('quorate/join/v1', pin, tokenKey, newcomer.role, fieldsOf(newcomer));

const keyText = (seed: Uint8Array): string => Buffer.from(signingKey(seed).publicKey).toString('base64url');

const bytesOf = (base64: string): Uint8Array => new Uint8Array(Buffer.from(base64, 'base64url'));
