import { followRoute } from '../../src/api/routes/follow.ts';
import { historyRoutes } from '../../src/api/routes/history.ts';
import { stepRoutes } from '../../src/api/routes/steps.ts';
import type { GuardedAction } from '../../src/byzantine/certificates/guard.ts';
import type { NodeId } from '../../src/core/ids.ts';
import type { LogFields, Logger } from '../../src/core/logger.ts';
import type { Clock, Timers } from '../../src/core/time.ts';
import { type HistoryLimits, usualHistoryLimits } from '../../src/history/limits.ts';
import type { AssemblyOptions, AssemblyPorts } from '../../src/node/assembly-ports.ts';
import type { Assembly } from '../../src/node/assembly.ts';
import { ResourceMonitor } from '../../src/node/disk/resource-monitor.ts';
import type { FoundingTerms } from '../../src/node/members/founding-gate.ts';
import { configurationOf } from '../../src/raft/configuration.ts';
import type { Configuration } from '../../src/raft/messages.ts';
import type { NodeKeys } from '../../src/replica/audit/log-head.ts';
import type { CertificateGuard } from '../../src/replica/guarded/certificate-guard.ts';
import { type ReplicaOptions } from '../../src/replica/replica-options.ts';
import { newestVersion } from '../../src/state/versions.ts';
import type { SmallFiles, Start } from '../../src/storage/start-files.ts';
import type { VotePorts } from '../../src/voting/context.ts';
import { HttpApi } from '../clients/http-api.ts';
import { type NodeApi, urlOf } from '../clients/people.ts';
import { cancellable } from '../clients/surroundings.ts';
import { checkOneValueEach } from '../invariants/gossip.ts';
import type { Observer } from '../invariants/observer.ts';
import { type CheckedParts, checkedParts } from '../invariants/parts/checked-parts.ts';
import { defaultTimeouts, type Plan, type SmallLimits, type Timeouts, type WorkCosts } from '../plan/plan.ts';
import { placeOf } from '../plan/regions.ts';
import type { OpenedDisk } from '../storage/simulated-disk.ts';
import type { Trace } from '../trace.ts';
import { bugIn } from '../violation.ts';
import { type Build, buildOf, ownBuild } from './build.ts';
import { simulatedKeys } from './simulated-keys.ts';
import { VirtualConnections } from './virtual-connections.ts';
import { simulatedAgreementKey, simulatedHashes, simulatedSign, simulatedVerify } from './vote-keys.ts';

/** Small, so that a snapshot is written, sent and installed in many pieces while the log goes on. */
const snapshotChunkBytes = 1000;
const storeCheckMs = 1000;

/** Settings of one node. */
export interface NodeSettings extends Timeouts, Pick<ReplicaOptions, 'snapshotBytes' | 'appendBytes' | 'readMode' | 'auditEveryMs'> {
  readonly countPauses?: boolean;
  readonly history: HistoryLimits;
  /** Of all machines. */
  readonly ids: readonly NodeId[];
  readonly founding: Configuration;
  readonly regions: Plan['regions'];
  readonly stateVersion: number;
  readonly hasVotes: boolean;
  /** In place of the cheap signatures of votes. */
  readonly signatures?: Pick<VotePorts, 'sign' | 'verify'> | undefined;
  readonly hasAutopilot: boolean;
  /** The newest state version that the node knows at first. */
  readonly release: number;
  readonly limits: SmallLimits;
  readonly work: WorkCosts;
  readonly isUnwatched: boolean;
  readonly hasGates: boolean;
  readonly machine?: string | undefined;
  readonly cell: Plan['cell'];
  readonly checkResult?: AssemblyPorts['checkResult'] | undefined;
}

/** The members with which a world begins. */
export const foundingOf = ({ founders, regions }: Plan, ids: readonly NodeId[]): Configuration =>
  configurationOf(ids.slice(0, founders), regions === undefined ? [] : ids.slice(founders));

