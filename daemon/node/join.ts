import { join, resolve } from 'node:path';
import * as z from 'zod';
import type { ClientTls } from '../../src/client/types.ts';
import { isLoopback } from '../../src/core/hosts.ts';
import { isTemporaryCode } from '../../src/core/retry.ts';
import {
  hasNoOtherVoter,
  isAnswerTo,
  joinRequest,
  type JoinToken,
  loadIdentity,
  markOfCells,
  pinOf,
  readJoinToken,
  type SignedRoster,
  writeDurably,
} from '../../src/index.ts';
import { isThere } from '../../src/storage/files.ts';
import type { Context } from '../cli/context.ts';
import { CliError, exitCodes, usageError } from '../cli/errors.ts';
import { makeDirectory } from '../cli/files.ts';
import { ApiError, CliHttp, pause } from '../cli/http.ts';
import { readSettings } from '../cli/user-file.ts';
import { bareHostOf, checkFree, hostPort, joiningAddresses } from './addresses.ts';
import { authorityFile } from './authority-files.ts';
import { cellRecords, writeCells } from './cells.ts';
import { type NodeSettings, settingsOf } from './config.ts';
import { createKey, makePrivate, parseGenesis, privateMode, readGenesis } from './genesis.ts';
import { type NodeKeys, nodeToml, withKeys } from './keys.ts';
import { isInRepair } from './moved-aside.ts';
import { readKey } from './node-key.ts';
import { askRoster, parseRoster, readRoster, rosterFile, signedRosterSchema, writeRoster } from './roster.ts';
import { readTls } from './tls.ts';

export interface JoinOptions {
  /** URL of the client port of a member. */
  readonly url: string;
  /** Created by `member token` for one node. A node that has already joined needs none. */
  readonly token: string | undefined;
  /** Certificates for an `https` URL. */
  readonly tls?: ClientTls | undefined;
}

/** Checked only roughly. The readers of the two files validate everything. */
const joinedSchema = signedRosterSchema.extend({ genesis: z.unknown(), cells: cellRecords.optional() });

/** The file in its data directory with the genesis that a node has received from the cluster. */
export const joinedGenesis = 'genesis.json';

/** Time limit for another change of the members to complete. */
const patienceMs = 30_000;

/** Anybody on the way may answer. */
const maxAnswerBytes = 16 * 2 ** 20;

/**
 * Adds a new node to a running cluster and writes its data directory. Returns false if the directory already belongs to
 * a node. An interrupted join continues with the same key, for which the cluster accepts the same token again.
 *
 * @throws CliError if the cluster refuses or can't be reached.
 */
export async function joinCluster(
  dataDir: string,
  { url, token, tls: given }: JoinOptions,
  keys: NodeKeys,
  context: Context,
): Promise<boolean> {
  if (await hasJoined(dataDir, token !== undefined)) return false;
  if (token === undefined && (await isFounder(dataDir, keys))) return false;
  if (token === undefined) throw usageError('a new node needs --token', 'create one with `quorate member token`');
  const joinToken = readJoinToken(token);
  if (joinToken === undefined) throw usageError('--token is not a join token', 'create one with `quorate member token`');
  const settings = settingsOf(keys);
  const addresses = await joiningAddresses(settings, url);
  checkEncrypted(url, addresses.http, settings);
  const ca = given?.ca ?? (await readTls(dataDir, settings))?.authority?.cert;
  const tls = ca === undefined ? given : { ...given, ca };
  // Checked before the cluster stores the addresses.
  await checkFree([hostPort(settings.peerHost, settings.peerPort)]);
  await makeDirectory(dataDir, privateMode);
  const { name, labels, role } = settings;
  const request = joinRequest(joinToken, await identity(join(dataDir, 'key')), { name, ...addresses, labels, role });
  const { genesis, cells, ...told } = joinedSchema.parse(await ask({ url, tls }, request, context.interrupt));
  if (pinOf(genesis) !== joinToken.pin)
    throw new CliError(exitCodes.error, `${url} answered for another cluster than that of the token`, 'check the URL and the network');
  const genesisText = `${JSON.stringify(genesis, undefined, 2)}\n`;
  const founding = parseGenesis(genesisText, `of ${url}`);
  const signed = { ...told, roster: parseRoster(told.roster, `of ${url}`) };
  if (!isAnswerTo(founding.clusterId, request.tokenKey, signed) || signed.roster.members.every(({ nodeId }) => nodeId !== request.nodeId))
    throw new CliError(exitCodes.error, `the answer of ${url} is not signed for this node`, 'check the URL and the network');
  if (!(await isByVoter(signed, joinToken, (at) => askRoster(at, founding.clusterId, context.interrupt, tls))))
    throw new CliError(exitCodes.error, `no voter that the token knows confirms the answer of ${url}`, tokenOutdated);
  if (markOfCells(founding, cells) !== joinToken.cells)
    throw new CliError(exitCodes.error, `${url} names other voters of the other cells than the token does`, tokenOutdated);
  await makePrivate(dataDir);
  await writeDurably(join(dataDir, joinedGenesis), genesisText, 0o644);
  const toml = join(dataDir, 'node.toml');
  if (!(await isThere(toml))) await writeDurably(toml, nodeToml(keys), 0o644);
  // The user's own file, or that of a founder, may name another cluster's genesis, or none.
  else if (settings.genesis !== joinedGenesis)
    await writeDurably(toml, withKeys(await readSettings(toml), { genesis: joinedGenesis }), 0o644);
  if (cells !== undefined) await writeCells(dataDir, cells);
  // Written last: it marks the directory as complete.
  await writeRoster(join(dataDir, rosterFile), signed.roster);
  return true;
}

