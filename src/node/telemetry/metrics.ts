import { totalmem } from 'node:os';
import { Counter, Gauge, Histogram, Registry } from 'prom-client';
import { refusals } from '../../gossip/ready.ts';
import type { Replica } from '../../replica/replica.ts';
import type { Done, RaftStore, SaveBatch } from '../../storage/store.ts';
import { taskStates } from '../../tasks/task.ts';
import type { TransportStats } from '../../transport/reports.ts';
import type { VoteCounters, Voting } from '../../voting/voting.ts';
import type { DiskSpace } from '../disk/disk-space.ts';
import type { NodeGossip } from '../gossip/node-gossip.ts';
import type { NodePartition } from '../partition/node-partition.ts';
import type { AnsweredRequest } from '../service.ts';

const requestBuckets = [0.001, 0.0025, 0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 1, 5, 30];
const refusedAs = new Map([
  [401, 'unauthorized'],
  [403, 'forbidden'],
  [421, 'foreign_host'],
]);

/**
 * A node's Prometheus metrics. They are read from the parts at scrape time; only durations are observed as they occur.
 */
export class Metrics {
  readonly #registry = new Registry();
  readonly #fsync: Histogram;
  readonly #requests: Histogram;
  readonly #toolCalls = new Counter({
    name: 'quorate_mcp_calls_total',
    help: 'Calls of MCP tools at /mcp, by tool and outcome: ok, error, or task if the call went on as an MCP task',
    labelNames: ['tool', 'outcome'],
    registers: [this.#registry],
  });
  readonly #routes: Histogram;
  readonly #refused: Counter;
  readonly #texts: (() => string)[] = [];
  #longestPauseMs = 0;

  constructor(version: string) {
    const build = new Gauge({
      name: 'quorate_build_info',
      help: 'Build information: always 1, with the versions as labels',
      labelNames: ['version', 'node'],
      registers: [this.#registry],
    });
    build.set({ version, node: process.version }, 1);
    this.#fsync = new Histogram({
      name: 'quorate_storage_fsync_duration_seconds',
      help: 'Duration of a log write until it is on stable storage',
      buckets: [0.0001, 0.00025, 0.0005, 0.001, 0.0025, 0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 1],
      registers: [this.#registry],
    });
    this.#requests = new Histogram({
      name: 'quorate_http_request_duration_seconds',
      help: 'Duration of HTTP requests by route and status, from the headers to the end of the response',
      labelNames: ['method', 'route', 'code'],
      buckets: requestBuckets,
      registers: [this.#registry],
    });
    this.#routes = new Histogram({
      name: 'quorate_http_request_seconds',
      help: 'Duration of HTTP requests by route alone',
      labelNames: ['route'],
      buckets: requestBuckets,
      registers: [this.#registry],
    });
    this.#refused = new Counter({
      name: 'quorate_auth_refused_total',
      help: 'HTTP requests and new streams refused because of their token, origin or host',
      labelNames: ['reason'],
      registers: [this.#registry],
    });
    for (const reason of refusedAs.values()) this.#refused.inc({ reason }, 0);
  }

  /** The event loop stood still for about this long. */
  onPause(ms: number): void {
    this.#longestPauseMs = Math.max(this.#longestPauseMs, ms);
  }

  /** An HTTP request was answered. */
  onRequest({ method, route, code, seconds }: AnsweredRequest): void {
    this.#requests.observe({ method, route, code }, seconds);
    this.#routes.observe({ route }, seconds);
    const reason = refusedAs.get(code);
    if (reason !== undefined) this.#refused.inc({ reason });
  }

  /** Adds metrics that another part writes as text. */
  include(text: () => string): void {
    this.#texts.push(text);
  }

  onToolCall(tool: string, outcome: string): void {
    this.#toolCalls.inc({ tool, outcome });
  }

  /** Wraps the store so that its writes are timed. */
  timed(store: RaftStore): RaftStore {
    const fsync = this.#fsync;
    return {
      save(batch: SaveBatch, done: Done): void {
        const beganMs = performance.now();
        store.save(batch, (error) => {
          fsync.observe((performance.now() - beganMs) / 1000);
          done(error);
        });
      },
      saveSnapshot: (meta, chunks, done) => store.saveSnapshot(meta, chunks, done),
      compact: (index, term, done) => store.compact(index, term, done),
      readEntries: (range, done) => store.readEntries(range, done),
      readChunk: (index, chunk, done) => store.readChunk(index, chunk, done),
      get logBytes() {
        return store.logBytes;
      },
      close: () => store.close(),
    };
  }

  watch(
    replica: Replica,
    store: RaftStore,
    transport: () => TransportStats,
    votes: () => Voting | undefined,
    partition: NodePartition,
  ): void {
    const gauge = (name: string, help: string, read: () => number): void => this.#gauge(name, help, read);
    const counter = (name: string, help: string, read: () => number): void => this.#counter(name, help, read);
    gauge('quorate_raft_has_leader', '1 if this node knows a leader', () => (replica.raft.leader === undefined ? 0 : 1));
    gauge('quorate_raft_is_leader', '1 if this node is the leader', () => (replica.raft.role === 'leader' ? 1 : 0));
    gauge('quorate_raft_term', 'Current term', () => replica.raft.term);
    gauge('quorate_raft_commit_index', 'Highest index known to be committed', () => replica.raft.commitIndex);
    gauge('quorate_raft_applied_index', 'Highest index applied to the state machine', () => replica.appliedIndex);
    gauge('quorate_raft_proposals_pending', 'Commands of this node that wait for their result', () => replica.requests.pendingCommands);
    counter('quorate_raft_proposals_applied_total', 'Commands applied', () => replica.counters.commandsApplied);
    counter('quorate_raft_leader_changes_total', 'Leader changes that this node has seen', () => replica.counters.leaderChanges);
    counter('quorate_raft_snapshots_taken_total', 'Snapshots of the state written by this node', () => replica.counters.snapshotsTaken);
    counter('quorate_raft_snapshots_installed_total', 'Snapshots received from a leader', () => replica.counters.snapshotsInstalled);
    counter(
      'quorate_bad_guard_total',
      'Messages from a leader dropped because an entry lacked a valid certificate',
      () => replica.counters.badGuards,
    );
    gauge('quorate_epoch', 'Current epoch of the Byzantine votes', () => replica.guard?.current.epoch ?? 0);
    counter('quorate_turns_total', 'Turns that the replica has run', () => replica.counters.turns);
    counter('quorate_turns_seconds_total', 'Time spent in turns, without disk writes', () => replica.counters.turnMs / 1000);
    gauge('quorate_storage_log_bytes', 'Bytes of log since the last compaction', () => store.logBytes);
    counter('quorate_peer_frames_sent_total', 'Frames sent to peers', () => transport().framesSent);
    counter('quorate_peer_frames_received_total', 'Frames received from peers', () => transport().framesReceived);
    counter(
      'quorate_peer_frames_dropped_total',
      'Frames dropped: queue full, malformed, from another cluster, or beyond the budget of their sender',
      () => transport().framesDropped + replica.counters.framesDropped,
    );
    counter(
      'quorate_peer_strangers_refused_total',
      'Connections refused because the peer is not a member',
      () => transport().strangersRefused,
    );
    const { divergence } = replica;
    gauge('quorate_raft_diverged', "1 if this node's log may differ from the cluster's", () => (divergence.isDiverged ? 1 : 0));
    gauge('quorate_raft_divergent_peers', "Peers whose logs differ from this node's", () => divergence.differing.length);
    gauge(
      'quorate_state_divergent_peers',
      "Peers whose state differed from this node's in the latest audit",
      () => divergence.audit.result()?.differing.length ?? 0,
    );
    counter('quorate_raft_heads_compared_total', 'Peer log heads compared', () => divergence.compared);
    new Counter({
      name: 'quorate_raft_heads_refused_total',
      help: 'Peer log heads rejected, by reason',
      labelNames: ['reason'],
      registers: [this.#registry],
      collect() {
        this.reset();
        for (const [reason, count] of Object.entries(divergence.refused)) this.inc({ reason }, count);
      },
    });
    counter('quorate_peer_bad_streams_total', 'Streams closed because of malformed frames', () => transport().badStreams);
    this.#watchProcess();
    this.#watchPartition(partition);
    this.#watchVotes((name) => votes()?.counters[name] ?? 0);
    this.#watchState(replica);
  }

  watchDisk(disk: Pick<DiskSpace, 'status'>): void {
    this.#gauge('quorate_storage_damaged_stores', 'Damaged stores: the one in use, and those that were replaced and are kept', () => {
      const { damage, damagedStores } = disk.status;
      return damagedStores + (damage === null ? 0 : 1);
    });
    this.#gauge('quorate_storage_free_bytes', 'Free space on the disk of the data directory', () => disk.status.freeBytes);
    this.#gauge('quorate_storage_needed_bytes', 'Free space below which new keys and tasks are rejected', () => disk.status.neededBytes);
  }

  watchGossip(gossip: NodeGossip): void {
    const { driver } = gossip;
    this.#gauge('quorate_gossip_keys', 'Keys held by gossip', () => driver.size);
    this.#gauge('quorate_gossip_conflicts', 'Keys with several concurrent values', () => driver.conflicts);
    this.#counter('quorate_gossip_updates_taken_total', 'Updates accepted from other nodes', () => driver.counters.updatesTaken);
    this.#counter('quorate_gossip_updates_repaired_total', 'Updates received through anti-entropy', () => driver.counters.repaired);
    this.#counter(
      'quorate_gossip_updates_dropped_total',
      'Own updates dropped because too many were waiting',
      () => driver.counters.dropped,
    );
    new Counter({
      name: 'quorate_gossip_refused_total',
      help: 'Batches and keys rejected, by reason',
      labelNames: ['why'],
      registers: [this.#registry],
      collect() {
        this.reset();
        for (const why of refusals) this.inc({ why }, driver.counters[why]);
      },
    });
  }

  #watchProcess(): void {
    this.#counter('process_cpu_seconds_total', 'CPU time of this process', () => {
      const { user, system } = process.cpuUsage();
      return (user + system) / 1e6;
    });
    this.#gauge('process_resident_memory_bytes', 'Resident memory of this process', residentBytes);
    this.#gauge('quorate_memory_limit_bytes', 'Memory of the machine, or the limit of the container if that is less', memoryLimitBytes);
    // After a long pause a leader is replaced, and any node may take others for dead.
    this.#gauge('quorate_longest_pause_seconds', 'Longest pause of the event loop since the last scrape', () => {
      const ms = this.#longestPauseMs;
      this.#longestPauseMs = 0;
      return ms / 1000;
    });
  }

  #watchState(replica: Replica): void {
    new Gauge({
      name: 'quorate_agents',
      help: 'Registered agents by status',
      labelNames: ['status'],
      registers: [this.#registry],
      collect() {
        const counts = { available: 0, busy: 0, draining: 0, suspect: 0, down: 0 };
        const nowMs = performance.now();
        for (const agent of replica.state.registry.all()) counts[replica.liveness.status(agent, nowMs)]++;
        for (const [status, count] of Object.entries(counts)) this.set({ status }, count);
      },
    });
    this.#counter(
      'quorate_task_stale_fence_total',
      'Results, failures and releases rejected because their agent no longer held the task',
      () => replica.counters.staleFences,
    );
    this.#gauge('quorate_keys', 'Stored keys', () => replica.state.keys.size);
    const holders = (): number => replica.state.locks.all().reduce((sum, { slots, tickets }) => sum + Math.min(slots, tickets.length), 0);
    this.#gauge('quorate_lock_holders', 'Slots of locks that are taken', holders);
    this.#gauge('quorate_lock_waiters', 'Clients that wait for a lock', () => replica.state.locks.tickets.size - holders());
    this.#gauge('quorate_sessions', 'Live sessions of applications, as /v1/sessions lists them', () => replica.state.keys.sessions);
    new Gauge({
      name: 'quorate_tasks',
      help: 'Tasks by state',
      labelNames: ['state'],
      registers: [this.#registry],
      collect() {
        const counts = replica.state.tasks.counts();
        for (const state of taskStates) this.set({ state }, counts[state]);
      },
    });
  }

  #watchPartition(partition: NodePartition): void {
    const { protocol } = partition;
    this.#gauge('quorate_partition_active', '1 if some nodes do not hear each other, or a split has not fully healed', () =>
      partition.state === 'healthy' ? 0 : 1,
    );
    this.#gauge('quorate_partition_minority', '1 if this node is cut off from a majority of the voters', () =>
      partition.state === 'minority' || partition.state === 'no_quorum' ? 1 : 0,
    );
    this.#gauge('quorate_partition_fresh_rows', 'Members with a fresh report of which nodes they hear', () => protocol.freshAdverts);
    this.#counter('quorate_partition_heals_total', 'Splits that have healed', () => partition.counts.heals);
    this.#counter('quorate_partition_heal_seconds_total', 'Time spent healing splits', () => partition.counts.healSeconds);
    this.#counter(
      'quorate_partition_frames_relayed_total',
      'Frames relayed between nodes that do not hear each other',
      () => protocol.framesRelayed,
    );
    this.#counter(
      'quorate_partition_frames_refused_total',
      'Rows, probes and relayed frames rejected as malformed or not authentic',
      () => protocol.framesRefused,
    );
    this.#gauge(
      'quorate_local_health_score',
      'How far this node distrusts its own failure detection: 0 (healthy) to 8',
      () => protocol.detector.health.score,
    );
  }

  #watchVotes(count: (name: keyof VoteCounters) => number): void {
    this.#gauge('quorate_votes_open', 'Byzantine votes without a certificate yet', () => count('open'));
    this.#counter('quorate_votes_decided_total', 'Votes that ended with a certified decision', () => count('decided'));
    this.#counter('quorate_votes_no_consensus_total', 'Votes that ended certified as split or expired', () => count('noConsensus'));
    this.#counter('quorate_vote_frames_refused_total', 'Vote frames rejected as malformed or not authentic', () => count('framesRefused'));
    this.#counter('quorate_vote_records_refused_total', 'Authentic vote records rejected because no honest member sends them', () =>
      count('recordsRefused'),
    );
    this.#counter('quorate_vote_lies_total', 'Contradictory vote records of a member, kept as evidence', () => count('lies'));
  }

  #gauge(name: string, help: string, read: () => number): void {
    new Gauge({ name, help, registers: [this.#registry], collect: gaugeReader(read) });
  }

  #counter(name: string, help: string, read: () => number): void {
    new Counter({ name, help, registers: [this.#registry], collect: counterReader(read) });
  }

  async text(): Promise<string> {
    return (await this.#registry.metrics()) + this.#texts.map((text) => text()).join('');
  }
}

/** On Linux without `/proc`, only the highest value so far is known. */
function residentBytes(): number {
  try {
    return process.memoryUsage.rss();
  } catch {
    return 1024 * process.resourceUsage().maxRSS;
  }
}

/** Without a limit, Node.js tells 0, undefined or a huge number, depending on its release. */
const memoryLimitBytes = (): number => Math.min(totalmem(), process.constrainedMemory() || Infinity);

const gaugeReader = (read: () => number) =>
  function collect(this: Gauge): void {
    this.set(read());
  };

const counterReader = (read: () => number) =>
  function collect(this: Counter): void {
    this.reset();
    this.inc(read());
  };
