import type { LogIndex, NodeId } from '../core/ids.ts';
import type { Outgoing, RaftMessage } from './messages.ts';
import type { EntryRead, Ready, ReadState, SnapshotReceived, SnapshotSend } from './ready.ts';

type FromLog = Pick<Ready, 'hardState' | 'entries' | 'committedEntries'>;

/** Collects a node's output until the next `Ready`. */
export class Outbox {
  #messages: Outgoing[] = [];
  #messagesAfterSave: Outgoing[] = [];
  #snapshotChunk: SnapshotReceived | undefined;
  #snapshotSends: SnapshotSend[] = [];
  #entryReads: EntryRead[] = [];
  #readStates: ReadState[] = [];
  #readsRefused: number[] = [];

  /** A leader's messages need no write of its own (thesis §10.2.1). */
  send(to: NodeId, message: RaftMessage): void {
    this.#messages.push({ to, message });
  }

  /** Any other node's messages promise what must be durable first. */
  sendAfterSave(to: NodeId, message: RaftMessage): void {
    this.#messagesAfterSave.push({ to, message });
  }

  sendChunk(send: SnapshotSend): void {
    this.#snapshotSends.push(send);
  }

  readEntries(read: EntryRead): void {
    this.#entryReads.push(read);
  }

  /** True while a received chunk waits to be saved. A `Ready` carries at most one chunk. */
  get hasChunk(): boolean {
    return this.#snapshotChunk !== undefined;
  }

  saveChunk(chunk: SnapshotReceived): void {
    this.#snapshotChunk = chunk;
  }

  answerRead(context: number, index: LogIndex): void {
    this.#readStates.push({ context, index });
  }

  refuseRead(context: number): void {
    this.#readsRefused.push(context);
  }

  get isEmpty(): boolean {
    const waiting =
      this.#messages.length +
      this.#messagesAfterSave.length +
      this.#snapshotSends.length +
      this.#entryReads.length +
      this.#readStates.length +
      this.#readsRefused.length;
    return waiting === 0 && !this.hasChunk;
  }

  /** Hands over all output, together with the log's. */
  take({ hardState, entries, committedEntries }: FromLog): Ready {
    const ready = {
      hardState,
      entries,
      messages: this.#messages,
      messagesAfterSave: this.#messagesAfterSave,
      committedEntries,
      snapshotChunk: this.#snapshotChunk,
      snapshotSends: this.#snapshotSends,
      entryReads: this.#entryReads,
      readStates: this.#readStates,
      readsRefused: this.#readsRefused,
    };
    this.#messages = [];
    this.#messagesAfterSave = [];
    this.#snapshotChunk = undefined;
    this.#snapshotSends = [];
    this.#entryReads = [];
    this.#readStates = [];
    this.#readsRefused = [];
    return ready;
  }
}
