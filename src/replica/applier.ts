import { assert, defined } from '../core/assert.ts';
import type { LogIndex, Term } from '../core/ids.ts';
import type { Logger } from '../core/logger.ts';
import type { Entry } from '../raft/messages.ts';
import { notYetKnown, type SessionCommand } from '../state/commands.ts';
import { Flaw } from '../state/field.ts';
import type { CommandResult } from '../state/results.ts';
import type { ClusterState } from '../state/state.ts';
import { upgradeThis } from '../state/versions.ts';
import type { StateEvent } from '../tasks/events.ts';
import type { HistoryRecord } from '../tasks/history-records.ts';
import { decodeEntry } from '../wire/commands.ts';
import type { GuardedLog } from './guarded/guarded-log.ts';
import type { ReplicaCounters, ReplicaPorts } from './replica-options.ts';
import type { TurnScheduler } from './turn-scheduler.ts';

export interface ApplierParts {
  readonly guarded: GuardedLog;
  readonly turns: TurnScheduler;
  readonly clock: ReplicaPorts['clock'];
  readonly counters: ReplicaCounters;
  readonly logger: Logger;
  readonly snapshotBytes: number;
  /** Set for an earlier release of the simulator, which can read the commands that it doesn't know. */
  readonly knownVersion?: number | undefined;
}

/** Told what the log has done to the state. */
export interface ApplierListener {
  /** A command was carried out. Its effects are the `events` from position `from` on. */
  onCommand(index: LogIndex, command: SessionCommand, result: CommandResult, events: readonly StateEvent[], from: number): void;
  onGuarded(entry: Entry, result: CommandResult, effects: readonly StateEvent[]): void;
  /** The state has reached a configuration entry. Raft may have used that configuration for a while. */
  onConfiguration(index: LogIndex): void;
  onEntry(entry: Entry): void;
  /** Some entries were applied. `membersChanged` is set if one of them changed the configuration or the members. */
  onApplied(events: readonly StateEvent[], membersChanged: boolean, kept: readonly HistoryRecord[]): void;
}

/**
 * Limit of commands applied at a time, and of the changes that they make, plus the rest of the last entry: a few
 * milliseconds.
 */
const maxPerSlice = 1_000;
/** Limit of the time for these commands, because some take a thousand times as long as others. */
const sliceMs = 20;
/** Memory that an entry takes beside its data. */
const entryBytes = 128;
/** Limit of the memory of the entries that wait, as a multiple of `snapshotBytes`. */
const maxBacklog = 4;

/**
 * The state machine and its position in the log. Committed entries are applied as they come. If there are too many for
 * one heartbeat interval, the rest waits here and is applied in slices. Entries also wait while a snapshot replaces the
 * state.
 *
 * Configuration changes take effect in Raft at once. A node that didn't know the newest committed configuration might
 * win an election with votes that no longer count.
 */
export class Applier {
  readonly #parts: ApplierParts;
  readonly #listener: ApplierListener;
  #state: ClusterState;
  #index: LogIndex;
  #term: Term;
  #backlog: Entry[] = [];
  /** Position of the next entry in the backlog. */
  #next = 0;
  #bytes = 0;
  #isHeld = false;
  /** Entries after this index wait. */
  #limit: LogIndex = Infinity;
  #isDeferred = false;
  /** The commands of this leader's own entries, by their data. */
  readonly #proposed = new WeakMap<Uint8Array, readonly SessionCommand[]>();

  constructor(parts: ApplierParts, listener: ApplierListener, state: ClusterState, at: { readonly index: LogIndex; readonly term: Term }) {
    this.#parts = parts;
    this.#listener = listener;
    this.#state = state;
    this.#index = at.index;
    this.#term = at.term;
  }

  get state(): ClusterState {
    return this.#state;
  }

  /** Index of the last applied entry. */
  get index(): LogIndex {
    return this.#index;
  }

  get term(): Term {
    return this.#term;
  }

  /** Index of the newest entry that is committed here, applied or not. */
  get committedIndex(): LogIndex {
    return this.#backlog.at(-1)?.index ?? this.#index;
  }

  /** True if every entry committed here is applied, and the state is not about to be replaced. */
  get isUpToDate(): boolean {
    return !this.isStopped && this.#next === this.#backlog.length;
  }

  /** True if the state is about to be replaced. */
  get isStopped(): boolean {
    return this.#isHeld || this.#index === this.#limit;
  }

  /** Size of the data of the entries that wait. */
  get waitingBytes(): number {
    return this.#bytes;
  }

  /** True if Raft uses a configuration that the state has not reached. */
  get hasChangeWaiting(): boolean {
    return this.waiting.some(({ kind }) => kind === 'configuration');
  }

  /**
   * True while so much waits that a follower takes no more entries from the leader of this term. If the applier waits
   * for a leader's state, a new leader may first commit an entry: it gives no state before, and may need this node.
   */
  isOverrun(term: Term): boolean {
    const memory = this.#bytes + entryBytes * (this.#backlog.length - this.#next);
    return memory > maxBacklog * this.#parts.snapshotBytes && (this.#index !== this.#limit || this.#backlog.at(-1)?.term === term);
  }

  /** Notes the commands of an entry that this node proposes, so that it needn't decode them again. */
  expect(data: Uint8Array, commands: readonly SessionCommand[]): void {
    this.#proposed.set(data, commands);
  }