/** Returns a node's settings. With `mixed`, nodes differ in how much they keep and send. */
export function settingsOf(plan: Plan, ids: readonly NodeId[], index: number, hasUserClients = false): NodeSettings {
  const { release = newestVersion, stateVersion = release, limits = {}, work = { jobUs: 0, byteUs: 0, commandUs: 0 } } = plan;
  const { snapshotBytes, appendBytes, auditMs = Infinity, mixed, reads, clients } = plan;
  const sizes = mixed
    ? { snapshotBytes: snapshotBytes * 2 ** (index % 3), appendBytes: Math.max(1, Math.floor(appendBytes / 8 ** (index % 3))) }
    : { snapshotBytes, appendBytes };
  return {
    ids,
    founding: foundingOf(plan, ids),
    regions: plan.regions,
    readMode: reads,
    auditEveryMs: auditMs,
    stateVersion,
    release,
    // A test may skip days, which the timers of its clients don't notice. So they would not renew their sessions.
    // A user's test moves the clocks to let timeouts pass.
    countPauses: hasUserClients,
    limits: hasUserClients ? { sessionTtlMs: Infinity, ...limits } : limits,
    work,
    // Files need the usual room, and a user's handlers may attach some.
    history: hasUserClients || clients.areChatty ? usualHistoryLimits : historyLimitsOf(index),
    hasAutopilot: plan.autopilot !== undefined,
    hasVotes: clients.deciders > 0,
    isUnwatched: plan.watch === 'off',
    hasGates: plan.hasGates === true,
    machine: plan.machines?.[index],
    cell: plan.cell,
    ...sizes,
    ...(plan.timeouts ?? defaultTimeouts),
  };
}

export interface ProcessParts
  extends Start,
    Pick<AssemblyPorts, 'randomOf' | 'onRoster' | 'onFatal' | 'historyEngine' | 'everyTick' | 'onTick'>,
    Pick<AssemblyOptions, 'roster'> {
  readonly index: number;
  readonly id: NodeId;
  readonly settings: NodeSettings;
  readonly clock: Clock;
  readonly files: SmallFiles;
  readonly guard: CertificateGuard;
  readonly trace: Trace;
  /** Undefined for a node that the invariants don't apply to. */
  readonly observer: Observer | undefined;
  readonly coverage: Observer['coverage'];
  readonly release: number;
  readonly earlier: Build | undefined;
  /** Keeps the machine busy for this much longer. */
  spend(us: number): void;
  /** Runs a job in this process, unless it has ended by then. */
  readonly after: (job: () => void, ms: number) => void;
  send(to: NodeId, frame: Uint8Array): void;
  /** Time since the last frame of the peer reached the machine, read or not. */
  quietMs(peer: NodeId): number;
  /** Stands for the votes in a world without any. */
  approvalOf(action: GuardedAction, mayAsk: boolean): string | undefined;
  /** True if a running node that this one knows as a voter says so. Real nodes ask each other over HTTP. */
  isVoter(node: NodeId): boolean;
  wasHistoryHarmed(): boolean;
  /** The ids of all running nodes. */
  upIds(): readonly NodeId[];
}

const nameOf = (index: number): string => `n${index + 1}`;

/**
 * Like a pod of the chart, the first founder knows if there are more machines than founders. The others don't, as in
 * another region, so a world shows that one such founder keeps all from founding.
 */
function foundingTermsOf({ ids, founding }: NodeSettings, index: number): FoundingTerms {
  const mayHaveGrown = ids.length > founding.voters.length + founding.learners.length;
  return { objection: index === 0 && mayHaveGrown ? 'there are more machines than founders' : undefined, listenMs: 0 };
}

function optionsOf({ index, id, settings, guard, roster, boot, lastBoot, release }: ProcessParts): AssemblyOptions {
  const { ids, founding, regions, snapshotBytes, appendBytes, readMode, auditEveryMs, heartbeatMs, electionTimeoutMs } = settings;
  // Operators add nodes without their records, so the genesis has the addresses of all machines.
  const members = ids.map((nodeId, at) => ({
    nodeId,
    name: nameOf(at),
    http: urlOf(at, settings.cell?.number),
    peer: `${nameOf(at)}:7400`,
    ...placeOf(regions, at),
  }));
  return {
    replica: {
      id,
      founding,
      clusterId: 'simulated',
      clusterTag: 7,
      heartbeatMs,
      electionTimeoutMs,
      chunkBytes: snapshotChunkBytes,
      requestTimeoutMs: 5000,
      guard,
      snapshotBytes,
      appendBytes,
      readMode,
      auditEveryMs,
      countPauses: settings.countPauses,
      knownVersion: release,
      ...settings.limits,
    },
    name: nameOf(index),
    version: 'simulated',
    labels: settings.machine === undefined ? undefined : { machine: settings.machine, voting: 'auto' },
    genesis: {
      version: 1,
      clusterId: 'simulated',
      members: settings.hasGates ? members.slice(0, founding.voters.length) : members,
      cell: settings.cell,
      layout: regions?.layout,
      votes: { guardMembership: settings.hasVotes },
    },
    roster,
    foundingTerms: foundingTermsOf(settings, index),
    boot,
    lastBoot,
    gossip: { carrier: 'mesh' },
    autoApprove: [settings.hasAutopilot ? 'autopilot' : 'membership'],
    storeCheckMs,
    history: settings.history,
    isUnwatched: settings.isUnwatched,
  };
}

/**
 * The production `Assembly` on a simulated machine, from one start of its process to its end. It only supplies the
 * ports, and tells the observer what happens.
 */
