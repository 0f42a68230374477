import { faultTolerance } from '../../byzantine/quorum.ts';
import { codeOf, failure, QuorateError } from '../../core/errors.ts';
import { isLoopback } from '../../core/hosts.ts';
import { majority } from '../../core/quorum.ts';
import { isTemporaryCode } from '../../core/retry.ts';
import { versionWith } from '../../core/state-rules.ts';
import { systemClock, systemTimers } from '../../core/system-time.ts';
import { commitOf } from '../../crypto/sealed-records.ts';
import { bytesOfText, maxValueBytes, openValue, sealValue, textOfBytes } from '../../crypto/sealed-value.ts';
import { createSealKey } from '../../crypto/sealing.ts';
import { isOwnKey, type SealedSecret, type SealKeyRecord } from '../../state/secrets.ts';
import { epochsOf, type FileText, foundingOf } from '../../verify/chain.ts';
import { inPath } from '../arguments.ts';
import type { Method, RequestOptions } from '../link/http-options.ts';
import { pause } from '../timers.ts';

/** Sends a request to the cluster and returns the answer's JSON. */
interface Connection {
  request(method: Method, path: string, init?: RequestOptions): Promise<unknown>;
}

/**
 * A request to read a secret: what the members vote on, and the recipient's private key. Its owner can read the
 * secret once the members have approved.
 */
export interface SecretRequest {
  readonly name: string;
  /** Id of the vote. */
  readonly vote: string;
  readonly payload: string;
  /** Both keys are 32 bytes in base64url. */
  readonly publicKey: string;
  readonly privateKey: string;
}

/** How a client knows the members, to whom it deals the shares. */
export interface MemberSource {
  /**
   * The cluster's `genesis.json`, from a source you trust. Without it, the node that answers says who the members are,
   * and a dishonest one can name its accomplices.
   */
  readonly genesis?: FileText | undefined;
  /**
   * Members to ask for the newest epoch. Name all voters: a dishonest one can show an earlier epoch, with members that
   * have left, and a change without a certificate counts only if most of them show it.
   */
  readonly nodes?: readonly Connection[];
  /** Accepts a cluster whose voters change without a vote, in which join tokens are enough to read all secrets. */
  readonly allowUnguarded?: boolean | undefined;
}

interface List<T> {
  readonly items: readonly T[];
}

interface SealKeys extends List<SealKeyRecord> {
  readonly stateVersion?: number;
}

/** Fewer can't hold the vote that opens a secret. */
const minMembers = 4;
/** How long the members' shares can be fetched after the approval. */
const forMs = 60_000;
const tries = 50;
const pauseMs = 200;
/** Nodes that don't answer in this time are not asked for the epoch. */
const epochTimeoutMs = 3000;
/** Longest wait for a vote in one request. */
const voteWaitMs = 30_000;

const pathOf = (name: string): string => `/v1/secrets/${inPath(name)}`;
const refused = (...why: Parameters<typeof failure>): QuorateError => new QuorateError(failure(...why));

/**
 * Sends a request. The cast is safe: the node builds the answer in the form that the HTTP interface defines. A
 * dishonest node gains nothing by another form, because everything that counts is signed or encrypted.
 */
const ask = async <T>(connection: Connection, method: Method, path: string, init?: RequestOptions): Promise<T> =>
  (await connection.request(method, path, init)) as T;

/**
 * Without a genesis, the node says who the members are, and a lying one could name only itself.
 *
 * @throws QuorateError unless the nodes run on this machine.
 */
export function checkOwnNodes(endpoints: readonly string[]): void {
  const other = endpoints.find((url) => !isLoopback(new URL(url).hostname));
  if (other === undefined) return;
  throw refused(
    'invalid_argument',
    `storing a secret at ${other} needs the cluster's genesis.json, from a source that you trust; pass --genesis, or the option genesis`,
  );
}

/**
 * Encrypts a value and stores it. No node can read it: F + 1 voters together hold its key, and hand it only to a
 * recipient that a vote has approved.
 *
 * @returns The version, and the number of members that hold a share.
 */
