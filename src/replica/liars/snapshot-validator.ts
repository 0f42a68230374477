import type { LogIndex } from '../../core/ids.ts';
import { versionWith } from '../../core/state-rules.ts';
import type { EpochRecord } from '../../state/members.ts';
import type { SnapshotRecord } from '../../state/snapshot/snapshot-fields.ts';
import { checkNewRules } from '../../state/snapshot/work-records.ts';
import { ClusterState, type Restoring } from '../../state/state.ts';
import { LaterState } from '../../state/versions.ts';
import type { Rule } from '../../tasks/rule.ts';
import { maxChunkBytes, snapshotChunkBytes } from '../../wire/limits.ts';
import { pack } from '../../wire/pack.ts';
import { decodeSnapshot } from '../../wire/snapshot.ts';
import { restoringForeign } from './contradictions.ts';

/** The largest record that fits into any chunk, after the other records and two lengths. */
const maxRecordBytes = maxChunkBytes - snapshotChunkBytes - 8;

/**
 * Reads a leader's snapshot as its chunks arrive, only to see that it can be read. A node that had replaced its state
 * by an unreadable one could not start again.
 */
export class SnapshotValidator {
  readonly #leastVersion: number;
  /** Undefined if this node can't know which rules an earlier release has left. */
  readonly #ownRules: readonly Rule[] | undefined;
  readonly #isTrusted: boolean;
  /** Only until it is complete, to save memory. */
  #state: Restoring | undefined;
  #epochs: readonly EpochRecord[] | undefined;
  #index: LogIndex = 0;
  #ts = 0;

  /**
   * @param own the state of this node. Its version never falls.
   * @param isTrusted no member may lie. Then a state of a later release stops this node, and is no flaw.
   */
  constructor(own: ClusterState, isTrusted: boolean) {
    this.#state = isTrusted ? ClusterState.restoring() : restoringForeign();
    this.#leastVersion = own.version;
    this.#ownRules = isTrusted || own.version < versionWith.boundedRules || own.index === 0 ? undefined : own.rules.rules;
    this.#isTrusted = isTrusted;
  }

  /** All epochs of the state, once they have arrived. They come first, but in state version 1. */
  get epochs(): readonly EpochRecord[] | undefined {
    return this.#epochs;
  }

  /** The index of the last command that the state has applied, as it says itself. */
  get index(): LogIndex {
    return this.#index;
  }

  /** The time of that command. */
  get ts(): number {
    return this.#ts;
  }

  /** Returns the flaw of the next chunk, if it has one. */
  take(data: Uint8Array): string | undefined {
    // Each byte that isn't UTF-8 is written again as three.
    const mayOutgrow = !this.#isTrusted && 3 * data.length > maxRecordBytes;
    return this.#flawIn(() => {
      for (const record of decodeSnapshot([data])) {
        if (mayOutgrow && pack(record).length > maxRecordBytes) throw new RangeError('a record is too large');
        if (this.#state !== undefined) this.#take(record, this.#state);
      }
    });
  }

  /** Frees the state once its epochs are known, and trusts the rest. */
  trustRest(): void {
    if (this.#epochs !== undefined) this.#state = undefined;
  }

  /** Returns the flaw of a state whose last chunk has arrived, if it has one. */
  finish(): string | undefined {
    const state = this.#state;
    this.#state = undefined;
    return this.#flawIn(() => {
      if (state !== undefined) this.#epochs = state.finish().epochs.all();
    });
  }

  #take(record: SnapshotRecord, state: Restoring): void {
    if (this.#ownRules !== undefined) checkNewRules(record, this.#ownRules);
    state.take(record);
    const { version, epochs, index, ts } = state.soFar;
    this.#index = index;
    this.#ts = ts;
    if (version < this.#leastVersion) throw new RangeError(`it has state version ${version}, and this node has ${this.#leastVersion}`);
    const [kind] = record;
    if (version < versionWith.snapshotHead || kind === 'state') return;
    if (kind !== 'epoch') this.#epochs ??= epochs.all();
    else if (this.#epochs !== undefined) throw new RangeError('an epoch follows other records');
  }

  #flawIn(read: () => void): string | undefined {
    try {
      read();
      return undefined;
    } catch (error) {
      if (error instanceof LaterState && this.#isTrusted) throw error;
      return error instanceof Error ? `it can't be read: ${error.message}` : 'it is malformed';
    }
  }
}
