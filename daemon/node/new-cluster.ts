import { randomUUID } from 'node:crypto';
import { mkdir, readdir, readFile, rename, rm } from 'node:fs/promises';
import { join, resolve } from 'node:path';
import { messageOf } from '../../src/core/errors.ts';
import { isLoopback } from '../../src/core/hosts.ts';
import {
  foundStore,
  type Genesis,
  type HistoryContents,
  moveIn,
  moveOut,
  staysInPlace,
  isName,
  loadIdentity,
  lockDirectory,
  type MemberInfo,
  syncPath,
  writeDurably,
} from '../../src/index.ts';
import { isThere } from '../../src/storage/files.ts';
import { CliError, exitCodes, usageError } from '../cli/errors.ts';
import { fillDirectory } from '../cli/files.ts';
import { readSettings } from '../cli/user-file.ts';
import { type Addresses, advertisedAddresses } from './addresses.ts';
import { authorityFile, newAuthorityFiles, writeAuthorityFiles } from './authority-files.ts';
import { type NodeSettings, nodeSettings } from './config.ts';
import { createKey, makePrivate, privateMode, readGenesis } from './genesis.ts';
import { type NodeKeys, nodeToml, withKeys } from './keys.ts';
import { supersededFile } from './moved-aside.ts';
import { readKey } from './node-key.ts';
import { checkLinks, foreignIn, giveToOwner } from './owner.ts';
import { rosterFile } from './roster.ts';
import { historyBeside, loadFile, restoreHistory, restoreOwnHistory } from './snapshot-file.ts';

export type RestorePlan = Pick<NodeSettings, 'name' | 'httpHost' | 'httpPort' | 'peerHost' | 'peerPort'> & {
  readonly file: string;
  readonly dataDir: string;
  /** Whether changes of 4 or more voters need a certificate. Default: yes if the saved cluster had 4 or more. */
  readonly guardMembership?: boolean | undefined;
  /** Whether to import the history, which is in the file or beside it. Default: if it is there. */
  readonly history?: boolean | undefined;
  readonly recovery?: Genesis['recovery'];
  readonly earlierRecoveries?: number | undefined;
};

export interface Restored {
  readonly genesis: Genesis;
  /** Kinds of data that the file doesn't contain. */
  readonly leftOut: readonly string[];
  readonly history: HistoryContents | undefined;
  readonly asksTokens: boolean;
  readonly hasAuthority: boolean;
}

/**
 * Creates the data directory of a new cluster of one node with the state of a snapshot file.
 *
 * @throws CliError if the file is damaged or the directory isn't empty.
 */
export async function restoreCluster(
  { file, dataDir, guardMembership, history: wantsHistory, recovery, earlierRecoveries, ...node }: RestorePlan,
  load = loadFile,
): Promise<Restored> {
  if (!isName(node.name)) throw usageError(`${node.name} is not a name`, 'use letters, digits and . _ : @ -');
  const hasAuthority = !isLoopback(node.httpHost);
  const addresses = addressesOf({ ...node, httpTls: hasAuthority ? { authority: authorityFile } : undefined });
  const restored = await fillDirectory(dataDir, privateMode, async () => {
    const saved = await load(file);
    const asksTokens = hasAuthority || hadTokens(saved);
    await makePrivate(dataDir);
    if (hasAuthority) await writeAuthorityFiles(dataDir, await newAuthorityFiles());
    const nodeId = await createKey(join(dataDir, 'key'));
    const { configuration, leftOut = [] } = saved.header;
    const genesis = {
      ...clusterOf({ nodeId, name: node.name, ...addresses }, guardMembership ?? configuration.voters.length >= 4),
      ...(recovery && { recovery }),
    };
    const history = await historyOf(file, saved, wantsHistory, { dataDir, clusterId: genesis.clusterId });
    if (history === undefined) saved.state.history.beginAt(saved.index);
    await foundStore({ dataDir, genesis, nodeId }, { ...saved, history: undefined }, earlierRecoveries);
    await writeDurably(join(dataDir, 'genesis.json'), jsonText(genesis), 0o644);
    const keys = { 'http-host': node.httpHost, 'http-port': node.httpPort, 'peer-host': node.peerHost, 'peer-port': node.peerPort };
    const access: Partial<NodeKeys> = { auth: asksTokens ? 'token' : 'none', ...(hasAuthority && { 'http-tls-authority': authorityFile }) };
    // Written last, because a directory without it doesn't start.
    await writeDurably(join(dataDir, 'node.toml'), nodeToml({ name: node.name, genesis: 'genesis.json', ...keys, ...access }), 0o644);
    return { genesis, leftOut, history, asksTokens, hasAuthority };
  });
  await giveToOwner(dataDir);
  return restored;
}

