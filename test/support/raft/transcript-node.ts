import type { RaftOptions } from '../../../src/raft/config.ts';
import type { Configuration, Entry, HardState, Outgoing, Position, SnapshotMeta } from '../../../src/raft/messages.ts';
import { Raft } from '../../../src/raft/raft.ts';
import { isAsNew } from '../../../src/raft/raft-log.ts';
import type { Ready, SnapshotReceived } from '../../../src/raft/ready.ts';
import { rejoinCodeOf } from '../../../src/raft/rejoin-state.ts';
import { sayConfiguration, sayEntries, sayHardState, sayMessage } from './transcript-words.ts';

/** Chunks in every snapshot here: more than one, so that their order shows. */
const chunks = 2;

interface Snapshot {
  readonly meta: SnapshotMeta;
  readonly commands: readonly string[];
}

export interface Surroundings {
  readonly nowMs: () => number;
  readonly say: (line: string) => void;
  readonly send: (outgoing: Outgoing) => void;
  readonly onApply?: (entry: Entry) => void;
  /** Called just before each write. */
  readonly onSave?: () => void;
}

export interface Disk {
  readonly hardState: HardState;
  readonly compacted: Position;
  readonly entries: readonly Entry[];
}

/** The losses that a node can find at its start, named as in `RejoinState`. */
export const losses = ['lost-disk', 'lost-log', 'maybe-new', 'empty-volume'] as const;
export type Loss = (typeof losses)[number];

/**
 * A production `Raft` with a disk and a state machine in memory. Describes all events to `say`, and passes messages to
 * `send`.
 */
export class TranscriptNode {
  raft: Raft;
  /** The contents of the state machine. */
  commands: string[] = [];
  /** While true, the node takes inputs but does no work, so that several inputs share a turn. */
  isBusy = false;
  surroundings: Surroundings;
  readonly options: RaftOptions;
  readonly #founders: Configuration;
  #hardState: HardState = { currentTerm: 0, votedFor: undefined, rejoining: 0, commitIndex: 0 };
  #entries: Entry[] = [];
  #compacted = { index: 0, term: 0 };
  #snapshot: Snapshot | undefined;
  #arriving: Uint8Array[] = [];
  #standing = '';
  #losses = 0;
  /** The power fails just before this write, counted from the next one; 0: never. */
  #fatalSave = 0;

  constructor(options: RaftOptions, founders: Configuration, surroundings: Surroundings) {
    this.options = options;
    this.#founders = founders;
    this.surroundings = surroundings;
    this.raft = this.#load();
    this.#standing = this.#sayStanding();
  }

