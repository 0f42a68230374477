import { access, mkdir, readdir, rename, rm, statfs } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { codeOf, isDiskFull } from '../core/errors.ts';
import type { Logger } from '../core/logger.ts';
import { isCertainLoss, mayBeNew, rejoinStateOf } from '../raft/rejoin-state.ts';
import { readIfThere, syncPath, writeDurably } from './files.ts';
import { snapshotsDirectory } from './level-engine.ts';
import { isFailedWrite, openingError, lockDirectory, openLevelStore } from './level-store.ts';
import { hasGapInLog, hasTwoLists } from './leveldb-salvage.ts';
import { isLinkOrMount } from './links-and-mounts.ts';
import { isDatabaseIn, moveIn, moveOut } from './moves.ts';
import { lossOf, openIntactPart, type OpenedStore, type Opening, type OpenOptions } from './opening.ts';
import type { StoreIdentity } from './records.ts';
import { markerName, openingIn, openingText, startsName } from './start-files.ts';
import { Damage, type SalvagedState, mayBeginAnew, StorageError } from './storage-error.ts';
import { copyStore, startBytes } from './store-copy.ts';

interface NodeStoreOptions {
  /**
   * Holds `store` (with the log), `started` (which names its last opening), `store.damaged-<n>` and `lock`. Must exist.
   */
  readonly dataDir: string;
  readonly identity: StoreIdentity;
  /** True if this node is the cluster's only voter, so that no other node could repair it. */
  readonly isAlone: boolean;
  /** A missing store is lost, also if no file beside it says that there was one. */
  readonly mustHaveStore?: boolean;
  /** If nothing says that there was a store, the node takes itself for new only once all other founders are. */
  readonly awaitsFounders?: boolean | undefined;
  /** The node may have members that it doesn't know of, so a new store isn't whole even if the node seems alone. */
  readonly awaitsMembers?: boolean;
  /** Draws the number that identifies a disk loss: a positive integer below 2^47, never the same twice. */
  readonly nonce: () => number;
  readonly logger?: Logger | undefined;
}

/** Damaged stores that are kept for inspection. Beyond it the oldest is deleted. */
const maxDamagedKept = 3;
/** The place of a damaged store within a store that stays in place, such as a mount. */
const mountedAside = 'damaged';
/** That place until all files are in it. If a start finds it, the last one has ended in the middle of the move. */
const mountedMoving = 'damaged.moving';
/** The place of a copy within such a store. The disk around it may be small. */
const mountedDraft = 'copy';
/** That copy once it is complete and may replace the store. */
const mountedCopy = 'repaired';

/**
 * Opens a node's store. A damaged store is moved aside; a missing one is noticed by the marker beside it. In both cases
 * the node starts with an empty store, like after a disk loss, and the other nodes repair it.
 *
 * @throws StorageError, also `damaged` if the node is alone.
 */
export async function openNodeStore(options: NodeStoreOptions): Promise<OpenedStore> {
  const { dataDir, logger } = options;
  // The lock comes first, because the files may be those of a running node. But it needs some space too.
  const release = await lockDirectory(dataDir).catch(async (error: unknown) => {
    if (error instanceof StorageError && error.code === 'in_use') throw error;
    await makeRoom(dataDir, logger).catch(() => {});
    return lockDirectory(dataDir);
  });
  try {
    await makeRoom(dataDir, logger).catch((error: unknown) => Promise.reject(openingError(join(dataDir, 'store'), error)));
    return await openLocked(options, release);
  } catch (error) {
    await release();
    throw error;
  }
}

