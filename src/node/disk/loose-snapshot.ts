import { join } from 'node:path';
import { ClusterState } from '../../state/state.ts';
import { readReadable } from '../../storage/files.ts';
import { snapshotsDirectory } from '../../storage/level-engine.ts';
import { chunkHeaderBytes, decodeChunk } from '../../storage/records.ts';
import { filesOf } from '../../storage/store-copy.ts';
import { chunkLength, decodeSnapshot } from '../../wire/snapshot.ts';

/**
 * The latest state in the snapshot files of a store, read without its database. A snapshot holds only committed writes,
 * each chunk has a checksum, and the last record shows that none is missing.
 */
export async function looseSnapshot(directory: string): Promise<ClusterState | undefined> {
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
