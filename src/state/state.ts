import { sha256 } from '@noble/hashes/sha2.js';
import { bytesToHex, hexToBytes } from '@noble/hashes/utils.js';
import { assert, defined } from '../core/assert.ts';
import { type Failure, failure } from '../core/errors.ts';
import type { LogIndex } from '../core/ids.ts';
import { versionWith } from '../core/state-rules.ts';
import { Registry } from '../registry/registry.ts';
import { Seats } from '../registry/seats.ts';
import { Batches } from '../tasks/batches.ts';
import type { StateEvent } from '../tasks/events.ts';
import type { HistoryRecord } from '../tasks/history-records.ts';
import { HistoryTable } from '../tasks/history-table.ts';
import { defaultLimits, maxMovesPerCommand, type StateLimits } from '../tasks/limits.ts';
import { defaultSettingsIn, Queues } from '../tasks/queues.ts';
import { defaultQueue } from '../tasks/task.ts';
import { nextForgotten, nextRemovalTs, tooMany } from '../tasks/retention.ts';
import { RuleTable } from '../tasks/routing.ts';
import { TaskTable } from '../tasks/task-table.ts';
import { passOnEnds } from '../tasks/unblocking.ts';
import { batchValueOf } from './batch-results.ts';
import { maxRuleSteps } from './bounds.ts';
import {
  type Batch,
  execute,
  executeRun,
  fingerprint,
  isLeadersCommand,
  notYetKnown,
  type SessionCommand,
  type SingleCommand,
  stepsToApply,
  subjectOf,
} from './commands.ts';
import type { CommandResult } from './results.ts';
import { batchDueTs } from './row-rules.ts';
import type { SnapshotRecord } from './snapshot/snapshot-fields.ts';
import type { Copies } from './copies.ts';
import { Decisions } from './decisions.ts';
import { enact, type GuardedCommand, refusalOfGuarded } from './enact.ts';
import { IdempotencyKeys } from './idempotency.ts';
import { KeyValue } from './key-value.ts';
import { Locks } from './locks.ts';
import { LoggedVotes } from './logged-votes.ts';
import type { CommandOutcome, ApplyContext } from './apply-context.ts';
import { type EpochRecord, EpochTable, MemberTable } from './members.ts';
import { Messages } from './messages.ts';
import type { NotifierTable } from './notifier.ts';
import type { Placement } from './placement.ts';
import { Reservations } from './reservations.ts';
import { refusalBeyond, shownTo } from './rights.ts';
import type { Schedule } from './schedules.ts';
import { Secrets } from './secrets.ts';
import { Sessions } from './sessions.ts';
import { freezeRecords, type FrozenState, lineOf, RecordReader, writeRecords } from './snapshot/snapshot.ts';
import { operatorId, type Token, Tokens } from './tokens.ts';
import { LaterState, newestVersion, upgradeThis } from './versions.ts';

/** A state that is being restored from the records of a snapshot. */
export interface Restoring {
  /** The state, with the records that it has taken. */
  readonly soFar: ClusterState;
  /** @throws RangeError if the record is malformed or out of order. */
  take(record: SnapshotRecord): void;
  /** @throws RangeError if records are missing. */
  finish(): ClusterState;
}

/** A command with an idempotency key. */
interface KeyedRequest {
  readonly key: string;
  readonly fingerprint: string;
}

/** Successors that a batch moves, after its last command. The others follow with the next `Tick`. */
const maxMovesPerBatch = 10 * maxMovesPerCommand;

/** Expired sessions, ids and other remembered data are removed in steps of this length, to save entries in the log. */
const housekeepingMs = 10_000;

/**
 * The replicated state machine: keys, agents, tasks and sessions. Every node that applies the same log has the same
 * state. So nothing here uses a clock, random numbers or any order that the log doesn't define. `apply` never throws
 * because of what a client or a leader sent; a broken invariant means that this node's memory is corrupt.
 *
 * All other members only read, between two commands. Callers must not change the objects that they read, nor keep them:
 * tasks and agents change later.
 */