/** @throws CliError if the node would be the one member at which tokens cross the network in plain text. */
function checkEncrypted(clusterUrl: string, ownUrl: string, { advertiseHttp }: NodeSettings): void {
  const isPlain = ownUrl.startsWith('http:') && advertiseHttp === undefined && !isLoopback(bareHostOf(ownUrl));
  if (isPlain && new URL(clusterUrl).protocol === 'https:')
    throw usageError(
      'the cluster uses TLS, and this node has no certificate',
      `copy ${authorityFile} from a member into the data directory, and set --http-tls-authority ${authorityFile}; or set --http-tls-cert`,
    );
}

/** A founder that lost its store may know no other voter. With a token it then joins again. */
async function hasJoined(dataDir: string, hasToken: boolean): Promise<boolean> {
  // Not `store` itself, which may be an empty volume.
  if ((await isThere(join(dataDir, 'store', 'db'))) || (await isInRepair(dataDir))) return true;
  const roster = await readRoster(join(dataDir, rosterFile));
  if (!hasToken) return roster !== undefined || isThere(join(dataDir, 'started'));
  return roster !== undefined && !hasNoOtherVoter(roster.members, loadIdentity(await readKey(join(dataDir, 'key'))).nodeId);
}

/** A founder is a member already, so it needs no token if it has lost all but its key and settings. */
async function isFounder(dataDir: string, keys: NodeKeys): Promise<boolean> {
  const keyPath = join(dataDir, 'key');
  const genesisPath = resolve(dataDir, keys.genesis);
  if (!(await isThere(keyPath)) || !(await isThere(genesisPath))) return false;
  const { nodeId: id } = loadIdentity(await readKey(keyPath));
  return (await readGenesis(genesisPath)).members.some(({ nodeId }) => nodeId === id);
}

const tokenOutdated = 'if the voters have changed, start again with a new token of `quorate member token`; otherwise check the URL';

/** True if the token knows the signer as a voter, or if a voter that it knows says so. */
async function isByVoter(
  { by, roster }: SignedRoster,
  token: JoinToken,
  askAt: (url: string) => Promise<SignedRoster | undefined>,
): Promise<boolean> {
  if (token.hadVoter(by)) return true;
  const known = new Map(roster.members.filter(({ nodeId }) => token.hadVoter(nodeId)).map(({ nodeId, http }) => [nodeId, http]));
  const answers = await Promise.all([...known.values()].map(askAt));
  return answers.some((one) => one && token.hadVoter(one.by) && one.roster.members.some(({ nodeId, voter }) => voter && nodeId === by));
}

async function ask({ url, tls }: Omit<JoinOptions, 'token'>, body: unknown, signal: AbortSignal): Promise<unknown> {
  const http = new CliHttp({ endpoints: [url], tls: { ...tls, maxTextBytes: maxAnswerBytes }, timeoutMs: patienceMs, signal });
  const endMs = performance.now() + patienceMs;
  for (;;) {
    try {
      return await http.request('POST', '/v1/members/join', { body, isRepeatable: true });
    } catch (error) {
      if (error instanceof ApiError && error.code === 'id_conflict')
        throw new CliError(error.exitCode, error.message, nameTaken, { cause: error });
      const mayPass = error instanceof ApiError && isUnsettled(error.code);
      if (!mayPass || performance.now() > endMs) throw error;
    }
    await pause(500, signal);
  }
}

const nameTaken = 'choose another --name; or, if this node replaces that member, run `quorate member remove NAME` first';

/** Errors of a cluster whose members or leader are changing, or whose members stall. The request may be repeated. */
const isUnsettled = (code: string): boolean =>
  isTemporaryCode(code, 'election') || code === 'change_pending' || code === 'would_lose_quorum';

async function identity(path: string): Promise<ReturnType<typeof loadIdentity>> {
  if (!(await isThere(path))) await createKey(path);
  return loadIdentity(await readKey(path));
}
