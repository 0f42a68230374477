import { byzantineQuorum, faultTolerance } from '../byzantine/quorum.ts';
import type { AgentValues, ValueChanges } from '../core/agent-values.ts';
import { defined } from '../core/assert.ts';
import type { Cell } from '../core/cell.ts';
import { type Answer, failure, type Failure, QuorateError } from '../core/errors.ts';
import type { AgentId, LogIndex, NodeId, TaskId } from '../core/ids.ts';
import { isObject } from '../core/object-of.ts';
import { versionWith } from '../core/state-rules.ts';
import type { Clock, Timers } from '../core/time.ts';
import { nodeHashes } from '../crypto/node.ts';
import type { ConfigurationChange } from '../raft/configuration-change.ts';
import type { Configuration, SnapshotMeta } from '../raft/messages.ts';
import type { Trail } from '../replica/audit/trail.ts';
import { type ToldEvent, toldOf } from '../replica/event-log.ts';
import type { CertificateGuard } from '../replica/guarded/certificate-guard.ts';
import type { BadGuard } from '../replica/liars/message-validator.ts';
import type { Replica } from '../replica/replica.ts';
import type { Freshness, ReadPoint } from '../replica/requests/reads.ts';
import type { ReplyTo } from '../replica/requests/requests.ts';
import type { HandedTask, ClaimRequest } from '../replica/work/claims.ts';
import { refusalOfAgent } from '../replica/work/orders.ts';
import { shortOutputBytes } from '../state/bounds.ts';
import { cellRefusal } from '../state/cells.ts';
import { type Command, type CommandOf, refusalOf, type SessionCommand, submissionsIn } from '../state/commands.ts';
import type { LoggedTerms } from '../state/logged-votes.ts';
import type { CommandResult } from '../state/results.ts';
import type { ClusterState } from '../state/state.ts';
import { floorRefusal } from '../state/versions.ts';
import { isHeld, isTerminal, logbookOf, type Task } from '../tasks/task.ts';
import { isPeerId } from '../transport/identity.ts';
import type { OpenedVote, VoteQuestion, VoteRequest } from '../voting/vote-views.ts';
import type { Voting } from '../voting/voting.ts';
import { addressOfGroup, type Delivery, groupAt } from '../wire/broadcast.ts';
import { changeContext, enactment } from '../wire/guarded.ts';
import type { OutputPiece } from '../wire/output.ts';
import type { Question } from '../wire/questions.ts';
import { historyEndIn, writeSnapshotFile } from './disk/snapshot-file.ts';
import { chunksAfter, readChunk, withoutSecrets } from './disk/snapshot-reading.ts';
import type { PublishedValues } from './gossip/published-values.ts';
import type { ValueClock } from './gossip/value-clocks.ts';
import type { HistoryService } from './history/history-service.ts';
import { bookOf, type CellBook } from './members/cell-book.ts';
import { clusterTag, type Genesis } from './members/genesis.ts';
import type { Peers } from './members/peers.ts';
import { askReplication } from './members/replication.ts';
import type { SignedRoster } from './members/signed-roster.ts';
import { readinessOf, type StatusParts, statusOf } from './node-status.ts';
import type { NodePartition } from './partition/node-partition.ts';
import { askAutopilot } from './placement/autopilot.ts';
import { PrefixWatches } from './prefix-watches.ts';
import type {
  AgentFilter,
  HeardReport,
  AgentView,
  AnsweredRequest,
  Health,
  BeatCommand,
  BeatAnswer,
  BeatOptions,
  CallListener,
  Interruption,
  KeyLife,
  NodeService,
  NodeStatus,
  Page,
  ReplicationStatus,
  RequestBounds,
  RoomRequest,
  SnapshotDownload,
  SnapshotOptions,
  StateDelta,
  SubmitOptions,
  TokenBounds,
  TaskBeatAnswer,
  TaskReport,
  UpgradeStatus,
} from './service.ts';
import { copyMetrics } from './telemetry/copy-metrics.ts';
import { historyMetrics } from './telemetry/history-metrics.ts';
import type { Metrics } from './telemetry/metrics.ts';
import { workMetrics } from './telemetry/work-metrics.ts';
import { upgradeStatus } from './upgrade/upgrade-status.ts';
import { UpgradeSteps } from './upgrade/upgrade-steps.ts';
import { LoggedVoteDriver } from './votes/logged-vote-driver.ts';
import { VoteOpener } from './votes/vote-opener.ts';
import { untilCertified } from './votes/vote-wait.ts';
import { Deletions, settle, Waits } from './waits.ts';
import { callsAfter } from './work/agent-calls.ts';
import { agentPage, viewOfAgent } from './work/agent-views.ts';
import { BlockedSubmissions } from './work/blocked-submissions.ts';
import type { Broadcasts } from './work/broadcasts.ts';
import { HeartbeatBatcher, minGatheredMs } from './work/heartbeat-batcher.ts';
import { LockServer } from './work/lock-server.ts';
import { OutputKeeper } from './work/output-keeper.ts';
import { QueueStats } from './work/queue-stats.ts';
import { type ResultChecker, ResultGate } from './work/result-gate.ts';
import { withRetryAfter } from './work/retry-after.ts';
import { seatView } from './work/seat-views.ts';
import { TaskOutputs } from './work/task-outputs.ts';

