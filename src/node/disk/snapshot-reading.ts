import type { LogIndex } from '../../core/ids.ts';
import { StorageError } from '../../storage/storage-error.ts';
import type { Genesis } from '../members/genesis.ts';
import type { RaftStore, StoredState } from '../../storage/store.ts';
import { tellsSecret } from '../../state/snapshot/snapshot.ts';
import type { SnapshotRecord } from '../../state/snapshot/snapshot-fields.ts';
import { ClusterState } from '../../state/state.ts';
import { foundingToken } from '../../state/tokens.ts';
import { decodeSnapshot, encodeSnapshot } from '../../wire/snapshot.ts';

/**
 * Reads a chunk of the store's current snapshot. Rejects if the snapshot at `index` was replaced or has no such chunk.
 */
export function readChunk(
  store: Pick<RaftStore, 'readChunk'>,
  index: LogIndex,
  chunk: number,
): Promise<{ readonly data: Uint8Array; readonly chunks: number }> {
  return new Promise((resolve, reject) => {
    store.readChunk(index, chunk, (error, data, chunks) => {
      if (data === undefined || chunks === undefined)
        reject(error ?? new Error(`chunk ${chunk} of the snapshot at index ${index} is gone`));
      else resolve({ data, chunks });
    });
  });
}

/** The first chunk of a snapshot, which was read already, and then the others. */
export async function* chunksAfter(
  store: Pick<RaftStore, 'readChunk'>,
  index: LogIndex,
  first: { readonly data: Uint8Array; readonly chunks: number },
): AsyncGenerator<Uint8Array> {
  yield first.data;
  for (let chunk = 1; chunk < first.chunks; chunk++) yield (await readChunk(store, index, chunk)).data;
}

/**
 * Loads the state one chunk at a time, so that it is in memory only once.
 *
 * @throws StorageError `foreign` if this release can't read it. The store has checked the bytes, so this is no damage
 * that other nodes could repair.
 */
export async function loadState(
  store: RaftStore,
  { snapshot }: StoredState,
  { stateVersion = 1, token }: Pick<Genesis, 'stateVersion' | 'token'>,
): Promise<ClusterState> {
  if (snapshot === undefined) {
    const founding = new ClusterState({}, stateVersion);
    if (token !== undefined) founding.tokens.put(foundingToken(token));
    return founding;
  }
  const { index } = snapshot.meta;
  const state = ClusterState.restoring();
  try {
    for (let chunk = 0; chunk < snapshot.chunks; chunk++) {
      for (const record of decodeSnapshot([(await readChunk(store, index, chunk)).data])) state.take(record);
    }
    return state.finish();
  } catch (error) {
    if (!(error instanceof RangeError)) throw error;
    const found = `this version can't read the snapshot at index ${index} (${error.message})`;
    throw new StorageError('foreign', `${found}: start the node with the version that wrote it.`, { cause: error });
  }
}

/** A chunk with no records. */
const noRecords = new Uint8Array(4);

/**
 * The same chunks of a snapshot, without secrets. Clients can download the state without a vote, and may keep their
 * copies unprotected. `see` gets each record.
 */
export async function* withoutSecrets(
  chunks: AsyncIterable<Uint8Array>,
  see?: (record: SnapshotRecord) => void,
): AsyncGenerator<Uint8Array, void, undefined> {
  let leftOut = 0;
  for await (const chunk of chunks) {
    const records: SnapshotRecord[] = [];
    for (const record of decodeSnapshot([chunk])) {
      see?.(record);
      if (tellsSecret(record)) leftOut++;
      // The last record counts those before it.
      else records.push(record[0] === 'end' ? ['end', Number(record[1]) - leftOut] : record);
    }
    const [kept = noRecords] = encodeSnapshot(records, Infinity);
    yield kept;
  }
}