async function openLocked(
  { dataDir, identity, isAlone, mustHaveStore = false, awaitsFounders, awaitsMembers = false, nonce, logger }: NodeStoreOptions,
  release: () => Promise<void>,
): Promise<OpenedStore> {
  const directory = join(dataDir, 'store');
  const marker = join(dataDir, markerName);
  const open = async (kept?: SalvagedState): Promise<OpenedStore> => {
    const { hadStore, last } = await readMarker(marker);
    await tryOnCopy({ directory, identity, last }, isAlone);
    const rejoining = lossOf(hadStore || mustHaveStore, isAlone && !awaitsMembers, nonce, awaitsFounders);
    return openLevelStore({ directory, identity, logger, rejoining, kept, last }, release);
  };
  if (await isThere(join(directory, mountedMoving))) await moveContents(directory);
  await placeCopy(dataDir, directory, { isAlone, mustHaveStore });
  const opened = await open().catch(async (error: unknown) => {
    if (!(error instanceof StorageError) || error.code !== 'damaged') throw error;
    // Frees space, because there will be two stores for a while.
    await dropReserve(dataDir);
    const isMounted = await staysInPlace(directory);
    const { last } = await readMarker(marker);
    const repaired = await repair({ directory, identity, logger, last }, isMounted).catch((why: unknown): Repaired => {
      // Without space for a copy, the others repair it. A disk that fails writes would take no new store either.
      if (isAlone || isFailedWrite(why)) throw openingError(directory, why);
      return {};
    });
    const { isWhole = false, kept = keptOf(error) } = repaired;
    if (isWhole) {
      const aside = await moveAside(dataDir, directory, logger);
      await takeCopy(directory);
      logger?.warn({ err: error, aside }, 'the database was damaged and has been rebuilt; no record was lost');
      return open();
    }
    if (!mayBeginAnew(error, isAlone)) throw unrepaired(dataDir, error);
    // First: after a power cut between the two steps, the next start must know that there was a store.
    if (!(await readMarker(marker)).hadStore) await writeDurably(marker, '');
    const isPrepared = kept !== undefined && (await prepare({ directory, identity, rejoining: nonce(), kept, last }, isMounted));
    const aside = await moveAside(dataDir, directory, logger);
    const consequence = kept === undefined ? 'this node does not vote until' : 'this node still votes, and does not lead until';
    logger?.error({ err: error, aside }, `the store is damaged and was moved aside; ${consequence} the other nodes have repaired it`);
    if (isPrepared) await takeCopy(directory);
    return open(kept);
  });
  const { rejoining } = opened.state.hardState;
  if (isAlone && rejoining !== 0 && !mayBeNew(rejoinStateOf(rejoining))) {
    await opened.store.close();
    throw lost(dataDir);
  }
  // Before the node promises anything: a store restored from an older copy doesn't know of this opening.
  const mark = (): Promise<void> => writeDurably(marker, openingText(opened));
  const { entries, snapshot } = opened.state;
  const isLost = isCertainLoss(rejoining);
  if (isLost)
    logger?.warn({ directory, boot: opened.boot }, 'this node lost its store: it does not vote until the other nodes have repaired it');
  if (isLost && entries.length === 0 && snapshot === undefined) return { ...opened, store: markedWhenFilled(opened.store, mark) };
  await mark().catch(async (error: unknown) => {
    await opened.store.close();
    throw error;
  });
  return opened;
}

/**
 * If LevelDB's log has a gap, or it has two lists of files, opens a copy first. Opening the store itself would destroy
 * intact records.
 *
 * @throws StorageError, `damaged` if a record is lost.
 */
async function tryOnCopy(options: OpenOptions, isAlone: boolean): Promise<void> {
  const database = join(options.directory, 'db');
  try {
    if (!(await isThere(database))) return;
    if ((await hasTwoLists(database)) || (await hasGapInLog(database))) await (await openCopy(options, false)).store.close();
  } catch (error) {
    // The others can repair it without a copy.
    if (isAlone || !(error instanceof StorageError) || error.code !== 'full') throw openingError(options.directory, error);
  }
}

/** Puts a complete copy in place if the last start ended after it had moved the damaged store aside. */
async function placeCopy(
  dataDir: string,
  directory: string,
  { isAlone, mustHaveStore }: Pick<NodeStoreOptions, 'isAlone' | 'mustHaveStore'>,
): Promise<void> {
  for (const draft of [draftOf(directory), draftOf(directory, true)]) await rm(draft, { recursive: true, force: true });
  // Not `store` itself: a mount point is there also without its disk.
  if ((await hasCopyWithin(directory)) && !(await isDatabaseIn(directory))) {
    await takeCopy(directory);
  } else if (await isThere(join(directory, 'db'))) {
    // The copy gets old as soon as the store is used. A node without its store is repaired by the others.
    for (const copy of [copyOf(directory), copyOf(directory, true)]) await rm(copy, { recursive: true, force: true });
  } else if (mustHaveStore === true || (await readMarker(join(dataDir, markerName))).hadStore) {
    await takeCopy(directory).catch((error: unknown) => {
      // An empty store would make the next start delete the copy.
      if (isFailedWrite(error) || isDiskFull(error)) throw openingError(directory, error);
      if (isAlone) throw lost(dataDir);
    });
  }
}