const sampledTasks = 1000;

/** A cluster of `dev up` has the founders' token too, but doesn't ask for it. */
function hadTokens({ header: { askedTokens }, state: { tokens, tasks } }: Awaited<ReturnType<typeof loadFile>>): boolean {
  if (askedTokens !== undefined) return askedTokens || tokens.all().some(({ id }) => id !== 'admin');
  // The file of an earlier release doesn't say. But only a node that asks for tokens notes which one gave a command.
  if (tokens.all().some(({ creator, machine }) => (creator ?? machine) !== undefined)) return true;
  const { items } = tasks.list({ state: undefined, type: undefined, agent: undefined }, 0, sampledTasks);
  return items.some(({ history }) => history.some(({ by }) => by !== undefined));
}

/** Imports the history of a snapshot file, unless it is unwanted or absent. */
async function historyOf(
  file: string,
  { header, state, history }: Awaited<ReturnType<typeof loadFile>>,
  isWanted: boolean | undefined,
  place: Parameters<typeof restoreHistory>[2],
): Promise<HistoryContents | undefined> {
  if (isWanted === false) return undefined;
  if (history !== undefined) return await restoreOwnHistory(file, history, place);
  const beside = historyBeside(file);
  return isWanted === true || (await isThere(beside))
    ? await restoreHistory(beside, { ...header, to: state.history.to }, place)
    : undefined;
}

/** Replaces the advice to advertise another address, because a restore has no flags for that. */
function addressesOf(node: Parameters<typeof advertisedAddresses>[0]): Addresses {
  try {
    return advertisedAddresses(node);
  } catch (error) {
    if (!(error instanceof CliError)) throw error;
    throw usageError(error.message, 'name the hosts and ports at which others reach the node; `quorate start` may then listen on 0.0.0.0');
  }
}

const asidePrefix = 'recovered.';

/** True for what an interrupted recovery has left. The name isn't enough, because an operator's may end in a date. */
async function isAside(home: string, name: string): Promise<boolean> {
  if (!/^recovered\.[0-9a-f]{8}$/i.test(name)) return false;
  const inside = await readdir(join(home, name)).catch(() => undefined);
  return inside?.every((each) => /^(store|placed|old|lock|started(\.new)?)$/.test(each)) ?? false;
}

/** Directory of the old and the new store. If the store is a volume, it is the store itself, which can't be renamed. */
async function homeOf(dataDir: string): Promise<string> {
  const store = join(dataDir, 'store');
  return (await isThere(store)) && (await staysInPlace(store)) ? store : dataDir;
}

/**
 * Directory of the new store until it replaces the old one. It has the new cluster's name: a later run must complete
 * only the recovery whose genesis node.toml names, not one that was interrupted before that.
 */
const asideOf = (home: string, { clusterId }: Genesis): string => join(home, `${asidePrefix}${clusterId.slice(0, 8)}`);

/** True if node.toml names the genesis of the new cluster, but its store is not in place yet. */
const isHalfway = async (dataDir: string, genesis: Genesis): Promise<boolean> =>
  isThere(join(asideOf(await homeOf(dataDir), genesis), 'store'));

/** @throws CliError if a recovery was interrupted. The store then seems to be lost or another node's. */
export async function checkRecovered(dataDir: string, genesis: Genesis): Promise<void> {
  if (await isHalfway(dataDir, genesis))
    throw new CliError(
      exitCodes.error,
      `the recovery of ${dataDir} was interrupted`,
      `run \`quorate dr promote --data-dir ${dataDir}\` again`,
    );
}

/** Completes a recovery that was interrupted, if there is one. Returns the path of the old store. */
export const finishRecovery = async (dataDir: string, genesis: Genesis): Promise<string | undefined> =>
  (await isHalfway(dataDir, genesis)) ? exchange(dataDir, genesis) : undefined;

/**
 * Gives a stopped node the genesis and the store of a new cluster. Returns the path of the old store, which is kept.
 *
 * After a crash between two steps the node refuses to start, and the recovery can be repeated. First the new store is
 * created beside the old one. Then node.toml names the new genesis, which doesn't match the old store. Then the stores
 * are swapped.
 */