  get disk(): Disk {
    return { hardState: this.#hardState, compacted: this.#compacted, entries: this.#entries };
  }

  /** Makes the power fail just before a coming write; 1 is the next. The node then restarts. */
  crashBefore(save: number): void {
    this.#fatalSave = save;
  }

  /** Restarts with the store that `src/storage/opening.ts` begins after such a loss. */
  lose(loss: Loss): void {
    const old = this.#hardState;
    const { index, term } = this.#entries.at(-1) ?? this.#compacted;
    const held = old.held === undefined || isAsNew({ index, term }, old.held) ? { index, term } : old.held;
    // A node that has not recovered from a lost disk has no vote to keep.
    const kind = loss === 'lost-log' && old.rejoining > 0 ? 'lost-disk' : loss;
    const kept = kind === 'lost-log' ? { ...old, held } : { currentTerm: 0, votedFor: undefined };
    this.#hardState = { ...kept, commitIndex: 0, rejoining: rejoinCodeOf({ kind, nonce: ++this.#losses }) };
    this.#entries = [];
    this.#compacted = { index: 0, term: 0 };
    this.#snapshot = undefined;
    this.restart();
  }

  /** Restarts with the data on the disk only. */
  restart(): void {
    this.raft = this.#load();
    this.commands = [...(this.#snapshot?.commands ?? [])];
    this.#arriving = [];
    this.noteStanding();
  }

  /** Takes a snapshot of the applied entries and compacts the log up to there. */
  compact(): void {
    const index = this.raft.appliedIndex;
    const meta = { index, term: this.raft.termAt(index) ?? 0, configuration: this.raft.configuration, chain: new Uint8Array(32) };
    this.#snapshot = { meta, commands: [...this.commands] };
    this.raft.snapshotTaken(meta);
    this.#compacted = this.raft.compact(index, 0);
    this.#entries = this.#entries.filter((entry) => entry.index > this.#compacted.index);
    this.#say(`${this.raft.id} compacts up to ${this.#compacted.index}/${this.#compacted.term}`);
  }

  /** Does the outstanding work in the order that `Ready` requires. Returns false if there was none. */
  work(): boolean {
    this.noteStanding();
    if (this.isBusy) return false;
    const { nowMs } = this.surroundings;
    let worked = false;
    for (let ready = this.raft.takeReady(nowMs()); ready !== undefined; ready = this.raft.takeReady(nowMs())) {
      worked = true;
      this.#handle(ready);
      this.noteStanding();
    }
    return worked;
  }

  /** Reports the role, term and leader if they have changed. */
  noteStanding(): void {
    const standing = this.#sayStanding();
    if (standing !== this.#standing) this.#say(standing);
    this.#standing = standing;
  }

  #sayStanding(): string {
    const { id, role, term, leader } = this.raft;
    return `${id} is ${role} in term ${term}${role === 'follower' ? ` of ${leader ?? 'nobody'}` : ''}`;
  }

  #load(): Raft {
    const snapshot = this.#snapshot?.meta;
    const raft = new Raft(this.options, {
      hardState: this.#hardState,
      configuration: snapshot?.configuration ?? this.#founders,
      snapshot: snapshot ?? { index: 0, term: 0 },
      compacted: this.#compacted,
      entries: this.#entries,
      appliedIndex: snapshot?.index ?? 0,
    });
    if (snapshot !== undefined) raft.snapshotTaken(snapshot);
    return raft;
  }

  #handle(ready: Ready): void {
    const { id } = this.raft;
    for (const outgoing of ready.messages) this.#leave(outgoing);
    this.#sendChunks(ready);
    for (const entry of ready.committedEntries) this.#apply(entry);
    if (ready.hardState !== undefined || ready.entries.length > 0 || ready.snapshotChunk !== undefined) {
      this.surroundings.onSave?.();
      if (this.#fatalSave > 0 && --this.#fatalSave === 0) {
        this.#say(`${id} crashes before it saves`);
        this.restart();
        return;
      }
      this.#save(ready);
    }
    for (const outgoing of ready.messagesAfterSave) {
      if (outgoing.to !== id) this.#leave(outgoing);
      else this.raft.step(id, outgoing.message);
    }
    for (const { context, index } of ready.readStates) this.#say(`${id} may answer read ${context} at ${index}`);
    for (const context of ready.readsRefused) this.#say(`${id} refuses read ${context}`);
  }

  #save({ hardState, entries, snapshotChunk }: Ready): void {
    const { id } = this.raft;
    if (hardState !== undefined) {
      this.#hardState = hardState;
      this.#say(`${id} saves ${sayHardState(hardState)}`);
    }
    const [first] = entries;
    if (first !== undefined) {
      this.#entries = [...this.#entries.filter((old) => old.index < first.index), ...entries];
      this.#say(`${id} saves ${sayEntries(entries)}`);
    }
    if (snapshotChunk !== undefined) this.#receive(snapshotChunk);
  }

  #apply(entry: Entry): void {
    this.#say(`${this.raft.id} applies ${sayEntries([entry])}`);
    this.surroundings.onApply?.(entry);
    if (entry.kind === 'command') this.commands.push(new TextDecoder().decode(entry.data));
    if (entry.kind === 'configuration') this.#say(`${this.raft.id} has ${sayConfiguration(this.raft.applyConfigChange(entry))}`);
  }

  #sendChunks({ snapshotSends }: Ready): void {
    for (const send of snapshotSends) {
      const { to, term, snapshot, chunk } = send;
      const bytes = new TextEncoder().encode(JSON.stringify(this.#snapshot?.commands ?? []));
      const size = Math.ceil(bytes.length / chunks);
      const data = bytes.slice(chunk * size, (chunk + 1) * size);
      this.#leave({ to, message: { type: 'InstallSnapshot', term, snapshot, chunk, chunks, data } });
      this.raft.reportSnapshot(send, { bytes: data.length, chunks });
    }
  }

  #receive({ snapshot, chunk, data }: SnapshotReceived): void {
    this.#say(`${this.raft.id} saves chunk ${chunk + 1} of snapshot ${snapshot.index}/${snapshot.term}`);
    this.#arriving = chunk === 0 ? [data] : [...this.#arriving, data];
    if (chunk < chunks - 1) return;
    const commands: unknown = JSON.parse(new TextDecoder().decode(Uint8Array.from(this.#arriving.flatMap((part) => [...part]))));
    this.commands = Array.isArray(commands) ? commands.map(String) : [];
    this.#snapshot = { meta: snapshot, commands: [...this.commands] };
    this.#entries = [];
    this.#compacted = { index: snapshot.index, term: snapshot.term };
    this.#say(`${this.raft.id} has ${sayConfiguration(snapshot.configuration)} and state [${this.commands.join(' ')}]`);
  }

  #leave(outgoing: Outgoing): void {
    this.#say(`${this.raft.id} -> ${outgoing.to} ${sayMessage(outgoing.message)}`);
    this.surroundings.send(outgoing);
  }

  #say(line: string): void {
    this.surroundings.say(line);
  }
}
