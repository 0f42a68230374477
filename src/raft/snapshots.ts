import type { NodeId, Term } from '../core/ids.ts';
import { validateConfiguration } from './configuration.ts';
import type { InstallSnapshot, SnapshotMeta } from './messages.ts';
import { maxNumber } from './terms.ts';

/** False for a snapshot that no leader of this term can have. The log could not continue from it. */
export const isCredibleSnapshot = ({ index, term, configuration }: SnapshotMeta, now: Term): boolean =>
  index <= maxNumber && term <= now && validateConfiguration(configuration) === undefined;

/** Checks each chunk right before it is saved. If it returns false, the transfer of the snapshot starts over. */
export type ChunkFilter = (from: NodeId, message: InstallSnapshot) => boolean;

/** The newest durable snapshot of this node, and the one that is arriving from a leader (§7). */
export class Snapshots {
  #newest: SnapshotMeta | undefined;
  #arriving: { readonly meta: SnapshotMeta; next: number } | undefined;

  get newest(): SnapshotMeta | undefined {
    return this.#newest;
  }

  taken(meta: SnapshotMeta): void {
    if (this.#newest === undefined || meta.index >= this.#newest.index) this.#newest = meta;
  }

  /**
   * The chunk of this snapshot that is wanted next. A first chunk, or one of another snapshot, restarts from scratch.
   */
  wanted(meta: SnapshotMeta, chunk: number): number {
    if (this.#arriving?.meta.index !== meta.index || this.#arriving.meta.term !== meta.term || chunk === 0)
      this.#arriving = { meta, next: 0 };
    return this.#arriving.next;
  }

  /** The wanted chunk was accepted; returns the next. */
  advance(): number {
    return this.#arriving === undefined ? 0 : ++this.#arriving.next;
  }

  abandon(): void {
    this.#arriving = undefined;
  }

  /** The arriving snapshot is complete. */
  arrived(meta: SnapshotMeta): void {
    this.#arriving = undefined;
    this.#newest = meta;
  }
}