/** How long a stopping node waits for its output to reach the log, and the pause between two looks. */
const flushMs = { longest: 2000, pause: 20 };

interface ServiceParts extends StatusParts {
  readonly genesis: Genesis;
  readonly peers: Pick<Peers, 'infoOf' | 'nameOf' | 'members' | 'answer' | 'isRemoved' | 'onRemoved' | 'onMembers'>;
  readonly partition: Pick<NodePartition, 'state' | 'status' | 'history'>;
  readonly metrics: Pick<Metrics, 'text' | 'onRequest' | 'onToolCall'>;
  readonly traced: NodeService['traced'];
  readonly broadcasts: Pick<Broadcasts, 'broadcast' | 'take' | 'listen' | 'call'>;
  readonly values: Pick<PublishedValues, 'of' | 'publish' | 'clocksOf'>;
  readonly history: HistoryService;
  readonly checkResult: ResultChecker;
  /** Sends a frame to a peer. */
  readonly send: (to: NodeId, frame: Uint8Array) => void;
  readonly clock: Clock;
  readonly timers: Pick<Timers, 'after'>;
}

/**
 * The service of a running node for its HTTP API and stream. It offers the replica's requests as promises, waits with a
 * timeout, and this node's own knowledge.
 */
export class LocalService implements NodeService {
  readonly queueStats: QueueStats;
  readonly outputs: TaskOutputs;
  readonly history: HistoryService;
  readonly steps: UpgradeSteps;
  readonly locks: LockServer;
  readonly watches: PrefixWatches;
  readonly traced: NodeService['traced'];
  readonly #parts: ServiceParts;
  readonly #replica: Replica;
  readonly #outputKeeper: OutputKeeper;
  readonly #heartbeatBatcher: HeartbeatBatcher;
  readonly #results: ResultGate;
  readonly #waits: Waits;
  readonly #blockedSubmissions: BlockedSubmissions;
  readonly #deletions: Deletions;
  readonly #loggedVotes: LoggedVoteDriver;
  readonly #voteOpener: VoteOpener;
  readonly cells: CellBook | undefined;

