import type { NodeId } from '../core/ids.ts';
import type { Clock, Timers } from '../core/time.ts';
import type { ClusterState } from '../state/state.ts';
import type { BlockStore, BlockStoreParts } from './block-store.ts';
import type { Drafts } from './drafts.ts';

/** The environment of a node's history. */
export interface HistoryPorts extends BlockStoreParts {
  readonly clusterId: string;
  /** The clusters from which this node was promoted. */
  readonly formerIds: readonly string[];
  readonly clusterTag: number;
  readonly clock: Pick<Clock, 'monotonicMs'>;
  readonly timers: Timers;
  /** The applied state. A snapshot may replace it at any time. */
  readonly state: () => Pick<ClusterState, 'history' | 'ts'>;
  /** The log's time as it would be now. Only reads use it: no record is deleted by one node's clock. */
  readonly logTs: () => number;
  /** False while this node's log or state is known to differ from the others'. */
  readonly isSound: () => boolean;
  /** The free space of the disk, and what the log needs of it. */
  readonly space: () => { readonly freeBytes: number; readonly neededBytes: number; readonly isShort: boolean };
  /** The other members that this node hears. */
  readonly heard: () => readonly NodeId[];
  readonly send: (to: NodeId, frame: Uint8Array) => void;
}

/** Everything that the parts of a history share. */
export interface HistoryContext extends HistoryPorts {
  readonly store: BlockStore;
  readonly drafts: Drafts;
}