  take(entries: readonly Entry[]): void {
    if (entries.length === 0) return;
    for (const entry of entries) {
      this.#backlog.push(entry);
      this.#bytes += entry.data.length;
      if (entry.kind === 'configuration') this.#parts.guarded.applyConfigChange(entry);
    }
    if (!this.#isDeferred) this.#applySome();
  }

  /** Entries that wait to be applied. */
  get waiting(): readonly Entry[] {
    return this.#backlog.slice(this.#next);
  }

  /** Stops applying while a snapshot replaces the state. Entries that follow it wait for `replace`. */
  hold(): void {
    this.#isHeld = true;
    this.#limit = Infinity;
    this.#backlog = [];
    this.#next = 0;
    this.#bytes = 0;
  }

  /** `onReplaced` is called before the entries that follow the snapshot are applied. */
  replace(state: ClusterState, at: { readonly index: LogIndex; readonly term: Term }, onReplaced: () => void): void {
    assert(this.#isHeld && at.index > this.#index, 'a snapshot is newer than the state');
    this.#state = state;
    this.#index = at.index;
    this.#term = at.term;
    onReplaced();
    this.#isHeld = false;
    this.#limit = Infinity;
    this.#applySome();
  }

  /** Applies nothing after this index until `exchange`. */
  stopAt(index: LogIndex): void {
    assert(index >= this.#index, "applied entries can't be undone");
    this.#limit = index;
    if (!this.#isDeferred) this.#applySome();
  }

  /** Continues from another state at the same index. With a `limit`, it stops there. */
  exchange(state: ClusterState, limit: LogIndex = Infinity): void {
    assert(this.#index === this.#limit, 'a state is replaced only while the applier is stopped at its index');
    this.#state = state;
    this.#limit = limit;
    if (!this.#isDeferred) this.#applySome();
  }

  get #hasNext(): boolean {
    const next = this.#backlog[this.#next];
    return next !== undefined && next.index <= this.#limit;
  }

  #applySome(): void {
    if (!this.#hasNext || this.#isHeld) return;
    const { guarded, turns, clock } = this.#parts;
    const { members } = this.#state;
    const { version } = members;
    const events: StateEvent[] = [];
    const kept: HistoryRecord[] = [];
    let commands = 0;
    let membersChanged = false;
    const endMs = clock.monotonicMs() + sliceMs;
    do {
      const entry = defined(this.#backlog[this.#next], 'there is a next entry');
      assert(entry.index - entry.count === this.#index, 'entries are applied in order, each once');
      this.#next++;
      this.#bytes -= entry.data.length;
      commands += entry.count;
      if (entry.kind === 'command') this.#applyCommands(entry, events, kept);
      else if (entry.kind === 'rejoin') guarded.onRejoin(entry, this.#state);
      else if (entry.kind === 'guarded') this.#applyGuarded(entry, events, kept);
      else if (entry.kind === 'configuration') {
        guarded.onConfiguration(entry, this.#state, events);
        this.#listener.onConfiguration(entry.index);
        membersChanged = true;
      }
      this.#index = entry.index;
      this.#term = entry.term;
      this.#listener.onEntry(entry);
    } while (this.#hasNext && Math.max(commands, events.length) < maxPerSlice && clock.monotonicMs() < endMs);
    if (2 * this.#next >= this.#backlog.length) {
      this.#backlog = this.#backlog.slice(this.#next);
      this.#next = 0;
    }
    if (this.#hasNext) {
      this.#isDeferred = true;
      turns.defer(() => {
        this.#isDeferred = false;
        this.#applySome();
        // These entries may have produced work for the leader, or made a snapshot due.
        turns.request();
      });
    }
    this.#listener.onApplied(events, membersChanged || members.version !== version, kept);
  }

  #applyGuarded(entry: Entry, events: StateEvent[], kept: HistoryRecord[]): void {
    const from = events.length;
    const result = this.#parts.guarded.apply(entry, this.#state, events, kept);
    this.#listener.onGuarded(entry, result, events.slice(from));
  }

  #applyCommands(entry: Entry, events: StateEvent[], kept: HistoryRecord[]): void {
    const { counters, logger, knownVersion } = this.#parts;
    const decoded = decodeEntry(entry.data, this.#proposed.get(entry.data));
    this.#proposed.delete(entry.data);
    if (decoded === undefined || decoded.commands.length !== entry.count) {
      logger.error({ index: entry.index }, 'skipped a malformed entry: it is not a batch of commands');
      return;
    }
    let index = entry.index - entry.count;
    for (const read of decoded.commands) {
      const command = knownVersion === undefined ? read : asKnown(read, knownVersion);
      index++;
      counters.commandsApplied++;
      if (command instanceof Flaw) {
        if (command.isNewer) throw new Error(upgradeThis(`apply command ${index} of the log`, command.detail));
        continue;
      }
      const from = events.length;
      this.#listener.onCommand(index, command, this.#state.apply(index, decoded.ts, command, events, kept), events, from);
    }
  }
}

/** A command as the release with this state version reads it. */
function asKnown(read: SessionCommand | Flaw, version: number): SessionCommand | Flaw {
  if (read instanceof Flaw) return read;
  const { command } = read;
  const isLater = command.op === 'SetStateVersion' ? command.version > version : notYetKnown(command, version) !== undefined;
  return isLater ? new Flaw(`${command.op} is beyond state version ${version}`, true) : read;
}