  constructor(parts: ServiceParts) {
    this.#parts = parts;
    this.#replica = parts.replica;
    this.traced = parts.traced;
    this.history = parts.history;
    this.steps = new UpgradeSteps(parts.replica, parts.clock, this);
    this.cells = bookOf(parts.genesis, () => parts.peers.members());
    const { events } = parts.replica;
    this.#deletions = new Deletions(parts.replica.appliedIndex);
    // Subscribes before `Waits`, whose requests look at the deletions.
    events.subscribe((batch) => {
      for (const event of batch) this.#deletions.onEvent(event);
      for (const [agent, seat] of callsAfter(batch, this.state())) parts.broadcasts.call(agent, seat);
    });
    this.queueStats = new QueueStats(() => this.state(), parts.clock.unixMs());
    events.subscribe((batch) => this.queueStats.onEvents(batch));
    const { send, clock, timers } = parts;
    this.#results = new ResultGate({
      state: () => this.#replica.state,
      catchUp: (done) => this.#replica.requests.read('linearizable', undefined, done),
      check: parts.checkResult,
    });
    this.#heartbeatBatcher = new HeartbeatBatcher(clock, timers);
    const own = (this.#outputKeeper = this.#makeOutputKeeper());
    this.outputs = new TaskOutputs({ clusterTag: clusterTag(parts.clusterId), own, heard: () => this.#heard(), send, clock, timers });
    this.#waits = new Waits(events, parts.timers);
    this.locks = new LockServer(this.#replica, this.#waits);
    this.watches = new PrefixWatches(this.#replica, this.#waits);
    this.#blockedSubmissions = new BlockedSubmissions({ state: () => this.state(), clock: parts.clock, timers: parts.timers });
    this.#loggedVotes = new LoggedVoteDriver({ replica: this.#replica, voting: () => this.votes, clock });
    this.#voteOpener = new VoteOpener({ node: this, driver: this.#loggedVotes, voting: () => this.#voting() });
  }

  #makeOutputKeeper(): OutputKeeper {
    const { requests, events } = this.#replica;
    const keeper = new OutputKeeper({
      isCrowded: () => this.#heartbeatBatcher.isCrowded,
      state: () => this.state(),
      clock: this.#parts.clock,
      isDraining: () => requests.isDraining,
      propose: (command, done) =>
        this.#refusalOf(command) === undefined ? requests.submit(command, undefined, undefined, ({ ok }) => done(ok)) : done(false),
    });
    events.subscribe((batch) => {
      if (!keeper.isIdle) for (const event of batch) if (event.kind === 'task') keeper.advance(event.fence);
    });
    return keeper;
  }

  // This node's own knowledge.

  genesis(): Genesis {
    return this.#parts.genesis;
  }

  roster(nonce: string): SignedRoster {
    return this.#parts.peers.answer(nonce);
  }

  get leader(): NodeId | undefined {
    return this.#replica.raft.leader;
  }

  status(): NodeStatus {
    return statusOf(this.#parts, this.#parts.clock.monotonicMs(), this.cells);
  }

  readiness(): Health {
    return readinessOf(this.#parts);
  }

  onRequest(request: AnsweredRequest): void {
    this.#parts.metrics.onRequest(request);
    this.steps.vitals.onRequest(request);
  }

  onToolCall(tool: string, outcome: string): void {
    this.#parts.metrics.onToolCall(tool, outcome);
  }

  async metrics(): Promise<string> {
    return (
      (await this.#parts.metrics.text()) +
      workMetrics(this.state(), this.queueStats, this.logTs()) +
      copyMetrics(this.state().copies) +
      historyMetrics(this.history.status())
    );
  }

  get partition(): ServiceParts['partition'] {
    return this.#parts.partition;
  }

  get votes(): Voting | undefined {
    return this.#parts.votes();
  }

  get guard(): CertificateGuard {
    return defined(this.#replica.guard, 'a daemon verifies certificates');
  }

  get badGuards(): readonly BadGuard[] {
    return this.#replica.badGuards;
  }

  get isRemoved(): boolean {
    return this.#parts.peers.isRemoved;
  }

  onRemoved(listener: () => void): void {
    this.#parts.peers.onRemoved(listener);
  }

  onMembers(listener: () => void): void {
    this.#parts.peers.onMembers(listener);
  }

  state(): ClusterState {
    return this.#replica.state;
  }

  agent(id: AgentId): AgentView | undefined {
    const agent = this.#replica.state.registry.get(id);
    return agent && viewOfAgent(this.#parts, agent, this.#parts.clock.monotonicMs());
  }

  valueClocks(id: AgentId): readonly ValueClock[] {
    const { values, peers } = this.#parts;
    const agent = this.#replica.state.registry.get(id);
    return agent === undefined ? [] : values.clocksOf(agent, (node) => peers.nameOf(node) ?? node);
  }

  get learning(): NodeService['learning'] {
    return this.#replica.leadership.memory.learning;
  }

  logTs(): number {
    return this.#replica.requests.logTs;
  }

  progressOf(task: TaskId): Pick<TaskReport, 'progress' | 'note'> | undefined {
    return this.#replica.progress.of(task);
  }

  allProgress(): ReturnType<NodeService['allProgress']> {
    return this.#replica.progress.all();
  }

  readOutput(fence: number, from: number, { signal, by }: TokenBounds = {}): Promise<readonly OutputPiece[]> {
    return settle((done) => this.outputs.read(fence, from, done, by), signal, false);
  }

  /** The other members that can be asked for output. */
  #heard(): readonly NodeId[] {
    const { id, heardPeers } = this.#replica;
    const members = this.#parts.peers.members();
    return members.map(({ nodeId }) => nodeId).filter((node) => node !== id && heardPeers.isReachable(node, this.now()));
  }

  agents(query: AgentFilter, limit: number, cursor: string | undefined): Page<AgentView> {
    return agentPage(this.#parts, { query, limit, cursor }, this.#parts.clock.monotonicMs());
  }

  eventsAfter(index: LogIndex, ts?: number): readonly ToldEvent[] {
    return toldOf(this.#replica.events.after(index, ts));
  }

  get log(): NodeService['log'] {
    return this.#replica.raft.log;
  }

  trail(index: LogIndex): Trail {
    return this.#replica.divergence.trail(index);
  }

  subscribe(listener: (events: readonly ToldEvent[]) => void): () => void {
    return this.#waits.subscribe(listener);
  }

  /** True while output waits for its way into the log, or the log has open votes. */
  get needsTicks(): boolean {
    return !this.#outputKeeper.isIdle || this.#loggedVotes.needsTicks;
  }

  tick(): void {
    this.steps.tick();
    this.#outputKeeper.tick();
    this.#loggedVotes.tick();
    this.#waits.onTick(this.#replica.requests.isMinority);
  }

  /** True if clients wait here for what others write. */
  get hasWatchers(): boolean {
    return !this.#waits.isEmpty;
  }

  // Requests.

  submit(command: Command, { idempotencyKey, by, timeoutMs, signal }: SubmitOptions = {}): Promise<CommandResult> {
    const { version } = this.#replica.state;
    const refused = floorRefusal(version) ?? refusalOf(command, version) ?? this.#refusalOf(command);
    if (refused !== undefined) return Promise.reject(new QuorateError(refused));
    const submit = (done: (answer: Answer<CommandResult>) => void): void =>
      this.#replica.requests.submit(command, idempotencyKey, timeoutMs, (answer) => done(withRetryAfter(answer, this)), by);
    const submitIfFit = (done: (answer: Answer<CommandResult>) => void): void =>
      this.#results.admit(command, (misfit) =>
        misfit === undefined ? submit(this.steps.vitals.write(done, true)) : done({ ok: false, failure: misfit }),
      );
    return settle(submitIfFit, signal, true);
  }

  submitEncoded(command: SessionCommand, bytes: Uint8Array, done: (answer: Answer<CommandResult>) => void): void {
    const refused = this.#refusalOf(command.command);
    if (refused !== undefined) return done({ ok: false, failure: refused });
    return this.#results.admit(command.command, (misfit) => {
      if (misfit === undefined) this.#replica.requests.submitEncoded(command, bytes, this.steps.vitals.write(done, false));
      else done({ ok: false, failure: misfit });
    });
  }

  /** Why this node rejects a command that the log would take. */
  #refusalOf(command: Command): Failure | undefined {
    return admissionRefusal(command, this.#replica.raft, this.cells) ?? this.#parts.disk.refusalOf(command);
  }

  readPoint(consistency: Freshness, options: RequestBounds = {}): Promise<ReadPoint> {
    return settle((done) => this.#replica.requests.read(consistency, options.timeoutMs, done), options.signal, false);
  }

  atReadPoint(consistency: Freshness, done: (answer: Answer<ReadPoint>) => void): void {
    this.#replica.requests.read(consistency, undefined, this.steps.vitals.read(done));
  }

  timeToLive(key: string, renews: boolean, { timeoutMs, signal, by }: Omit<SubmitOptions, 'idempotencyKey'> = {}): Promise<KeyLife> {
    return settle((done) => this.#replica.requests.ask({ kind: 'ttl', key, renews }, timeoutMs, done, by), signal, false);
  }

  touch(key: string, ifVersion: LogIndex | undefined, options: Omit<SubmitOptions, 'idempotencyKey'> = {}): Promise<KeyLife> {
    if (ifVersion === undefined) return this.timeToLive(key, true, options);
    const question = { kind: 'ttl', key, renews: true, ifVersion } as const;
    return settle((done) => this.#replica.requests.ask(question, options.timeoutMs, done, options.by), options.signal, false);
  }

  publish(id: AgentId, generation: number, changes: ValueChanges): AgentValues {
    const { values } = this.#parts;
    const refused = refusalOfAgent({ agent: id, generation }, this.state())?.failure ?? values.publish({ id, generation }, changes);
    if (refused !== undefined) throw new QuorateError(refused);
    return values.of({ id, generation }) ?? {};
  }

  onConnectionLost(agent: AgentId, generation: number): void {
    // A node that drains ends connections itself, which says nothing about their agents.
    if (!this.#replica.requests.isDraining) this.#replica.liveness.onConnectionLost(agent, generation, this.#parts.clock.monotonicMs());
  }

  async heartbeat(agent: AgentId, generation: number, { seq, ...report }: HeardReport, options: BeatOptions = {}): Promise<BeatAnswer> {
    if (this.#heartbeatBatcher.isCrowded && this.#mayGather(agent)) await this.#heartbeatBatcher.gather();
    const reply = await this.#ask({ kind: 'beat', agent, generation, report, seq }, options, false);
    const cancelled = reply.cancelled.map((taskId) => ({ type: 'cancel', taskId }) as const);
    // Messages wait under the name, which an agent of other swarms may have had before, or may have by now.
    const known = this.#replica.state.registry.get(agent);
    const waiting = known?.generation === generation ? this.#parts.broadcasts.take(agent, options.hasRoom) : [];
    const messages = waiting.flatMap((each): readonly BeatCommand[] => {
      const group = groupAt(each.swarm);
      if (group === undefined) return known?.swarms.includes(each.swarm) === true ? [each] : [];
      return group === known?.group ? stateCommandsOf(group, each.message) : [];
    });
    const { checkpoint } = this.state().seats.get(known?.group ?? '') ?? {};
    const isDraining = reply.drainMs !== undefined || (known?.generation === generation && known.state === 'draining');
    const values = this.#parts.values.of({ id: agent, generation });
    return {
      ttlMs: reply.ttlMs,
      commands: [...cancelled, ...this.#questionsFor(agent), ...messages],
      ...(reply.seat && { seat: seatView(agent, { ...reply.seat, checkpoint }) }),
      ...(values && { values }),
      ...(isDraining ? { drain: { withinMs: reply.drainMs } } : {}),
    };
  }

  sendState(group: string, { fence, seq, data }: StateDelta, options?: TokenBounds): Promise<Delivery> {
    return this.broadcast(addressOfGroup(group), `{"fence":${fence},"seq":${seq},"data":${data}}`, options);
  }

  onMessage(agent: AgentId, listener: CallListener): () => void {
    return this.#parts.broadcasts.listen(agent, listener);
  }

  broadcast(swarm: string, message: string, { signal, by }: TokenBounds = {}, key?: string): Promise<Delivery> {
    return settle((done) => this.#parts.broadcasts.broadcast(swarm, message, done, by, key), signal, true);
  }

  /**
   * An agent answers questions only at the node where it registered. Otherwise an agent that moves between nodes would
   * count several times.
   */
  #questionsFor(id: AgentId): readonly VoteQuestion[] {
    const agent = this.#replica.state.registry.get(id);
    const isAttached =
      agent !== undefined && (agent.node === this.#parts.name || agent.node === this.#parts.peers.infoOf(this.#replica.id)?.http);
    return isAttached ? (this.votes?.questionsFor(agent.capabilities) ?? []) : [];
  }

  async taskHeartbeat(task: TaskId, fence: number, report: TaskReport, options: RequestBounds = {}): Promise<TaskBeatAnswer> {
    const { progress, usage, note, output } = report;
    const held = this.state().tasks.get(task);
    const isRunning = held?.fence === fence && held.state === 'running';
    if (isRunning) this.#heartbeatBatcher.onRenewal(fence);
    const unhurried =
      this.#heartbeatBatcher.isCrowded &&
      !this.#outputKeeper.isWatched(fence) &&
      (held?.leaseMs ?? 0) >= minGatheredMs &&
      this.#mayGather(held?.agent);
    // A handler may wait for the first renewal, and long output for the answer to each piece.
    const mayWait = isRunning || (held !== undefined && this.#heartbeatBatcher.onStart(held));
    if (unhurried && mayWait && (output?.text.length ?? 0) <= shortOutputBytes) await this.#heartbeatBatcher.gather();
    const { leaseMs, cancelRequested } = await this.#ask({ kind: 'taskBeat', task, fence, progress, usage, note }, options, false);
    // The leader has confirmed the fence.
    if (output !== undefined) this.#outputKeeper.write(task, fence, output);
    return unhurried ? { leaseMs, cancelRequested, unhurried } : { leaseMs, cancelRequested };
  }

  /** False for an agent with a short time to live, and for the member of a group, whose seat depends on each answer. */
  #mayGather(id: AgentId | undefined): boolean {
    const agent = id && this.state().registry.get(id);
    return agent !== undefined && agent.ttlMs >= minGatheredMs && agent.group === undefined;
  }

  #ask<Q extends Question>(question: Q, { timeoutMs, signal }: RequestBounds, isWrite: boolean): Promise<ReplyTo<Q>> {
    return settle<ReplyTo<Q>>((done) => this.#replica.requests.ask(question, timeoutMs, done), signal, isWrite);
  }

  async changeMembers(change: ConfigurationChange, options: RequestBounds = {}): Promise<Configuration> {
    const bad = change.changes.find(({ type, node }) => type !== 'remove' && !isPeerId(node));
    if (bad !== undefined) throw new QuorateError(failure('invalid_argument', `${bad.node} is not a peer id`));
    const certified = { ...change, context: changeContext(nodeHashes, change.context) };
    const { configuration } = await this.#ask({ kind: 'members', change: certified }, options, true);
    return configuration;
  }

  async enact(bytes: Uint8Array, what: Parameters<NodeService['enact']>[1], options: SubmitOptions = {}): Promise<LogIndex> {
    const enacted = enactment(nodeHashes, bytes, what);
    await this.audit({ op: 'AskDecision', subject: enacted.action.subject }, options);
    await what.check?.();
    const { index } = await this.#ask({ kind: 'enact', ...enacted }, options, true);
    return index;
  }

  async audit(command: CommandOf<'AskChange' | 'AskDecision'>, options: SubmitOptions): Promise<void> {
    if (options.by === undefined) return;
    const result = await this.submit(command, options).catch((error: unknown) => {
      // A cluster that is short of room refuses commands, and what the token asks for may be the way out.
      if (!(error instanceof QuorateError) || error.code !== 'overloaded') throw error;
    });
    // The token was revoked before this node knew.
    if (result?.ok === false && result.failure.code === 'unauthorized') throw new QuorateError(result.failure);
  }

  drain(): void {
    this.#replica.requests.drain();
  }

  /** Before a stop: gives the log the output that only this node has, because its workers won't send it again. */
  async flushOutput(): Promise<void> {
    if (this.#outputKeeper.isIdle) return;
    this.drain();
    const endMs = this.now() + flushMs.longest;
    while (!this.#outputKeeper.flush() && this.now() < endMs)
      await new Promise<void>((resolve) => this.#parts.timers.after(flushMs.pause, resolve));
  }

  hasWorkingAgents(): boolean {
    const { id, state, liveness } = this.#replica;
    for (const agent of state.registry.all()) if (agent.load > 0 && liveness.sign(agent)?.by === id) return true;
    return false;
  }

  async transferLeadership(to: NodeId | undefined, options: RequestBounds = {}): Promise<NodeId> {
    const from = this.leader;
    if (from === undefined) throw new QuorateError(failure('no_leader', 'there is no leader at present; try again later'));
    const { leader } = await this.#ask({ kind: 'transfer', from, to }, options, true);
    return leader;
  }

  upgrade(finish?: { readonly without: readonly NodeId[] }, options?: RequestBounds): Promise<UpgradeStatus> {
    return upgradeStatus(this.#replica, () => this.status().members, finish, options);
  }

  replication(options: RequestBounds = {}): Promise<ReplicationStatus> {
    return askReplication(this.#replica.requests, () => this.status().members, options);
  }

  autopilot(options: RequestBounds = {}): ReturnType<NodeService['autopilot']> {
    return askAutopilot(this.#replica, this.#parts.peers, options);
  }

  now(): number {
    return this.#parts.clock.monotonicMs();
  }

  claim(request: ClaimRequest, options: RequestBounds = {}): Promise<readonly HandedTask[]> {
    const traced = (answer: Answer<readonly HandedTask[]>) => (answer.ok ? { ...answer, value: answer.value.map(this.traced) } : answer);
    const claim = (): Promise<readonly HandedTask[]> =>
      settle((done) => this.#replica.requests.claim(request, (answer) => done(traced(answer))), options.signal, false);
    const mayWait =
      this.#heartbeatBatcher.isCrowded && this.#mayGather(request.agent) && this.#heartbeatBatcher.onClaim(request.agent, this.state());
    return mayWait ? this.#heartbeatBatcher.gather().then(claim) : claim();
  }

  takeBack(agent: AgentId, fences?: readonly number[], wasSent?: boolean): void {
    this.#replica.requests.takeBack(agent, fences, wasSent);
  }

  release(tasks: readonly HandedTask[], wasSent: boolean): void {
    this.#replica.requests.release(tasks, wasSent);
  }

  async snapshot({ history = true, askedTokens, ...options }: SnapshotOptions = {}): Promise<SnapshotDownload> {
    const savedAtMs = Math.round(this.#parts.clock.unixMs());
    const { index: point } = await this.readPoint('linearizable', options);
    const meta = await new Promise<SnapshotMeta | undefined>((resolve) => this.#replica.freshSnapshot(point, resolve));
    if (meta === undefined) {
      const { status, detail } = this.#parts.disk;
      const why = status.isShort
        ? `${detail}. For a snapshot, ask another node`
        : 'too many snapshot requests wait at this node; try again later';
      throw new QuorateError(failure('overloaded', why));
    }
    const { index, term, configuration } = meta;
    const first = await readChunk(this.#replica.snapshots, index, 0).catch((cause: unknown) => {
      throw new QuorateError(failure('unavailable', 'this node is replacing its snapshot; try again'), { cause });
    });
    const header = { clusterId: this.#parts.clusterId, nodeId: this.#replica.id, version: this.#parts.version, index, term, configuration };
    const { state } = this.#replica;
    const writeHistory =
      history && state.version >= versionWith.history ? await this.history.fileWriter(state.history.to, options) : undefined;
    let to = 0;
    const chunks = withoutSecrets(chunksAfter(this.#replica.snapshots, index, first), (record) => (to = historyEndIn(record) ?? to));
    return {
      index,
      term,
      file: writeSnapshotFile(
        { ...header, chunks: first.chunks, savedAtMs, askedTokens, leftOut: ['secrets'] },
        chunks,
        writeHistory && (() => writeHistory({ index, to })),
      ),
    };
  }

  // Votes.

  openVote(request: VoteRequest, { idempotencyKey, ...bounds }: Omit<SubmitOptions, 'by'> = {}): Promise<OpenedVote> {
    return this.#voteOpener.open(request, idempotencyKey, bounds);
  }

  castBallot(id: string, option: string, options: RequestBounds = {}): Promise<void> {
    return settle((done) => this.#voting().cast(id, option, done), options.signal, true);
  }

  waitForVote(id: string, waitMs: number, signal?: Interruption): Promise<void> {
    const { clock, timers } = this.#parts;
    return untilCertified({ clock, timers, voting: () => this.#voting() }, id, waitMs, signal);
  }

  #voting(): Voting {
    if (this.votes === undefined)
      throw new QuorateError(failure('byzantine_unavailable', 'this node is not a member of the current voting epoch'));
    return this.votes;
  }

  // Waits.

  async waitForTask(task: TaskId, waitMs: number, signal?: Interruption, as?: Freshness): Promise<Task | undefined> {
    const find = (): Task | undefined => this.#replica.state.tasks.get(task);
    const hasEnded = (): boolean => isTerminal(find()?.state ?? 'succeeded');
    await this.#waits.until(`task ${task}`, hasEnded, waitMs, signal, as);
    return find();
  }

  waitForMessage(agent: AgentId, waitMs: number, signal?: Interruption, as?: Freshness): Promise<void> {
    const isOver = (): boolean => this.state().registry.get(agent) === undefined || this.state().messages.unreadOf(agent).length > 0;
    return this.#waits.until(`mailbox ${agent}`, isOver, waitMs, signal, as);
  }

  waitForSteps(task: TaskId, count: number, waitMs: number, signal?: Interruption): Promise<void> {
    const hasNews = (): boolean => {
      const found = this.#replica.state.tasks.get(task);
      return found === undefined || !isHeld(found.state) || logbookOf(found).steps.length > count;
    };
    return this.#waits.until(`task ${task}`, hasNews, waitMs, signal);
  }

  watchTask(task: TaskId, look: (isCutOff: boolean) => void): () => void {
    return this.#waits.watchTask(task, look);
  }

  waitForRoom(request: RoomRequest): Promise<void> {
    return this.#blockedSubmissions.until(request);
  }

  async waitForKey(key: string, than: LogIndex, waitMs: number, signal?: Interruption, as?: Freshness): Promise<void> {
    const isNewer = (): boolean => {
      const version = this.#replica.state.keys.get(key)?.version;
      // A client that has seen a missing key since the last deletion waits until the key exists.
      return version === undefined ? than > 0 && than < this.#deletions.newest(key) : version > than;
    };
    await this.#waits.until(`key ${key}`, isNewer, waitMs, signal, as);
  }
}

/** The command that passes a seat's state on to a standby; none if the message is no such state. */
function stateCommandsOf(group: string, message: unknown): readonly BeatCommand[] {
  const { fence, seq, data } = isObject(message) ? message : {};
  return typeof fence === 'number' && typeof seq === 'number' ? [{ type: 'state', group, fence, seq, data }] : [];
}

/** Why a command doesn't fit the voters or the cell of this node, which `apply` doesn't know. */
function admissionRefusal(command: Command, raft: { readonly configuration: Configuration }, cell: Cell | undefined): Failure | undefined {
  // No task in a batch needs an approval.
  if (command.op === 'Batch') return cell && command.commands.map((each) => cellRefusal(each, cell)).find((why) => why !== undefined);
  if (submissionsIn(command).some(({ options }) => options?.approval === 'vote') && faultTolerance(raft.configuration.voters.length) === 0)
    return failure('byzantine_unavailable', 'an approval by vote needs at least 4 voters; use the approval person');
  const misfit = command.op === 'OpenWaits' ? voteRefusal(command.votes ?? [], raft.configuration.voters.length) : undefined;
  return misfit ?? (cell && cellRefusal(command, cell));
}

function voteRefusal(votes: readonly LoggedTerms[], n: number): Failure | undefined {
  if (votes.length === 0) return undefined;
  if (faultTolerance(n) === 0) return failure('byzantine_unavailable', `a vote needs at least 4 voters; this cluster has ${n}`, { n });
  const quorum = byzantineQuorum(n);
  const odd = votes.find(({ minSupport = quorum }) => minSupport < quorum || minSupport > n);
  return odd && failure('invalid_argument', `minSupport is ${odd.minSupport}; among ${n} voters it must be from ${quorum} to ${n}`);
}