const hasCopyWithin = (directory: string): Promise<boolean> => isThere(join(copyOf(directory, true), 'db'));

/** Puts the complete copy in the place of a store that has been moved aside. May be repeated. */
async function takeCopy(directory: string): Promise<void> {
  if (!(await hasCopyWithin(directory))) {
    await rename(copyOf(directory), directory);
    return syncPath(dirname(directory));
  }
  const copy = copyOf(directory, true);
  // The database comes last, because a start that finds it deletes the rest of the copy.
  for (const names of [(await readdir(copy)).filter((name) => name !== 'db'), ['db']]) {
    for (const name of names) await moveIn(join(copy, name), join(directory, name));
    for (const path of [directory, copy]) await syncPath(path);
  }
  return rm(copy, { recursive: true });
}

/** Lets the draft replace the store as soon as that is moved aside, also at a later start. */
async function completeDraft(directory: string, isMounted: boolean): Promise<void> {
  const copy = copyOf(directory, isMounted);
  await rename(draftOf(directory, isMounted), copy);
  await syncPath(dirname(copy));
}

/**
 * Creates the store that keeps the node's vote while the damaged one is still in place, so that no crash finds the vote
 * in memory alone. False if it can't be created there.
 *
 * @throws StorageError if the disk has failed a write.
 */
async function prepare(options: OpenOptions, isMounted: boolean): Promise<boolean> {
  const path = draftOf(options.directory, isMounted);
  try {
    await (await openLevelStore({ ...options, path })).store.close();
  } catch (error) {
    await rm(path, { recursive: true, force: true });
    if (isFailedWrite(error)) throw error;
    return false;
  }
  await completeDraft(options.directory, isMounted);
  return true;
}

/**
 * The empty store of a node that lost the one before. The marker names the lost one until the other nodes send
 * something to save, because nothing is promised before. So the lost store can be used again if its disk was only not
 * mounted. Otherwise a cluster whose disks are mounted too late on all nodes would have no store left.
 */
function markedWhenFilled(store: OpenedStore['store'], mark: () => Promise<void>): OpenedStore['store'] {
  let marked: Promise<void> | undefined;
  return {
    save(batch, done) {
      const isFilled = batch.snapshotChunk !== undefined || (batch.entries ?? []).length > 0;
      if (marked !== undefined || !isFilled) return store.save(batch, done);
      marked = mark();
      return void marked.then(() => store.save(batch, done), done);
    },
    saveVotes: (changes, done) => store.saveVotes(changes, done),
    saveSnapshot: (meta, chunks, done) => store.saveSnapshot(meta, chunks, done),
    compact: (index, term, done) => store.compact(index, term, done),
    readEntries: (range, done) => store.readEntries(range, done),
    readChunk: (index, chunk, done) => store.readChunk(index, chunk, done),
    touch: (done) => store.touch(done),
    check: (pace, done) => store.check(pace, done),
    get logBytes() {
      return store.logBytes;
    },
    async close() {
      await marked?.catch(() => {});
      await store.close();
    },
  };
}

/** True if the store can't be renamed, because it or a part of it is a mount or a symbolic link. */
export async function staysInPlace(directory: string): Promise<boolean> {
  const parts = (await readdir(directory)).filter(isOfStore).map((name) => join(directory, name));
  return (await Promise.all([directory, ...parts].map(isLinkOrMount))).includes(true);
}

/** A mount may hold more: the store from before a recovery, or directories of its file system that can't be moved. */
const isOfStore = (name: string): boolean => ['db', snapshotsDirectory].includes(name) || name.startsWith('guard-');

/** Moves the store in a mount into a directory within it, and deletes what was there before. May be repeated. */
async function moveContents(directory: string): Promise<string> {
  const aside = join(directory, mountedAside);
  const moving = join(directory, mountedMoving);
  await rm(aside, { recursive: true, force: true });
  await mkdir(moving, { recursive: true });
  await syncPath(directory);
  for (const name of await readdir(directory)) {
    if (isOfStore(name)) await moveOut(join(directory, name), join(moving, name));
  }
  for (const path of [moving, directory]) await syncPath(path);
  await rename(moving, aside);
  await syncPath(directory);
  return aside;
}

/** The intact part of a damaged store, if there is one. */
const keptOf = (error: unknown): SalvagedState | undefined =>
  error instanceof StorageError && error.cause instanceof Damage ? error.cause.kept : undefined;

