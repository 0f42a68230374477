import { randomInt } from 'node:crypto';
import { join } from 'node:path';
import { assert } from '../../core/assert.ts';
import type { NodeId, Term } from '../../core/ids.ts';
import type { Logger } from '../../core/logger.ts';
import type { Entry } from '../../raft/messages.ts';
import type { CertificateGuard } from '../../replica/guarded/certificate-guard.ts';
import { Flaw } from '../../state/field.ts';
import { ClusterState } from '../../state/state.ts';
import { upgradeThis } from '../../state/versions.ts';
import { readReadable } from '../../storage/files.ts';
import { snapshotsDirectory } from '../../storage/level-engine.ts';
import { openNodeStore, openToRead } from '../../storage/node-store.ts';
import { chunkHeaderBytes, decodeChunk } from '../../storage/records.ts';
import { damaged, StorageError } from '../../storage/storage-error.ts';
import { filesOf } from '../../storage/store-copy.ts';
import type { HistoryRecord } from '../../tasks/history-records.ts';
import { decodeEntry } from '../../wire/commands.ts';
import { chunkLength, decodeSnapshot } from '../../wire/snapshot.ts';
import { foundingConfiguration, type Genesis, guardOf } from '../members/genesis.ts';
import { importHistory } from './founding-history.ts';
import { type SavedState, writeFounding } from './founding-writes.ts';
import { loadState } from './snapshot-reading.ts';

/** The whole content of a stopped node. */
export interface StoppedLog extends SavedState {
  /**
   * The term of the last entry. Of several logs, the most up-to-date one (by term, then by index) holds every write
   * that a majority acknowledged.
   */
  readonly term: Term;
  /** The log is known to be committed up to here. */
  readonly commitIndex?: number;
  /** The voters at the end of the log. Unknown if only a snapshot's file is left. */
  readonly voters?: readonly NodeId[];
  /** The node lost its disk and has not received everything again. */
  readonly isIncomplete: boolean;
  /** Says what is damaged, if this is only the intact part of a store. */
  readonly damage?: string | undefined;
  /** The state is that of a snapshot whose record in the database is lost. Its term may be higher than `term`. */
  readonly isSnapshotOnly?: true;
}

/** The location and owner of a node's store. */
interface StorePlace {
  readonly dataDir: string;
  readonly genesis: Genesis;
  readonly nodeId: NodeId;
  readonly logger?: Logger | undefined;
}

/**
 * Writes the store and the history of a new cluster's first node, which is its only voter. Members, addresses and
 * tokens of the old cluster are left out, because its nodes don't belong to the new one. The seats of `saved` get new
 * fences. They also lie above those of a chain of `earlierRecoveries` clusters, each made from the one before.
 *
 * @throws StorageError; SnapshotFileError if the history is damaged.
 */
export async function foundStore(
  { dataDir, genesis, nodeId, logger }: StorePlace,
  saved: SavedState,
  earlierRecoveries = 0,
): Promise<void> {
  const identity = { clusterId: genesis.clusterId, nodeId };
  const { store, state: found } = await openNodeStore({ dataDir, identity, isAlone: true, nonce: lossNumber, logger });
  try {
    assert(found.snapshot === undefined && found.entries.length === 0, 'a cluster is founded in an empty store');
    if (saved.history !== undefined)
      await importHistory({ dataDir, clusterId: genesis.clusterId }, saved.history.source, saved.history.owner);
    await writeFounding(store, identity, saved, { unixMs: Date.now(), earlierRecoveries });
  } finally {
    await store.close();
  }
}

/**
 * Reads the whole content of a stopped node: its snapshot and its log. The log may include entries that were not
 * committed; the outcome of their requests is unknown. It includes those that a majority acknowledged. A node that lost
 * its disk may have received most of it again. Of a damaged store, the log ends before the first damage. The caller
 * holds the directory's lock (`lockDirectory`). The log's records for the history are appended to `kept`.
 *
 * @throws StorageError if nothing of the store can be used, or if it is another node's.
 */