export async function replaceCluster(
  dataDir: string,
  next: Genesis,
  saved: Parameters<typeof foundStore>[1],
  earlierRecoveries?: number,
): Promise<string> {
  const { text, tomlPath, nodeId } = await readNode(dataDir);
  const home = await homeOf(dataDir);
  for (const name of await readdir(home)) if (await isAside(home, name)) await rm(join(home, name), { recursive: true });
  const aside = asideOf(home, next);
  await mkdir(aside);
  await syncPath(home);
  await foundStore({ dataDir: aside, genesis: next, nodeId }, saved, earlierRecoveries);
  await writeDurably(join(dataDir, genesisName(next)), jsonText(next), 0o644);
  await writeDurably(tomlPath, withKeys(text, { genesis: genesisName(next) }), 0o644);
  return exchange(dataDir, next);
}

/** @throws CliError unless the directory has the settings, the genesis and the key of a node. */
export async function readNode(dataDir: string) {
  const tomlPath = join(dataDir, 'node.toml');
  const text = await readSettings(tomlPath).catch((error: unknown) => {
    throw new CliError(exitCodes.error, `${tomlPath} can't be read: ${messageOf(error)}`, 'name the data directory of a node');
  });
  const settings = nodeSettings({ file: { text, path: tomlPath }, env: {}, flags: {} });
  const genesis = await readGenesis(resolve(dataDir, settings.genesis));
  const { nodeId } = loadIdentity(await readKey(join(dataDir, 'key')));
  return { text, tomlPath, genesis, nodeId, settings, asksTokens: settings.asksTokens };
}

/**
 * Runs a job on the data directory of a stopped node, which can't start meanwhile.
 *
 * @throws StorageError if the directory is in use; CliError if root must not follow a link in it.
 */
export async function onStopped<T>(dataDir: string, job: () => Promise<T>): Promise<T> {
  await checkLinks(dataDir, (name) => name === 'store' || name === 'history' || name === 'lock' || name.startsWith(asidePrefix));
  const foreign = await foreignIn(dataDir);
  try {
    const release = await lockDirectory(dataDir);
    try {
      return await job();
    } finally {
      await release();
    }
  } finally {
    await giveToOwner(dataDir, foreign);
  }
}

/**
 * Moves the old store and the roster aside and the new store into place, file by file, because the store may be a
 * volume. Continues where an interrupted run stopped.
 */
async function exchange(dataDir: string, genesis: Genesis): Promise<string> {
  const home = await homeOf(dataDir);
  const aside = asideOf(home, genesis);
  const store = join(dataDir, 'store');
  const fresh = join(aside, 'store');
  const old = join(aside, 'old');
  const taken = new Set(await readdir(home));
  let number = 1;
  while (taken.has(`store.before-recovery-${number}`)) number++;
  const roster = join(dataDir, rosterFile);
  await moveOut(roster, `${roster}.before-recovery-${number}`);
  await rm(join(dataDir, supersededFile), { force: true });
  // This file records the last opening of the new store. With the old file, the new store would look like an outdated
  // copy.
  await writeDurably(join(dataDir, 'started'), await readFile(join(aside, 'started')));
  await mkdir(old, { recursive: true, mode: privateMode });
  const names = await readdir(fresh);
  for (const name of names) await moveOut(join(store, name), join(old, name));
  for (const directory of [old, store]) await syncPath(directory);
  for (const name of names) await moveIn(join(fresh, name), join(store, name));
  await syncPath(store);
  const isKept = (await readdir(old)).length === 0;
  const kept = join(home, `store.before-recovery-${isKept ? number - 1 : number}`);
  if (!isKept) await rename(old, kept);
  await syncPath(home);
  // First, because the recovery is complete without it.
  await rename(fresh, join(aside, 'placed'));
  await rm(aside, { recursive: true });
  return kept;
}

/**
 * A cluster founded by one node is unguarded by default, however many join later. So the genesis states explicitly what
 * held in the old cluster.
 */
export const clusterOf = (founder: MemberInfo, guardMembership: boolean): Genesis => ({
  version: 1,
  clusterId: randomUUID(),
  members: [founder],
  votes: { guardMembership },
  promotions: [],
});

/** The old genesis is kept, because other nodes may use the same file. */
const genesisName = ({ clusterId }: Genesis): string => `genesis.${clusterId.slice(0, 8)}.json`;

const jsonText = (value: unknown): string => `${JSON.stringify(value, undefined, 2)}\n`;