export class ClusterState {
  readonly limits: StateLimits;
  readonly keys = new KeyValue();
  readonly locks = new Locks();
  readonly registry = new Registry();
  readonly tasks: TaskTable;
  readonly history = new HistoryTable();
  readonly queues: Queues;
  readonly batches = new Batches((id) => this.tasks.pending.reopen('batch', id));
  readonly rules = new RuleTable();
  readonly seats = new Seats();
  readonly schedules = new Map<string, Schedule>();
  readonly sessions: Sessions;
  readonly idempotency: IdempotencyKeys;
  readonly members = new MemberTable();
  readonly placement: Placement = { layout: undefined, autopilot: undefined, exchanges: [] };
  readonly notifier: NotifierTable = { setup: undefined };
  readonly secrets = new Secrets();
  readonly tokens = new Tokens();
  readonly copies: Copies = new Map();
  readonly messages = new Messages();
  readonly reservations = new Reservations(() => this.#version);
  readonly handles: ApplyContext['handles'] = { key: undefined };
  readonly epochs = new EpochTable();
  readonly decisions: Decisions;
  readonly votes = new LoggedVotes();
  #version: number;
  #ts = 0;
  #index: LogIndex = 0;

  constructor(limits: Partial<StateLimits> = {}, version = newestVersion) {
    this.#version = version;
    this.limits = { ...defaultLimits, ...limits };
    this.tasks = new TaskTable(this.limits);
    this.queues = new Queues(version);
    this.sessions = new Sessions(this.limits);
    this.idempotency = new IdempotencyKeys(this.limits);
    this.decisions = new Decisions(this.limits.maxDecisions);
  }

  /** State version: see `versions.ts`. */
  get version(): number {
    return this.#version;
  }

  /** 32 random bytes for the MACs of handles, once the first leader at state version 4 has proposed them. */
  get handleKey(): Uint8Array | undefined {
    return this.handles.key === undefined ? undefined : hexToBytes(this.handles.key);
  }

  /** Timestamp of the newest applied entry in Unix milliseconds; never goes back. */
  get ts(): number {
    return this.#ts;
  }

  /** Index of the newest applied command, or the one to which a recovery has skipped. */
  get index(): LogIndex {
    return this.#index;
  }

  /**
   * Applies one command; `ts` is its entry's timestamp. If a session's command or an idempotency key is repeated, the
   * result is the first one and nothing changes. The resulting events are appended to `events`, and the new records of
   * the history to `kept`.
   */
  apply(index: LogIndex, ts: number, entry: SessionCommand, events: StateEvent[], kept: HistoryRecord[] = []): CommandResult {
    this.#advance(index, ts);
    if (entry.session === 0) return this.#applyOnce(entry, events, kept);
    const numbered = this.#version < versionWith.commandChecksums ? { ...entry, checksum: undefined } : entry;
    const known = this.sessions.admit(numbered, index, this.#ts, this.#version);
    if (known !== undefined) return known;
    const result = this.#applyOnce(entry, events, kept);
    this.sessions.remember(numbered, result, this.#version);
    return result;
  }

  /**
   * Applies a guarded command. The caller has verified its certificate against the current epoch. A repeat changes
   * nothing.
   */
  enact(index: LogIndex, ts: number, command: GuardedCommand, events: StateEvent[], kept: HistoryRecord[] = []): CommandResult {
    this.#advance(index, ts);
    const context = this.#context(events, kept);
    const moves = this.#movesOfNext;
    const outcome = enact(context, command);
    if (outcome.ok) passOnEnds(context, moves);
    return this.#resultOf(outcome);
  }

  /** For a new cluster, whose log begins at `index`. The file of a snapshot has no other index than its state's. */
  skipTo(index: LogIndex): void {
    this.#index = index;
  }

  /** Reason why a guarded command would be rejected at present. */
  refusalOf(command: GuardedCommand): Failure | undefined {
    return refusalOfGuarded(this.#context([], []), command);
  }

  /** Begins a new epoch. The caller has checked that its members may follow the previous ones. */
  enterEpoch(record: EpochRecord): void {
    this.epochs.add(record);
    this.decisions.beginEpoch();
  }

  /**
   * Time at which a Tick has something to do, or undefined. The leader proposes a Tick once its clock has reached it.
   */
  nextDueTs(): number | undefined {
    if (this.tasks.graph.due !== undefined || (this.version >= versionWith.backlogForTicks && tooMany(this) !== undefined)) return 0;
    if (this.tasks.nextOwing !== undefined) return 0;
    const { oldest } = this.messages;
    const { oldestErasure, keepMs } = this.history;
    const memory = earliest(
      oldestErasure && oldestErasure.ts + keepMs,
      oldest && oldest.ts + this.limits.messageMs,
      this.registry.oldestDown()?.loss?.forgetTs,
      nextRemovalTs(this),
      batchDueTs(this),
      nextForgotten(this)?.ts,
      this.tasks.nextForgottenTs(this.limits.purgedIdsMs),
      this.sessions.nextDueTs(),
      this.idempotency.nextDueTs(),
    );
    const tidyTs = memory === undefined ? undefined : Math.ceil(memory / housekeepingMs) * housekeepingMs;
    const endTs = earliest(this.secrets.nextDueTs(), this.tokens.nextDueTs(), this.reservations.next?.untilTs);
    return earliest(this.tasks.nextTimerTs(), this.tasks.pending.nextDueTs(), this.tasks.nextRace?.notBeforeTs, endTs, tidyTs);
  }

  /**
   * The state at this moment, as plain data in a fixed order. It must be consumed before the next command is applied.
   */
  snapshot(): Iterable<SnapshotRecord> {
    return writeRecords(this, this.#moment);
  }

  /** Like `snapshot`, but may be consumed in pieces while commands are applied. */
  freeze(): FrozenState {
    return freezeRecords(this, this.#moment);
  }

  /** @throws RangeError if a record is malformed or out of order. */
  static restore(records: Iterable<SnapshotRecord>, limits: Partial<StateLimits> = {}): ClusterState {
    const restoring = ClusterState.restoring(limits);
    for (const record of records) restoring.take(record);
    return restoring.finish();
  }

  /** Like `restore`, but record by record. */
  static restoring(limits: Partial<StateLimits> = {}): Restoring {
    const state = new ClusterState(limits);
    const reader = new RecordReader(state, (index, ts, version) => {
      if (version > newestVersion)
        throw new LaterState(upgradeThis('read the state', `it has state version ${version}; this release knows up to ${newestVersion}`));
      state.#version = version;
      // A snapshot of a version without queues has no record of this one.
      state.queues.of({ queue: defaultQueue }).settings = defaultSettingsIn(version);
      state.#index = index;
      state.#ts = ts;
      state.tasks.advance(ts);
    });
    return {
      soFar: state,
      take: (record) => reader.take(record),
      finish() {
        reader.finish();
        return state;
      },
    };
  }

  /**
   * Hexadecimal SHA-256 over the snapshot's records, each as a line of JSON. Equal on all nodes that applied the same
   * log.
   */
  hash(): string {
    const hash = new StateHash();
    for (const record of this.snapshot()) hash.add(record);
    return hash.finish();
  }

  #applyOnce(entry: SessionCommand, events: StateEvent[], kept: HistoryRecord[]): CommandResult {
    const { command, idempotencyKey } = entry;
    const owner = entry.by === undefined ? this.sessions.ownerOf(entry.session) : undefined;
    const by = entry.by ?? owner;
    if (entry.session !== 0 && isLeadersCommand(command, this.#version))
      return this.#rejection(failure('invalid_argument', `${command.op} is the leader's`));
    const refused = notYetKnown(command, this.#version);
    if (refused !== undefined) return this.#rejection(refused);
    if (idempotencyKey === '') return this.#rejection(failure('invalid_argument', 'the idempotency key is empty'));
    const before = events.length;
    const token = by === undefined ? undefined : this.tokens.get(by);
    // The token's own id, because histories keep it, and a decoded one may keep its whole command in memory.
    const context = this.#context(events, kept, token?.id ?? by);
    const result =
      command.op === 'Batch'
        ? (this.#rejectionOfBatch(command, idempotencyKey) ?? this.#executeBatch(context, command, token, owner))
        : this.#execute(context, command, token, this.#requestOf(command, idempotencyKey, owner));
    if (by !== undefined) for (const event of events.splice(before)) events.push({ ...event, by });
    return result;
  }

  #execute(context: ApplyContext, command: SingleCommand, token: Token | undefined, request: KeyedRequest | undefined): CommandResult {
    const first = this.#firstAnswerTo(request);
    if (first !== undefined) return first;
    const moves = command.op === 'Tick' ? maxMovesPerCommand : this.#movesOfNext;
    const outcome = this.#beyondToken(context, command, token) ?? execute(context, command);
    // The successors of a task go on in the command that ends it.
    if (outcome.ok) passOnEnds(context, moves);
    return this.#conclude(context, command, token, request, outcome);
  }

  /**
   * The same steps, each for all commands. They may be checked first, because each has its own target and idempotency
   * key, and none changes who may give another.
   */
  #executeBatch(
    context: ApplyContext,
    { commands, idempotencyKeys }: Batch,
    token: Token | undefined,
    owner: string | undefined,
  ): CommandResult {
    const requests = idempotencyKeys && commands.map((command, at) => this.#requestOf(command, idempotencyKeys[at], owner));
    const firsts = requests?.map((request) => this.#firstAnswerTo(request));
    const refusals = context.by === undefined ? undefined : commands.map((command) => this.#beyondToken(context, command, token));
    const moves = Math.min(commands.length * this.#movesOfNext, maxMovesPerBatch);
    const run = commands.filter((_, at) => (firsts?.[at] ?? refusals?.[at]) === undefined);
    const outcomes = executeRun(context, run);
    if (outcomes.some(({ ok }) => ok)) passOnEnds(context, moves);
    let next = 0;
    const results = commands.map((command, at) => {
      const first = firsts?.[at];
      if (first !== undefined) return first;
      const outcome = refusals?.[at] ?? defined(outcomes[next++], 'each command of a run has an outcome');
      return this.#conclude(context, command, token, requests?.[at], outcome);
    });
    return { ok: true, index: this.#index, value: batchValueOf(commands, results) };
  }

  #rejectionOfBatch(batch: Batch, idempotencyKey: string | undefined): CommandResult | undefined {
    if (idempotencyKey !== undefined)
      return this.#rejection(failure('invalid_argument', 'a batch has no idempotency key; give one to each of its commands'));
    if (stepsToApply(batch, this) <= maxRuleSteps) return undefined;
    return this.#rejection(failure('too_large', `the rules would take too long for ${batch.commands.length} tasks; send them singly`));
  }

  /** `owner`: the token of the client's session. */
  #requestOf(command: SingleCommand, idempotencyKey: string | undefined, owner: string | undefined): KeyedRequest | undefined {
    if (idempotencyKey === undefined) return undefined;
    // Keys of different tokens never meet. Those of HTTP clients begin with the token's id already.
    const key = owner === undefined ? idempotencyKey : `${owner}/${idempotencyKey}`;
    // The first date of a schedule is not the client's: a node computes it again for each copy of the request.
    const isDated = command.op === 'PutSchedule' && this.#version >= versionWith.repeatableRequests;
    return { key, fingerprint: fingerprint(isDated ? { ...command, nextTs: 0 } : command) };
  }

  #firstAnswerTo(request: KeyedRequest | undefined): CommandResult | undefined {
    return request && this.idempotency.admit(request.key, request.fingerprint, this.#index);
  }

  #beyondToken({ by }: ApplyContext, command: SingleCommand, token: Token | undefined): CommandOutcome | undefined {
    if (by === undefined || by === operatorId) return undefined;
    if (token === undefined) return { ok: false, failure: failure('unauthorized', `token ${by} has expired or was revoked`) };
    const forbidden = refusalBeyond(token, () => subjectOf(command), this);
    return forbidden && { ok: false, failure: forbidden };
  }

  /** The result as the token may see it, which is remembered under the idempotency key. */
  #conclude(
    { by }: ApplyContext,
    command: SingleCommand,
    token: Token | undefined,
    request: KeyedRequest | undefined,
    outcome: CommandOutcome,
  ): CommandResult {
    const result =
      outcome.ok || token === undefined ? this.#resultOf(outcome) : this.#rejection(shownTo(token, command, outcome.failure, this));
    // `overloaded` is temporary, so it is not remembered: the client may repeat the same request.
    if (request === undefined || (!result.ok && result.failure.code === 'overloaded')) return result;
    // The command may have revoked its own token.
    const owner = by === undefined || this.#version < versionWith.fairIdempotencyKeys ? undefined : this.tokens.get(by);
    this.idempotency.remember(request.key, { fingerprint: request.fingerprint, ts: this.#ts, result, by: owner?.id }, this.#version);
    return result;
  }

  #advance(index: LogIndex, ts: number): void {
    assert(index > this.#index, 'entries are applied once, in the order of the log');
    this.#index = index;
    if (ts > this.#ts) {
      this.#ts = ts;
      this.tasks.advance(ts);
    }
  }

  get #moment() {
    return { version: this.#version, index: this.#index, ts: this.#ts };
  }

  #context(events: StateEvent[], kept: HistoryRecord[], by?: string): ApplyContext {
    const { version, limits, keys, registry, tasks, sessions, idempotency, members, secrets, decisions, tokens } = this;
    return {
      version,
      raiseVersion: (next) => {
        this.#version = Math.max(this.#version, next);
      },
      limits,
      keys,
      locks: this.locks,
      registry,
      tasks,
      queues: this.queues,
      batches: this.batches,
      rules: this.rules,
      seats: this.seats,
      schedules: this.schedules,
      messages: this.messages,
      reservations: this.reservations,
      handles: this.handles,
      copies: this.copies,
      sessions,
      idempotency,
      members,
      placement: this.placement,
      notifier: this.notifier,
      secrets,
      epochs: this.epochs,
      decisions,
      votes: this.votes,
      tokens,
      index: this.#index,
      ts: this.#ts,
      by,
      events,
      history: this.history,
      kept,
    };
  }

  /** Successors that earlier commands have left are for Ticks, because one entry may have thousands of commands. */
  get #movesOfNext(): number {
    return this.#version >= versionWith.backlogForTicks && this.tasks.graph.due !== undefined ? 0 : maxMovesPerCommand;
  }

  #resultOf(outcome: CommandOutcome): CommandResult {
    return outcome.ok ? { ok: true, index: this.#index, value: outcome.value } : this.#rejection(outcome.failure);
  }

  #rejection(why: Failure): CommandResult {
    return { ok: false, index: this.#index, failure: why };
  }
}

function earliest(...times: readonly (number | undefined)[]): number | undefined {
  let first: number | undefined;
  for (const time of times) if (time !== undefined && (first === undefined || time < first)) first = time;
  return first;
}

/**
 * SHA-256 over the records of a state, each as a line of JSON. Equal on all nodes that applied the same log, in every
 * release.
 */
export class StateHash {
  readonly #hash = sha256.create();
  readonly #encoder = new TextEncoder();

  /** Returns the length of the hashed text. */
  add(record: SnapshotRecord): number {
    const line = this.#encoder.encode(lineOf(record));
    this.#hash.update(line);
    return line.length;
  }

  /** Returns hexadecimal digits. */
  finish(): string {
    return bytesToHex(this.#hash.digest());
  }
}