export async function putSecret(
  connection: Connection,
  name: string,
  value: string,
  source: MemberSource = {},
): Promise<{ readonly version: number; readonly holders: number }> {
  if (Buffer.byteLength(value) > maxValueBytes)
    throw refused('too_large', `the value has ${Buffer.byteLength(value)} bytes; the limit is ${maxValueBytes}`);
  const { cluster, epoch, members, guarded } = await membersOf(connection, source);
  if (members.length < minMembers)
    throw refused(
      'byzantine_unavailable',
      `secrets are opened by a vote of at least ${minMembers} members; this cluster has ${members.length}`,
    );
  if (!guarded && source.allowUnguarded !== true)
    throw refused(
      'wrong_state',
      'the voters of this cluster change without a vote, so join tokens are enough to read its secrets; found it with --guard-membership, or accept that with --allow-unguarded',
    );
  const { items: keys, stateVersion = 0 } = await ask<SealKeys>(connection, 'GET', '/v1/seal-keys');
  // Earlier nodes can't open shares that name their epoch, and a liar must not get any that don't.
  if (stateVersion < versionWith.sharesByEpoch)
    throw refused('upgrade_unfinished', 'storing a secret needs state version 5: upgrade every node, then run quorate upgrade finish');
  // One key each: with two keys, a dishonest member would get two shares.
  const holders = members.flatMap((member) => keys.find((key) => key.node === member && isOwnKey(key)) ?? []);
  const liars = faultTolerance(members.length);
  const check = (count: number): void => {
    if (count < members.length - liars)
      throw refused(
        'unavailable',
        `only ${count} of ${members.length} members have announced a usable key; start the others, or finish the upgrade`,
      );
  };
  check(holders.length);
  const { items } = await ask<List<{ readonly name: string; readonly version: number }>>(connection, 'GET', '/v1/secrets');
  const after = items.find((one) => one.name === name)?.version ?? 0;
  const sealed = await sealValue(value, { cluster, name, after, epochs: [{ epoch, members }] }, holders, liars + 1);
  const dealt = sealed.shares.filter((share) => share.sealed !== '').length;
  check(dealt);
  const init = { body: { after, ...sealed }, isRepeatable: true };
  const { version } = await ask<{ readonly version: number }>(connection, 'PUT', pathOf(name), init);
  return { version, holders: dealt };
}

interface Epoch {
  readonly cluster: string;
  readonly epoch: number;
  readonly members: readonly string[];
  readonly guarded: boolean;
}

/** The voting members: as the genesis proves, or else as the node says. */
async function membersOf(connection: Connection, { genesis, nodes = [connection] }: MemberSource): Promise<Epoch> {
  if (genesis === undefined) return ask<Epoch>(connection, 'GET', '/v1/epoch');
  const founding = foundingOf(genesis);
  const asked = nodes.map((node) => ask<Epoch>(node, 'GET', '/v1/epoch', { timeoutMs: epochTimeoutMs }));
  // Fails only if all do: then with the reason.
  await Promise.any(asked).catch(() => asked[0]);
  const shown = (await Promise.allSettled(asked)).flatMap((one) => (one.status === 'fulfilled' ? one.value : []));
  const chains = shown.flatMap((epoch) => {
    const chain = epochsOf(founding, { chain: JSON.stringify(epoch), allowUncertified: true });
    if (!chain.ok) return [];
    const epochs = chain.configurations.map(({ members }) => members.map(({ nodeId }) => nodeId));
    return { epochs, uncertified: chain.uncertified };
  });
  const believed = chains.filter((chain) => isBelieved(chain, chains, nodes.length));
  const epochs = believed.toSorted((a, b) => b.epochs.length - a.epochs.length)[0]?.epochs ?? [];
  const newest = epochs.at(-1);
  if (newest === undefined)
    throw refused('bad_certificate', 'no node proves who the members are; check that the genesis is of this cluster');
  return { cluster: founding.configuration.cluster, epoch: epochs.length - 1, members: newest, guarded: founding.guardMembership };
}

interface ShownChain {
  /** The members of each epoch. */
  readonly epochs: readonly (readonly string[])[];
  /** The last epoch that no certificate proves; 0, that of the genesis, if there is none. */
  readonly uncertified: number;
}

/**
 * Any node can make up a change without a certificate, or show a certified one that the members have made void.
 *
 * @throws QuorateError unless most nodes agree about such an epoch.
 */
function isBelieved({ epochs, uncertified }: ShownChain, all: readonly ShownChain[], asked: number): boolean {
  const isDisputed = (members: readonly string[], epoch: number): boolean =>
    all.some((other) => (other.epochs[epoch] ?? members).join() !== members.join());
  const doubted = Math.max(uncertified, epochs.findLastIndex(isDisputed));
  const agreeing = all.filter((other) => other.epochs[doubted]?.join() === epochs[doubted]?.join()).length;
  if (doubted === 0 || agreeing >= majority(asked)) return true;
  if (all.length - agreeing >= majority(asked)) return false;
  throw refused(
    'unavailable',
    `only ${agreeing} of ${asked} nodes show the same members of epoch ${doubted}; name all voters as endpoints`,
  );
}