export class NodeProcess {
  readonly node: Assembly;
  readonly connections: VirtualConnections;
  /** The interface for clients. */
  readonly api: NodeApi;
  readonly clock: Clock;
  readonly lastBoot: number;
  /** Only a fault fills its disk, and nothing its memory. */
  readonly space: ResourceMonitor = new ResourceMonitor({
    name: 'this node',
    snapshotBytes: () => 0,
    heap: () => ({ freeBytes: Infinity, neededBytes: 0 }),
    clusterShortage: () => this.node.replica.diskRoom.ofCluster,
    damage: () => undefined,
  });
  /** Set once the replica has stopped at a command of a later release. */
  isOutdated = false;
  /** How often the node was told that a link is up or down. */
  linkChanges = 0;
  readonly #parts: ProcessParts;
  #count: 'due' | 'begun' | 'done' = 'due';
  /** The term, role and snapshot count that the trace last recorded. */
  #told: { readonly term: number; readonly isLeader: boolean; readonly snapshots: number } = { term: 0, isLeader: false, snapshots: 0 };

  constructor(parts: ProcessParts, { store, state: stored, chunks, votes }: OpenedDisk) {
    this.#parts = parts;
    this.clock = parts.clock;
    this.lastBoot = parts.lastBoot;
    const { id, settings, clock, files, observer, after } = parts;
    const build = buildOf(parts.index, parts.release, parts.earlier);
    const timers: Timers = { after: (ms, job) => cancellable(job, (later) => after(later, ms)), defer: (job) => after(job, 0) };
    const { limits, stateVersion } = settings;
    observer?.starting(id, stored);
    // The checks of single parts know only the parts of this build.
    const ownObserver = build === ownBuild ? observer : undefined;
    const checked = ownObserver?.partFacts && checkedParts(ownObserver.partFacts);
    const state = stored.snapshot === undefined ? new build.ClusterState(limits, stateVersion) : build.restoreState(chunks, limits);
    const node = new build.Assembly(
      optionsOf(parts),
      {
        clock,
        timers,
        everyTick: parts.everyTick,
        onTick: parts.onTick,
        randomOf: (part) => parts.randomOf(part),
        logger: this.#logger,
        store,
        watchedStore: observer?.watch(id, store) ?? store,
        files,
        historyEngine: parts.historyEngine,
        onRoster: (roster) => parts.onRoster(roster),
        disk: Object.assign(this.space, { isHeapFull: false }),
        keys: this.#keys,
        isNodeId: () => true,
        voteKeys: settings.hasVotes ? this.#voteKeys : undefined,
        metrics: { text: () => Promise.resolve(''), onRequest() {}, onToolCall() {} },
        traced: (task) => task,
        checkResult: settings.checkResult ?? ((_, done) => done(undefined)),
        onFatal: (error) => {
          this.isOutdated = parts.release < newestVersion && error.message.includes('start this node with that release');
          if (!this.isOutdated) parts.onFatal(error);
        },
        checks: this.#checks(checked),
      },
      { stored, votes, state },
    );
    this.node = node;
    checked?.watch(node.replica);
    const routes = [followRoute(node.service, timers), ...stepRoutes(node.service), ...historyRoutes(node.service)];
    this.api = { service: node.service, timers, http: new HttpApi(node.service, routes) };
    ownObserver?.assembled(node.replica, clock);
    observer?.started(id, node.replica);
    observer?.watchRenewals(node.replica.requests);
    this.connections = new VirtualConnections({
      hasGates: settings.hasGates,
      send: (to, frame) => parts.send(to, frame),
      onLink: (peer, up) => {
        this.linkChanges++;
        node.onLink(peer, up);
      },
      defer: (job) => timers.defer(job),
    });
    node.connect(this.connections);
    node.start();
  }

  /** Called when a peer is within reach. Returns true once the node has counted this start, and so may connect. */
  reach(): boolean {
    if (this.#count !== 'due') return this.#count === 'done';
    this.#count = 'begun';
    this.node.startCount.count(() => {
      this.#count = 'done';
    });
    return false;
  }

  onFrame(from: NodeId, frame: Uint8Array): void {
    this.node.onHeard(from, false);
    this.node.onFrame(from, frame);
  }

  /** Records a new term, the end of a leadership, and snapshots in the trace. `World` records new leaders. */
  tell(): void {
    const { raft, counters } = this.node.replica;
    const { trace, index } = this.#parts;
    trace.log(index, raft.log);
    const told = this.#told;
    const isLeader = raft.role === 'leader';
    const snapshots = counters.snapshotsTaken + counters.snapshotsInstalled;
    if (raft.term === told.term && isLeader === told.isLeader && snapshots === told.snapshots) return;
    if (raft.term !== told.term || (told.isLeader && !isLeader)) trace.event('term', index, raft.term);
    if (snapshots !== told.snapshots) trace.event('snapshot', index, counters.snapshotsTaken, counters.snapshotsInstalled);
    this.#told = { term: raft.term, isLeader, snapshots };
  }

  get #voteKeys(): AssemblyPorts['voteKeys'] {
    const { id, clock, settings } = this.#parts;
    const createKey = () => simulatedAgreementKey(`${id} ${clock.monotonicMs()}`);
    return { hashes: simulatedHashes, verify: simulatedVerify, sign: simulatedSign(id), ...settings.signatures, createKey };
  }