interface Repaired {
  /** True if a copy with every record waits to replace the store. */
  readonly isWhole?: boolean;
  readonly kept?: SalvagedState | undefined;
}

/**
 * Rebuilds a copy of a damaged store. Keeps it if every record is in it, otherwise returns the intact part.
 *
 * @throws StorageError `full` if there is no space for a copy; the error of a write that the disk has failed.
 */
async function repair(options: OpenOptions, isMounted: boolean): Promise<Repaired> {
  const copy = draftOf(options.directory, isMounted);
  try {
    await copyStore(options.directory, copy, { isRebuilt: true, isForReading: false });
  } catch (error) {
    if (error instanceof StorageError || isFailedWrite(error)) throw error;
    return {};
  }
  try {
    const { store, boot } = await openLevelStore({ ...options, directory: copy });
    await store.close();
    if (boot > 1) {
      await completeDraft(options.directory, isMounted);
      return { isWhole: true };
    }
    // Nothing was left to rebuild, so the opening has created a store, which would pass for that of a new node.
    await rm(copy, { recursive: true });
    return {};
  } catch (error) {
    await rm(copy, { recursive: true, force: true });
    if (isFailedWrite(error)) throw error;
    return { kept: keptOf(error) };
  }
}

/** A store that was opened for reading. */
interface ReadStore extends OpenedStore {
  /** Set if the store is damaged. Then `state` is only what is intact. */
  readonly damage?: StorageError;
}

/**
 * Opens a copy of a stopped node's store, which stays as it is. Of a damaged one the copy has the intact part. In place
 * of a missing one it opens an empty one elsewhere, because the next start must still find that the store is missing.
 *
 * @throws StorageError, `damaged` if its database leads to nothing that can be used.
 */
export async function openToRead(options: OpenOptions): Promise<ReadStore> {
  if (!(await isThere(join(options.directory, 'db')))) {
    const directory = draftOf(options.directory);
    await rm(directory, { recursive: true, force: true });
    return openLevelStore({ ...options, directory }, () => rm(directory, { recursive: true }));
  }
  try {
    return await openCopy(options, false);
  } catch (error) {
    if (!(error instanceof StorageError) || error.code !== 'damaged') throw error;
    const opened = await openCopy(options, true).catch((again: unknown) => {
      throw again instanceof StorageError && again.code !== 'damaged' ? again : error;
    });
    return { ...opened, damage: error };
  }
}

/** Opens a copy for reading, which is deleted when it is closed. Errors name the store itself. */
async function openCopy(options: OpenOptions, isRebuilt: boolean): Promise<OpenedStore> {
  const { directory } = options;
  const copy = draftOf(directory, await staysInPlace(directory));
  const remove = (): Promise<void> => rm(copy, { recursive: true, force: true });
  try {
    await copyStore(directory, copy, { isRebuilt, isForReading: true });
    return await openLevelStore({ ...options, path: copy }, remove, isRebuilt ? openIntactPart : undefined);
  } catch (error) {
    await remove();
    throw openingError(directory, error);
  }
}

/** A rebuilt copy that has every record, or a new store with the vote that the node keeps. */
const copyOf = (directory: string, isMounted = false): string => (isMounted ? join(directory, mountedCopy) : `${directory}.repaired`);
/** A copy that is not complete yet, or only for reading. No start may take it for the store. */
const draftOf = (directory: string, isMounted = false): string => (isMounted ? join(directory, mountedDraft) : `${directory}.copy`);

const alone = 'this node knows no other voter that repairs it';

/** The store of a cluster's only voter is lost. Only an operator may decide to start with an empty one. */
function lost(dataDir: string): StorageError {
  const store = join(dataDir, 'store');
  const steps = [
    'if its disk is not mounted, mount it and start the node again',
    'if the cluster has other voters, start this node with --join and a token of `quorate member token`',
    'if it has only learners, run `quorate dr promote` on one of them',
    `if it has no other node and a file is left in ${join(store, snapshotsDirectory)}, \`quorate dr promote --data-dir ${dataDir}\` saves that snapshot`,
    `otherwise restore ${store} from a backup, or, if \`cluster init\` made this node, remove ${['store', ...traces, 'peers.json'].join(', ')} in ${dataDir}, and create an empty file unused there, to start with an empty cluster`,
  ];
  return new StorageError('damaged', `the store ${store} is lost, and ${alone}: ${steps.join('; ')}.`);
}