export async function readStoredLog(place: StorePlace, kept?: HistoryRecord[]): Promise<StoppedLog> {
  const directory = join(place.dataDir, 'store');
  const read = await readThroughDatabase(place, kept).catch((error: unknown) => {
    if (error instanceof StorageError && error.code === 'damaged') return error;
    throw error;
  });
  const [log, damage] = read instanceof StorageError ? [undefined, read.message] : [read, read.damage];
  if (log !== undefined && damage === undefined && log.index > 0) return log;
  const state = await looseSnapshot(directory);
  if (state !== undefined && state.index > (log?.index ?? 0)) {
    const found = damage ?? damaged(directory, 'its database is missing').message;
    // The file doesn't name its term. That of an earlier entry is not higher.
    return { state, index: state.index, term: log?.term ?? 0, isIncomplete: false, damage: found, isSnapshotOnly: true };
  }
  if (read instanceof StorageError) throw unusable(read);
  return read;
}

function unusable(error: StorageError): StorageError {
  const found = `${error.message.replace(/\.$/, '')}; it has neither an intact snapshot nor a readable log from the first entry on`;
  return new StorageError('damaged', `${found}: recover another node, or restore a snapshot file.`, { cause: error });
}

async function readThroughDatabase({ dataDir, genesis, nodeId, logger }: StorePlace, kept?: HistoryRecord[]): Promise<StoppedLog> {
  const identity = { clusterId: genesis.clusterId, nodeId };
  // If there is no store, this opens an empty one, which must not look like a new node's.
  const options = { directory: join(dataDir, 'store'), identity, logger, rejoining: lossNumber() };
  const { store, state: stored, damage } = await openToRead(options);
  try {
    const state = await loadState(store, stored, genesis);
    const {
      index: from,
      term,
      configuration,
    } = stored.snapshot?.meta ?? { index: 0, term: 0, configuration: foundingConfiguration(genesis) };
    const guard = guardOf(genesis);
    guard.restore(state.epochs.all(), configuration);
    const entries = stored.entries.filter((entry) => entry.index > from);
    for (const entry of entries) applyEntry(state, entry, guard, kept);
    const last = entries.at(-1) ?? { index: from, term };
    const voters = guard.current.members.map((voter) => voter.nodeId);
    const isIncomplete = stored.hardState.rejoining !== 0;
    return {
      state,
      index: last.index,
      term: last.term,
      commitIndex: stored.hardState.commitIndex,
      voters,
      isIncomplete,
      damage: damage?.message,
    };
  } finally {
    await store.close();
  }
}

/** Applies an entry like a running node: with a valid certificate it carries out a decision, otherwise it skips it. */
function applyEntry(state: ClusterState, entry: Entry, guard: CertificateGuard, kept?: HistoryRecord[]): void {
  if (entry.kind === 'command') {
    const batch = decodeEntry(entry.data);
    batch?.commands.forEach((command, i) => {
      if (command instanceof Flaw && command.isNewer) throw new Error(upgradeThis('read the log', command.detail));
      if (!(command instanceof Flaw)) state.apply(entry.index - entry.count + 1 + i, batch.ts, command, [], kept);
    });
  } else if (entry.kind === 'guarded') {
    const judged = guard.judge(entry.data, state.epochs.current);
    if (judged.ok) state.enact(entry.index, judged.ts, judged.command, [], kept);
  } else if (entry.kind === 'configuration' && guard.enter(entry)) {
    const link = guard.takeLink(entry.index);
    if (link !== undefined) state.enterEpoch(link);
  }
}

const lossNumber = (): number => randomInt(1, 2 ** 47);

/**
 * The latest state in the snapshot files of a store, read without its database. A snapshot holds only committed writes,
 * each chunk has a checksum, and the last record shows that none is missing.
 */
async function looseSnapshot(directory: string): Promise<ClusterState | undefined> {
  let latest: ClusterState | undefined;
  for (const name of await filesOf(directory, snapshotsDirectory)) {
    const state = stateIn(await readReadable(join(directory, name)));
    if (state !== undefined && state.index > (latest?.index ?? 0)) latest = state;
  }
  return latest;
}

/** Undefined if the file is damaged or unfinished. */
function stateIn(file: Uint8Array): ClusterState | undefined {
  const state = ClusterState.restoring();
  try {
    for (let chunk = 0, at = 0; at < file.length; chunk++) {
      const length = chunkHeaderBytes + chunkLength(file.subarray(at + chunkHeaderBytes));
      const data = decodeChunk(chunk, file.subarray(at, at + length));
      if (data === undefined) return undefined;
      for (const record of decodeSnapshot([data])) state.take(record);
      at += length;
    }
    return state.finish();
  } catch (error) {
    if (error instanceof RangeError) return undefined;
    throw error;
  }
}