/** Opens the vote on reading a secret. The members have `openForMs` to cast their ballots. */
export async function askForSecret(connection: Connection, name: string, openForMs = 600_000): Promise<SecretRequest> {
  const { version, value } = await ask<SealedSecret>(connection, 'GET', pathOf(name));
  const key = await createSealKey();
  const publicKey = textOfBytes(key.publicKey);
  const payload = JSON.stringify({ version, commit: commitOf(value), to: publicKey, forMs });
  const body = { subject: `secret:${name}`, kind: 'secret-unlock', payload, timeoutMs: openForMs };
  const { id } = await ask<{ readonly id: string }>(connection, 'POST', '/v1/votes', { body });
  // People copy the id into commands.
  if (!/^[0-9a-f]{64}(\.\d{1,4})?$/.test(id))
    throw refused('unavailable', 'the node did not answer with the id of a vote; use another node');
  return { name, vote: id, payload, publicKey, privateKey: textOfBytes(key.privateKey) };
}

/**
 * Returns the value, once the members have approved the request. Waits up to `waitMs` for that. Works until a minute
 * after the first call that found the approval, or until the shares move in a later epoch.
 */
export async function readSecret(connection: Connection, request: SecretRequest, waitMs = 0): Promise<string> {
  const { name, vote, payload, publicKey, privateKey } = request;
  const { state, outcome, certificate } = await decisionWithin(connection, vote, waitMs);
  if (state === 'open') throw refused('locked', `the members have not decided yet whether ${name} may be read: vote ${vote}`);
  if (outcome !== 'approve') throw refused('locked', `the members did not approve that ${name} is read: ${outcome ?? 'no result'}`);
  await connection.request('POST', '/v1/decisions', { body: { certificate, subject: `secret:${name}`, payload }, isRepeatable: true });
  const { cluster } = await ask<Epoch>(connection, 'GET', '/v1/epoch');
  const key = { publicKey: bytesOfText(publicKey), privateKey: bytesOfText(privateKey) };
  for (let left = tries; left > 0; left--) {
    const { after, value, openings } = await ask<SealedSecret>(connection, 'GET', pathOf(name));
    const opening = openings.find(({ to }) => to === publicKey);
    // A dishonest node may show another value than the members approved.
    if (opening === undefined || !payload.includes(`"commit":${JSON.stringify(commitOf(value))}`))
      throw refused('locked', `the time to read ${name} is over; ask again`);
    const text = await openValue(value, { cluster, name, after }, key, opening.shares).catch((error: unknown) => {
      if (!(error instanceof RangeError)) throw error;
      throw refused('wrong_state', `${name} can't be decrypted, because ${error.message}; store it again`);
    });
    if (text !== undefined) return text;
    await pause(systemTimers, pauseMs);
  }
  throw refused('timeout', `too few members have handed over their share of ${name}; try again, or ask again if the voters have changed`);
}

interface Decision {
  readonly state: string;
  readonly outcome?: string;
  readonly certificate?: unknown;
}

const decisionOf = (connection: Connection, vote: string, waitMs: number): Promise<Decision> =>
  ask(connection, 'GET', `/v1/votes/${inPath(vote)}`, { waitMs });

/** Counts the wait by the clock, because a node that stops answers early. The wait outlasts that node's restart. */
async function decisionWithin(connection: Connection, vote: string, waitMs: number): Promise<Decision> {
  const endMs = systemClock.monotonicMs() + waitMs;
  const leftMs = (): number => Math.max(0, endMs - systemClock.monotonicMs());
  let decision = await decisionOf(connection, vote, 0);
  while (decision.state === 'open' && leftMs() > 0) {
    try {
      decision = await decisionOf(connection, vote, Math.min(Math.ceil(leftMs()), voteWaitMs));
    } catch (error) {
      if (!isTemporaryCode(codeOf(error), 'overload') || leftMs() <= pauseMs) throw error;
    }
    if (decision.state === 'open') await pause(systemTimers, Math.min(Math.ceil(leftMs()), pauseMs));
  }
  return decision;
}
