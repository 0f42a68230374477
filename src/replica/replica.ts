import { assert } from '../core/assert.ts';
import type { LogIndex, NodeId, Term } from '../core/ids.ts';
import { versionWith } from '../core/state-rules.ts';
import { Budgets } from '../intake/budgets.ts';
import { Inbox } from '../intake/inbox.ts';
import { members } from '../raft/configuration.ts';
import type { Outgoing, RaftMessage, SnapshotMeta } from '../raft/messages.ts';
import { isLastChunk, type Ready } from '../raft/ready.ts';
import { countRejected } from '../state/batch-results.ts';
import { firstIn } from '../state/commands.ts';
import type { ClusterState } from '../state/state.ts';
import type { StoredState } from '../storage/store.ts';
import type { Frame } from '../wire/frames.ts';
import { Applier, type ApplierListener } from './applier.ts';
import { Divergence } from './audit/divergence.ts';
import { type Context, type KnownLeader, type RaftView, sendingParts } from './context.ts';
import { DiskRoom } from './disk-room.ts';
import { EventLog } from './event-log.ts';
import type { CertificateGuard } from './guarded/certificate-guard.ts';
import { GuardedLog } from './guarded/guarded-log.ts';
import { HeardPeers } from './heard-peers.ts';
import { Leader } from './leader/leader.ts';
import { type BadGuard, MessageValidator } from './liars/message-validator.ts';
import { pinged } from './outbox.ts';
import { firstIdOf } from './question-ids.ts';
import { readFrame } from './read-frame.ts';
import {
  makeRaft,
  newCounters,
  type ReplicaCounters,
  type ReplicaOptions,
  type ReplicaPorts,
  ticksPerHeartbeat,
} from './replica-options.ts';
import { CommandPipeline } from './requests/command-pipeline.ts';
import { LeaderQuestions } from './requests/leader-questions.ts';
import { Reads } from './requests/reads.ts';
import { Requests } from './requests/requests.ts';
import { LogScrub } from './snapshots/log-scrub.ts';
import { SnapshotKeeper } from './snapshots/snapshots.ts';
import { StateRepair } from './snapshots/state-repair.ts';
import { TurnScheduler } from './turn-scheduler.ts';
import { Claims } from './work/claims.ts';
import { Deliveries } from './work/deliveries.ts';
import { HeartbeatRelay } from './work/heartbeat-relay.ts';
import { Liveness } from './work/liveness.ts';
import { TaskProgress } from './work/task-progress.ts';

/**
 * One node's part in the cluster, without its sockets, files and clocks: Raft, the replicated state machine, and the
 * requests that wait for them.
 *
 * It works in turns that never overlap. A turn reads the frames that have arrived, proposes new commands in batches,
 * and sends the messages that need no disk write. Then it starts one synced write and applies committed entries while
 * the disk works. Votes and acknowledgements leave when the write is done; frames that arrive meanwhile wait for the
 * next turn. Everything here is synchronous, so the simulator runs the same code.
 */
export class Replica {
  readonly id: NodeId;
  readonly liveness: Liveness;
  readonly heardPeers: HeardPeers;
  readonly diskRoom: DiskRoom;
  readonly events: EventLog;
  readonly counters: ReplicaCounters;
  readonly progress: TaskProgress;
  readonly divergence: Divergence;
  readonly requests: Requests;
  readonly leadership: Leader;
  readonly snapshots: SnapshotKeeper;
  readonly scrub: LogScrub;
  readonly repair: StateRepair;
  /** The epochs that this node has verified; undefined in a cluster without certificates. */
  readonly guard: CertificateGuard | undefined;
  readonly #context: Context;
  readonly #leader: KnownLeader;
  readonly #inbox: Inbox<NodeId>;
  readonly #guarded: GuardedLog;
  readonly #applier: Applier;
  readonly #validator: MessageValidator;
  readonly #pipeline: CommandPipeline;
  readonly #questions: LeaderQuestions;
  readonly #reads: Reads;
  readonly #claims: Claims;
  readonly #heartbeatRelay: HeartbeatRelay;
  #lostLinks: NodeId[] = [];
  /** The tick that the next turn handles. */
  #pending: 'tick' | 'beat' | undefined;
  #ticksSinceMaintenance = 0;
  #hasSentHeartbeat = false;