  get #keys(): NodeKeys {
    const { id, observer } = this.#parts;
    const keys = simulatedKeys(id);
    return {
      ...keys,
      sign: (message) => {
        observer?.signed(id, message);
        return keys.sign(message);
      },
      verify: (signer, message, signature) => {
        const isValid = keys.verify(signer, message, signature);
        observer?.verified(id, message, isValid);
        return isValid;
      },
    };
  }

  #checks(checked: CheckedParts | undefined): NonNullable<AssemblyPorts['checks']> {
    const parts = this.#parts;
    const { observer, trace, id, index } = parts;
    const checks = observer?.checks(id);
    return {
      replica: {
        ...checks,
        ...(checked && { outboxOf: checked.outboxOf }),
        onStep: (from, message, roleBefore) => {
          trace.note(index, () => `${message.type} from ${from} ${shown(message)}`);
          checks?.onStep(from, message, roleBefore);
        },
        onCommand: (at, sent, result, effects) => {
          trace.note(index, () => `command ${at} ${shown(sent.command)} ${shown(result)}`);
          parts.spend(parts.settings.work.commandUs);
          checks?.onCommand(at, sent, result, effects);
        },
        onApplied: (entry) => {
          trace.event('apply', index, entry.index, entry.term);
          trace.bytes(entry.data);
          checks?.onApplied(entry);
        },
        isVoter: (node) => parts.isVoter(node),
        ...(!parts.settings.hasVotes && { approvalOf: (action, mayAsk) => parts.approvalOf(action, mayAsk) }),
      },
      promotionsOf: checked?.promotionsOf,
      partition: {
        encode: checked?.encodePartitionFrame,
        onLost: (peer, isTorn) => observer?.linkLost(id, peer, parts.quietMs(peer), isTorn),
        onSettled: (at) => {
          trace.event('healed', index, at);
          observer?.healed(id, at, parts.upIds());
        },
      },
      onMove: ({ to }) => observer?.preferred(id, to),
      onGossip: (from, refused) => {
        observer?.gossiped(id, from, refused);
        if (observer !== undefined) checkOneValueEach(id, this.node.gossip.driver.entries());
      },
    };
  }

  /** Discards what a node logs, but reports warnings and errors to the observer. A removed node rightly warns. */
  get #logger(): Logger {
    const info = (fields: LogFields, message: string): void => this.#parts.coverage.logged(fields, message);
    const warn = (fields: LogFields, message: string): void => {
      info(fields, message);
      // A reader may throw anything at the data of a liar.
      const bug = this.#parts.observer?.attackers.size === 0 ? bugIn(fields['err']) : undefined;
      if (bug !== undefined) this.#parts.after(() => this.#parts.onFatal(bug), 0);
      const isRight = message.startsWith('this node was removed') || (message.includes('the history') && this.#parts.wasHistoryHarmed());
      if (!isRight) this.#parts.observer?.warned(this.#parts.id, message);
    };
    return { debug() {}, info, warn, error: warn };
  }
}

/** JSON with the length of binary data in place of the data. */
const shown = (value: object): string =>
  JSON.stringify(value, (_name, part: unknown) => (part instanceof Uint8Array ? `${part.length} bytes` : part));

/** So small that a few hundred tasks fill many blocks and shelves. */
export const tinyHistoryLimits: HistoryLimits = {
  ...usualHistoryLimits,
  maxBytes: 1_000_000,
  sparedBytes: 10_000,
  blockBytes: 3000,
  blockRecords: 12,
  shelfBlocks: 3,
  buckets: 2,
  flushMs: 1000,
  flushBytes: 8000,
  maxWaitingBytes: 200_000,
  lookMs: 250,
  retryMs: 2000,
  fetchMs: 1000,
  checkMs: 30_000,
  maxExamined: 200,
};

/** Every third node has a quota that it soon reaches. */
const historyLimitsOf = (node: number): HistoryLimits => (node % 3 === 2 ? { ...tinyHistoryLimits, maxBytes: 20_000 } : tinyHistoryLimits);
