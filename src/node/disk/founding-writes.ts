import { assert } from '../../core/assert.ts';
import type { LogIndex, NodeId } from '../../core/ids.ts';
import { nodeHashes } from '../../crypto/node.ts';
import { configurationOf } from '../../raft/configuration.ts';
import { genesisChain } from '../../replica/audit/log-chain.ts';
import { forNewCluster } from '../../state/snapshot/snapshot.ts';
import type { ClusterState } from '../../state/state.ts';
import { type RecoveryMoment, skipAhead } from '../../state/successor.ts';
import type { RaftStore, SaveBatch } from '../../storage/store.ts';
import { snapshotChunkBytes } from '../../wire/limits.ts';
import { encodeSnapshot } from '../../wire/snapshot.ts';
import type { SavedHistory } from './history-file.ts';

/** A state and its log index, from which a new cluster can continue. */
export interface SavedState {
  readonly state: ClusterState;
  readonly index: LogIndex;
  readonly history?: SavedHistory | undefined;
}

/** A new cluster has its own id, so its terms restart, however high a fault or an attacker drove the old ones. */
const firstTerm = 1;

/** The part of `foundStore` that needs no files: it fills an open, empty store. @throws StorageError */
export async function writeFounding(
  store: RaftStore,
  { clusterId, nodeId }: { readonly clusterId: string; readonly nodeId: NodeId },
  { state, index }: SavedState,
  recovery: RecoveryMoment,
  chunkBytes = snapshotChunkBytes,
): Promise<void> {
  const first = skipAhead(state, index, recovery);
  state.skipTo(first);
  const snapshot = { index: first, term: firstTerm, configuration: configurationOf([nodeId]), chain: genesisChain(nodeHashes, clusterId) };
  const hardState = { currentTerm: firstTerm, votedFor: undefined, commitIndex: snapshot.index, rejoining: 0 };
  let chunk = 0;
  let data: Uint8Array | undefined;
  // Writes one chunk behind, because the last one, which makes the snapshot current, must be marked as the last.
  for (const next of encodeSnapshot(forNewCluster(state.snapshot()), chunkBytes)) {
    if (data !== undefined) await save(store, { snapshotChunk: { snapshot, chunk, chunks: chunk + 2, data } });
    if (data !== undefined) chunk++;
    data = next;
  }
  assert(data !== undefined, 'a snapshot has a chunk');
  await save(store, { hardState, snapshotChunk: { snapshot, chunk, chunks: chunk + 1, data } });
}

const save = (store: RaftStore, batch: SaveBatch): Promise<void> =>
  new Promise((resolve, reject) => {
    store.save(batch, (error) => {
      if (error === undefined) resolve();
      else reject(error);
    });
  });