  constructor(options: ReplicaOptions, given: ReplicaPorts, stored: StoredState, state: ClusterState) {
    const { id, guard, electionTimeoutMs } = options;
    const { clock, logger, random } = given;
    const budgets = new Budgets<NodeId>(clock, undefined, given.onRefused);
    const ports = { ...given, keys: { ...given.keys, verify: budgets.paid(given.keys.verify) } };
    const nowMs = clock.monotonicMs();
    const snapshot = stored.snapshot?.meta;
    const start = { index: snapshot?.index ?? 0, term: snapshot?.term ?? 0 };
    this.id = id;
    this.guard = guard;
    this.heardPeers = new HeardPeers(id, electionTimeoutMs, nowMs);
    this.liveness = new Liveness(id, nowMs, this.heardPeers.wasWaking);
    this.events = new EventLog(start.index, options.maxEvents);
    const counters = (this.counters = newCounters());
    this.#inbox = new Inbox(budgets, this.counters);
    this.#leader = { id: undefined, term: 0, heardMs: nowMs, isServing: false };
    const campaignDelay = (): number => (this.isInstalling ? 1 : (ports.campaignDelay?.() ?? 0));
    const raft = makeRaft(options, { ...ports, random, campaignDelay, hasClients: this.heardPeers.hasClients }, stored);
    this.diskRoom = new DiskRoom({ ...ports, raft, links: this.heardPeers });
    const turns = new TurnScheduler(ports, () => this.#turn());
    this.#guarded = new GuardedLog({ ...ports, guard, raft });
    this.#applier = new Applier({ ...options, guarded: this.#guarded, turns, clock, counters, logger }, this.#listener(), state, start);
    const context: Context = {
      ...options,
      ...ports,
      raft,
      budgets,
      turns,
      ...sendingParts(options, ports, raft, this.diskRoom),
      room: this.diskRoom,
      links: this.heardPeers,
      liveness: this.liveness,
      events: this.events,
      counters: this.counters,
      leader: this.#leader,
      applier: this.#applier,
    };
    this.#context = context;
    guard?.restore(state.epochs.all(), raft.configuration);
    if (snapshot !== undefined) raft.snapshotTaken(snapshot);

    this.divergence = new Divergence(context, snapshot);
    this.#validator = new MessageValidator(context);
    this.#pipeline = new CommandPipeline(context, (commands) => this.leadership.preceding(commands));
    const first = firstIdOf(random);
    this.#questions = new LeaderQuestions(context, first);
    this.#reads = new Reads(first, clock);
    const deliveries = new Deliveries(context, this.#pipeline);
    this.#claims = new Claims(context, this.#questions, deliveries);
    this.progress = new TaskProgress(context);
    this.#heartbeatRelay = new HeartbeatRelay(context);
    this.snapshots = new SnapshotKeeper(context, this.divergence.log, stored.snapshot);
    this.scrub = new LogScrub(context, this.snapshots);
    const parts = {
      pipeline: this.#pipeline,
      questions: this.#questions,
      reads: this.#reads,
      claims: this.#claims,
      deliveries,
      progress: this.progress,
      heartbeatRelay: this.#heartbeatRelay,
      divergence: this.divergence,
      snapshots: this.snapshots,
      applier: this.#applier,
    };
    this.requests = new Requests(context, parts);
    this.leadership = new Leader(context, parts);
    this.repair = new StateRepair(context, { ...parts, requests: this.requests, leader: this.leadership }, () => this.#onOtherState());
    this.#claims.onInstalled();
    turns.request();
  }

  // Inputs.

  /** In a *beat*, Raft gets the ticks of a doze in place of one, and all that is done once in a heartbeat is due. */
  tick(isBeat = false): void {
    this.#pending = isBeat ? 'beat' : 'tick';
    this.#context.turns.run(() => this.requests.maintainDuringWrite());
    this.#context.turns.runNow();
  }

  /** Handles a frame of a member. The caller may reuse the bytes afterwards. */
  onFrame(from: NodeId, frame: Uint8Array): void {
    this.#inbox.put(from, frame);
    this.#context.turns.requestForFrames();
  }

  /** Something of the peer arrived: it is alive. `isRest`: it continues a frame that began before. */
  heard(peer: NodeId, isRest = false): void {
    this.heardPeers.heard(peer, this.#context.clock.monotonicMs());
    this.#context.raft.heard(peer, isRest);
  }

  onLink(peer: NodeId, up: boolean): void {
    if (up) {
      this.heard(peer);
      // The link has lost what was on its way.
      if (peer === this.#leader.id) this.requests.resend();
    } else {
      this.heardPeers.lost(peer);
      this.divergence.onLinkLost(peer);
      this.leadership.onLinkLost(peer);
      this.#context.elections.onLinkLost(peer);
      this.#lostLinks.push(peer);
    }
    this.#context.turns.request();
  }

  stop(): void {
    this.#context.turns.stop();
    this.requests.stop();
    this.snapshots.stop();
  }

  /** Calls back once a snapshot of `index` or later is durable here, or with undefined if there can't be one. */
  freshSnapshot(index: LogIndex, done: (meta: SnapshotMeta | undefined) => void): void {
    const { turns } = this.#context;
    if (turns.isStopped) return done(undefined);
    return turns.run(() => this.snapshots.fresh(index, done));
  }

  /** Steps down: this leader has found out that it can't lead. */
  resign(): void {
    this.#context.raft.resign();
    this.#context.turns.request();
  }

  /** Notes that another part of this node has sent the peer a frame. */
  noteSent(to: NodeId): void {
    this.#context.outbox.noteSent(to);
  }

  /** Shortens the wait for the next campaign: this node reaches a majority again. */
  campaignSoon(): void {
    this.#context.raft.campaignSoon();
  }

  // Views.

  get state(): ClusterState {
    return this.#applier.state;
  }

  get raft(): RaftView {
    return this.#context.raft;
  }

  get appliedIndex(): LogIndex {
    return this.#applier.index;
  }

  get appliedTerm(): Term {
    return this.#applier.term;
  }

  /** True on a leader that has applied an entry of its own term, and so everything committed before it. */
  get isServing(): boolean {
    return this.#leader.isServing;
  }

  /** True while a leader's snapshot is replacing the state. Reads see the old state until then. */
  get isInstalling(): boolean {
    return this.snapshots.isInstalling;
  }

  /** The time until a part needs a tick, apart from maintenance. */
  get restMs(): number {
    const { turns, clock } = this.#context;
    const isBusy = turns.isSaving || !this.#applier.isUpToDate || this.isInstalling || this.#pipeline.size > 0;
    return isBusy || this.#questions.hasOpen || this.#reads.hasOpen ? 0 : this.#claims.restMs(clock.monotonicMs());
  }

  /** Entries without a valid certificate that leaders tried to have acknowledged here, oldest first. */
  get badGuards(): readonly BadGuard[] {
    return this.#validator.badGuards;
  }

  // Turns.

  #turn(): void {
    const { clock, raft, turns, outbox, ticker } = this.#context;
    assert(!turns.isSaving, 'turns do not overlap');
    this.counters.turns++;
    const nowMs = clock.monotonicMs();
    this.liveness.listen(nowMs);
    // Before the frames: a tick from before a heartbeat must not count against the promise for that heartbeat.
    this.#countOwedTicks();
    if (!this.#inbox.isEmpty) this.#inbox.read(clock, (from, frame) => this.#handleFrame(from, frame, nowMs));
    if (this.#lostLinks.length > 0) for (const peer of this.#lostLinks.splice(0)) raft.reportUnreachable(peer);
    const pending = this.#pending;
    this.#pending = undefined;
    this.#hasSentHeartbeat = false;
    const isMaintenanceDue = pending === 'beat' || (pending === 'tick' && ++this.#ticksSinceMaintenance >= ticksPerHeartbeat);
    if (pending === 'tick') raft.tick();
    if (pending !== undefined) this.#onTick(nowMs);
    if (isMaintenanceDue) this.#maintain(nowMs);
    this.#work(nowMs);
    if (this.snapshots.hasNews || isMaintenanceDue) this.snapshots.maybeTake();
    if (pending !== undefined) {
      // The next beat is a heartbeat away, so in a beat each peer gets a frame.
      outbox.ping(pinged(this.id, members(raft.configuration), raft.configuration.voters), pending === 'beat' ? 1 : ticksPerHeartbeat);
      ticker?.onTicked(this.#hasSentHeartbeat);
    }
    this.counters.turnMs += clock.monotonicMs() - nowMs;
    if (!this.#inbox.isEmpty) turns.request();
  }

  #countOwedTicks(): void {
    const { raft, outbox, ticker } = this.#context;
    for (let owed = ticker?.takeOwedTicks() ?? 0; owed > 0; owed--) {
      raft.tick();
      outbox.tick();
      this.#ticksSinceMaintenance++;
    }
  }

  #work(nowMs: number): void {
    const { clock, raft, turns, outbox } = this.#context;
    for (;;) {
      this.#noticeLeader(nowMs);
      this.#askLeader(nowMs);
      this.leadership.schedule(nowMs);
      outbox.flushReplies();
      this.leadership.onProposed(this.#pipeline.flush(this.#leader.id), nowMs);
      if (this.#reads.hasQueued && this.#leader.id !== undefined) raft.readIndex(this.#reads.beginRound(nowMs));
      // Reads the clock again: the process may have been paused since the turn began.
      const ready = raft.takeReady(clock.monotonicMs());
      if (ready === undefined) break;
      this.#handleReady(ready);
      if (turns.isSaving) break;
      this.#sendAfterSave(ready);
    }
    outbox.flush();
  }

  /** Does everything in a Ready that doesn't wait for the disk, and starts the write. */
  #handleReady(ready: Ready): void {
    const { turns, outbox, store, ticker } = this.#context;
    const { hardState, entries, snapshotChunk } = ready;
    if (hardState !== undefined || entries.length + ready.committedEntries.length > 0 || !ready.messages.every(isSentBeat)) ticker?.wake();
    for (const { to, message } of ready.messages) {
      outbox.raft(to, message);
      this.#hasSentHeartbeat ||= message.type === 'Heartbeat';
    }
    for (const send of ready.snapshotSends) this.snapshots.send(send);
    for (const read of ready.entryReads) this.snapshots.readEntries(read);
    for (const { context, index } of ready.readStates) this.#reads.onReadState(context, index);
    for (const context of ready.readsRefused) this.#reads.onRefused(context);
    outbox.flush();
    if (hardState !== undefined || entries.length > 0 || snapshotChunk !== undefined) {
      turns.beginSave();
      store.save({ hardState, entries, snapshotChunk }, (error) => {
        if (error === undefined) turns.run(() => this.#onSaved(ready));
        else turns.fail(error);
      });
    }
    // The entries that this Ready commits follow the snapshot that it completes.
    if (isLastChunk(ready)) {
      this.snapshots.expect();
      this.#applier.hold();
    }
    this.#applier.take(ready.committedEntries);
    this.#reads.onApplied(this.appliedIndex);
  }

  #onSaved(ready: Ready): void {
    const chunk = ready.snapshotChunk;
    if (chunk !== undefined && isLastChunk(ready))
      this.snapshots.install(chunk.snapshot, chunk.chunks, (state) => this.#onInstalled(state, chunk.snapshot));
    this.#context.turns.endSave();
    this.#sendAfterSave(ready);
    this.#context.outbox.flush();
    // Handles the frames that arrived during the write, and whatever the write has made possible.
    this.#turn();
  }

  /** Sends the rest of a Ready, once it is durable. */
  #sendAfterSave(ready: Ready): void {
    for (const { to, message } of ready.messagesAfterSave) {
      if (to === this.id) this.#validator.step(to, message);
      else this.#context.outbox.raft(to, message);
    }
  }

  // Frames.

  #handleFrame(from: NodeId, bytes: Uint8Array, nowMs: number): void {
    const frame = readFrame(this.#context, from, bytes);
    if (frame === undefined) return;
    this.heardPeers.heard(from, nowMs);
    if (from === this.#leader.id) this.#leader.heardMs = nowMs;
    if (!isRoutine(frame)) this.#context.ticker?.wake();
    switch (frame.kind) {
      case 'raft':
        this.#context.time.hear(from, frame.unixMs, nowMs);
        this.diskRoom.hear(from, frame.shortage);
        if (frame.election !== undefined) this.#context.elections.hear(from, frame.election);
        for (const message of frame.messages) this.#validator.step(from, message);
        // If they have deposed this node, it must not answer the next frames as the leader.
        if (this.isServing) this.#noticeLeader(nowMs);
        if (frame.messages.at(-1)?.type === 'InstallSnapshot') this.#inbox.endTurn();
        return;
      case 'unproven':
        return this.#context.elections.onAsked(from, frame.epoch);
      case 'forward':
        for (const command of frame.commands) if (!this.#pipeline.takeForwarded(from, command)) this.counters.framesDropped++;
        return;
      case 'ask':
        for (const { id, question } of frame.questions) this.leadership.onQuestion(from, id, question, nowMs);
        return;
      case 'reply':
        for (const { id, reply } of frame.replies) this.#questions.onReply(from, id, reply);
        this.#claims.onTick();
        return;
      case 'heads':
        this.#validator.onHeads(from, frame.heads);
        return this.divergence.onHeads(from, frame.heads, frame.audited);
      case 'ping':
        return;
      case 'progress':
        if (from === this.#leader.id) this.progress.learn(frame.tasks);
        return;
      case 'alive':
        return this.#heartbeatRelay.learn(from, frame, nowMs);
    }
  }

  // Time.

  #onTick(nowMs: number): void {
    const { raft, outbox, electionTimeoutMs } = this.#context;
    outbox.tick();
    this.#pipeline.onTick();
    this.heardPeers.onTick(nowMs);
    this.divergence.onTick(nowMs);
    this.#claims.onTick();
    this.progress.flush();
    this.#heartbeatRelay.flush();
    for (const context of this.#reads.onTick(nowMs, electionTimeoutMs / 2)) raft.readIndex(context);
  }

  /** The work of once in a heartbeat. */
  #maintain(nowMs: number): void {
    const { raft, time, elections } = this.#context;
    this.#ticksSinceMaintenance = 0;
    this.requests.maintain(nowMs);
    this.leadership.maintain(nowMs);
    this.repair.maintain();
    this.scrub.maintain(nowMs);
    elections.maintain();
    if (this.isServing) time.maintain(raft.configuration.voters);
    this.requests.failMinority();
  }

  // The leader.

  #noticeLeader(nowMs: number): void {
    const known = this.#leader;
    const { leader, role, term } = this.#context.raft;
    const isServing = role === 'leader' && this.appliedTerm === term;
    if (isServing === known.isServing && leader === known.id && term === known.term) return;
    known.term = term;
    if (isServing !== known.isServing) {
      known.isServing = isServing;
      if (isServing) this.leadership.begin(nowMs);
      else this.leadership.end();
    }
    if (leader !== known.id) {
      if (known.id === this.id) known.heardMs = nowMs;
      if (leader !== this.id) this.leadership.forget();
      known.id = leader;
      this.counters.leaderChanges++;
      this.#context.logger.info({ leader, term, role }, leader === undefined ? 'no leader' : 'leader');
    }
    if (leader === undefined) return;
    known.heardMs = nowMs;
    if (leader !== this.id || isServing) this.requests.resend();
  }

  #askLeader(nowMs: number): void {
    const { id: leader, isServing } = this.#leader;
    if (!this.#questions.hasUnsent || leader === undefined || (leader === this.id && !isServing)) return;
    if (leader !== this.id) return this.#questions.flush(leader, nowMs);
    for (const { id, question } of this.#questions.takeUnsent(nowMs)) this.leadership.onQuestion(leader, id, question, nowMs);
  }

  // Applying.

  /** Removes from memory what could tell of the tasks that the command at `index` has erased. */
  #onErased(index: LogIndex): void {
    this.divergence.withhold(index - 1);
    this.events.forgetErased(this.state);
  }

  /** Tells all parts what the log has done to the state. */
  #listener(): ApplierListener {
    return {
      onCommand: (index, sent, result, events, from) => {
        const { command } = sent;
        this.#context.onCommand?.(index, sent, result, events.slice(from));
        this.#pipeline.onApplied(sent, result);
        this.leadership.onCommand(command);
        if (command.op === 'PutSecret' && this.state.version < versionWith.sealedSecrets) this.divergence.withhold(index);
        if (index === this.state.history.erasedIndex) this.#onErased(index);
        if (command.op === 'AuditState' && result.ok) this.divergence.audit.begin(this.state);
        const stale = countRejected(result, 'stale_fence');
        if (stale === 0) return;
        if ('task' in firstIn(command)) this.counters.staleFences += stale;
        if (firstIn(command).op === 'CompleteTask') this.counters.lateResults += stale;
      },
      onGuarded: (entry, result, effects) => {
        this.#context.onGuarded?.(entry, result, effects);
        this.leadership.onGuarded(entry.index, result);
      },
      onConfiguration: (index) => this.leadership.onConfiguration(index),
      onEntry: (entry) => {
        this.divergence.add(entry);
        this.#context.onApplied?.(entry);
      },
      onApplied: (events, membersChanged, kept) => {
        this.#context.onKept?.(kept);
        if (kept.length > 0) this.#context.history?.take(kept);
        const nowMs = this.#context.clock.monotonicMs();
        if (membersChanged) this.#context.onMembers?.();
        this.liveness.onEvents(events, this.#leader.id, nowMs, () => this.requests.logTs);
        this.leadership.onApplied(events, nowMs);
        this.#claims.onEvents(events);
        this.progress.onApplied(events);
        if (events.length > 0) this.events.append(events);
        this.divergence.onApplied();
        this.#reads.onApplied(this.appliedIndex);
      },
    };
  }

  /** Replaces the state with the one from a leader's snapshot. */
  #onInstalled(state: ClusterState, meta: SnapshotMeta): void {
    const { onInstalled, logger, turns } = this.#context;
    this.#guarded.restore(
      state,
      meta.configuration,
      this.#applier.waiting.filter(({ kind }) => kind === 'configuration'),
    );
    onInstalled?.(meta, state);
    this.divergence.onInstalled(meta);
    this.#applier.replace(state, meta, () => {
      this.repair.onInstalled();
      this.#onOtherState();
    });
    logger.info({ index: meta.index }, 'snapshot installed');
    turns.request();
  }

  #onOtherState(): void {
    this.events.skipTo(this.appliedIndex);
    this.#context.onMembers?.();
    // The new state may include commands that wait here for a result. Sent again, they get it from their session.
    this.#pipeline.onInstalled();
    this.#claims.onInstalled();
    this.progress.onInstalled();
    this.liveness.onInstalled(this.state.registry, this.#context.clock.monotonicMs());
    this.#reads.onApplied(this.appliedIndex);
  }
}

const isBeatMessage = ({ type }: RaftMessage): boolean => type === 'Heartbeat' || type === 'HeartbeatResponse';
const isSentBeat = ({ message }: Outgoing): boolean => isBeatMessage(message);

/** True for the frames that an idle cluster exchanges. */
const isRoutine = (frame: Frame): boolean =>
  frame.kind === 'raft' ? frame.messages.every(isBeatMessage) : frame.kind === 'ping' || frame.kind === 'heads';