/** The store of a cluster's only voter is damaged. */
function unrepaired(dataDir: string, error: StorageError): StorageError {
  const steps = [
    `if the cluster has other voters, move ${join(dataDir, 'store')} elsewhere and start this node with --join and a token of \`quorate member token\``,
    `otherwise \`quorate dr promote --data-dir ${dataDir}\` saves what is intact; a learner or a backup may have more`,
  ];
  return new StorageError('damaged', `${error.message.replace(/\.$/, '')}, and ${alone}: ${steps.join('; ')}.`, { cause: error });
}

/** Files that a start creates once there is a store. A copy of the directory may have only some of them. */
const traces = [markerName, startsName, 'seal.key'];

/** Reads the marker beside the store: whether there was a store, and its last opening. */
async function readMarker(path: string): Promise<{ readonly hadStore: boolean; readonly last: Opening | undefined }> {
  const last = openingIn(await readIfThere(path));
  const found = await Promise.all(traces.map((name) => isThere(join(dirname(path), name))));
  return { hadStore: found.includes(true), last };
}

async function moveAside(dataDir: string, directory: string, logger: Logger | undefined): Promise<string> {
  if (await staysInPlace(directory)) return moveContents(directory);
  const numbers = await damagedStores(dataDir);
  const pathOf = (number: number): string => join(dataDir, damagedName(number));
  for (const number of numbers.slice(0, Math.max(0, numbers.length - maxDamagedKept + 1))) {
    logger?.warn({ path: pathOf(number) }, `deleting the oldest damaged store; the last ${maxDamagedKept} are kept`);
    await rm(pathOf(number), { recursive: true });
  }
  const aside = pathOf((numbers.at(-1) ?? 0) + 1);
  await rename(directory, aside);
  await syncPath(dataDir);
  return aside;
}

/** A file that only reserves space. It lies in the store, which may be a mount of its own. */
const reserveName = join('store', 'reserve');
const reserveBytes = 64 * 1024 * 1024;

/** Free space on the disk of the store, which may be a mount of its own. */
export async function freeBytes(dataDir: string): Promise<number> {
  const { bavail, bsize } = await statfs(join(dataDir, 'store')).catch(() => statfs(dataDir));
  return bavail * bsize;
}

/** Writes the reserve if there is none. `makeRoom` deletes it when a node has no space to start. */
export async function keepReserve(dataDir: string): Promise<void> {
  const path = join(dataDir, reserveName);
  if (!(await isThere(path))) await writeDurably(path, new Uint8Array(reserveBytes));
}

const dropReserve = (dataDir: string): Promise<void> => rm(join(dataDir, reserveName), { force: true });

/** Frees space for a start on a full disk. Deletes damaged stores first, from the oldest on, then the reserve. */
async function makeRoom(dataDir: string, logger: Logger | undefined): Promise<void> {
  // Left by a process that ended while it wrote the reserve.
  await rm(join(dataDir, `${reserveName}.new`), { force: true });
  const damaged = (await damagedStores(dataDir)).map((number) => damagedName(number));
  for (const name of [...damaged, join('store', mountedAside), reserveName]) {
    if ((await freeBytes(dataDir)) >= startBytes) return;
    if (!(await isThere(join(dataDir, name)))) continue;
    logger?.warn({ path: join(dataDir, name) }, 'the disk is full; deleting this to free space');
    await rm(join(dataDir, name), { recursive: true, force: true });
  }
}

/** @throws Error if this process may not look, so that a store of another user doesn't pass for a lost one. */
const isThere = (path: string): Promise<boolean> =>
  access(path).then(
    () => true,
    (error: unknown) => {
      if (codeOf(error) === 'ENOENT') return false;
      throw error;
    },
  );

const damagedName = (number: number): string => `store.damaged-${number}`;

/** The number of damaged stores that are kept, beside the store or within it. */
export const countDamagedStores = async (dataDir: string): Promise<number> =>
  (await damagedStores(dataDir)).length + Number(await isThere(join(dataDir, 'store', mountedAside)));

/** Numbers of the damaged stores beside the store, oldest first. */
async function damagedStores(dataDir: string): Promise<readonly number[]> {
  const names = await readdir(dataDir);
  return names.flatMap((name) => /^store\.damaged-(\d{1,9})$/.exec(name)?.slice(1).map(Number) ?? []).toSorted((a, b) => a - b);
}
