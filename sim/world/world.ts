import type { EpochRules } from '../../src/byzantine/certificates/epoch-chain.ts';
import type { GuardedAction } from '../../src/byzantine/certificates/guard.ts';
import type { Member } from '../../src/byzantine/epoch.ts';
import { nodeId, type NodeId } from '../../src/core/ids.ts';
import { majority } from '../../src/core/quorum.ts';
import { SeededRandom } from '../../src/core/random.ts';
import { nodeHashes } from '../../src/crypto/node.ts';
import type { ResultChecker } from '../../src/node/work/result-gate.ts';
import { CertificateGuard } from '../../src/replica/guarded/certificate-guard.ts';
import type { Replica } from '../../src/replica/replica.ts';
import type { Liar } from '../attacks/liar.ts';
import { ClientHistory } from '../clients/client-history.ts';
import { assertMicrotasksRun, runMicrotasks } from '../clients/microtasks.ts';
import { People, type PeopleParts } from '../clients/people.ts';
import { Rivals } from '../clients/rivals/rivals.ts';
import { Teams } from '../clients/teams/teams.ts';
import { Workload } from '../clients/workload.ts';
import { EventQueue } from '../event-queue.ts';
import { Canary } from '../invariants/all.ts';
import { OneCopy } from '../invariants/copies.ts';
import type { Invariant } from '../invariants/invariant.ts';
import { leaseInvariants } from '../invariants/leases.ts';
import { LocksGoInOrder } from '../invariants/locks.ts';
import { Observer } from '../invariants/observer.ts';
import { isQuorum } from '../invariants/quorums.ts';
import { readInvariants } from '../invariants/reads.ts';
import { ReleaseFacts } from '../invariants/releases.ts';
import { EndedTasksStay } from '../invariants/retention.ts';
import type { ServiceQualityPorts } from '../invariants/service-quality.ts';
import { sessionChecksOf, SessionsEnd } from '../invariants/sessions.ts';
import { StepsHold } from '../invariants/steps/all.ts';
import { WorkIsInOrder } from '../invariants/work/all.ts';
import { calmDisk, type AdminAction, isBetrayed, isUsual, type Plan } from '../plan/plan.ts';
import { linksBetween } from '../plan/regions.ts';
import { LevelDisk } from '../storage/level-disk.ts';
import { MemoryDisk } from '../storage/memory-disk.ts';
import { type Listeners, Trace } from '../trace.ts';
import { Attackers, type AttackKind } from './attackers.ts';
import { AutopilotChecker } from './autopilot-checker.ts';
import type { Build } from './build.ts';
import { clientPortsOf } from './client-ports.ts';
import { noFaults } from './fault-counts.ts';
import { Load } from './load.ts';
import { startUnixMs } from './machine-clock.ts';
import { Machine, type MachineWorld } from './machine.ts';
import { VirtualNetwork } from './network.ts';
import { foundingOf, type NodeSettings, settingsOf } from './node-process.ts';
import { Operator } from './operator.ts';
import { planInvariants } from './plan-invariants.ts';
import { streams } from './streams.ts';
import { TlaTrace } from './tla-trace.ts';
import { Triggers } from './triggers.ts';

export interface WorldOptions extends Listeners {
  readonly seed: number;
  readonly plan: Plan;
  /** Another build of the program, which every second node runs. */
  readonly earlier?: Build | undefined;
  /** That of another world, which runs the events of both. */
  readonly queue?: EventQueue;
  /** Ids of the nodes; by default n1, n2 and so on. */
  readonly ids?: readonly NodeId[];
  /** Returns the guard by which a node verifies certificates; a new one for each start. By default none are needed. */
  readonly guardOf?: (id: NodeId, lies: () => boolean) => CertificateGuard;
  /** Gives the nodes votes with real signatures, also without deciders. */
  readonly signaturesOf?: (id: NodeId) => NodeSettings['signatures'];
  /** Returns the certificate for an action that a leader wants to take by itself, if the nodes hold no votes. */
  readonly approvalOf?: (id: NodeId, action: GuardedAction, mayAsk: boolean) => string | undefined;
  /** Called with each frame that a node sends. Returns the frames that leave its machine instead. */
  readonly onSend?: (from: Machine, frame: Uint8Array) => readonly Uint8Array[];
  /** Additional invariants for this world. */
  readonly invariants?: readonly Invariant[];
  /** Adds an invariant that every run breaks. */
  readonly canary?: boolean | undefined;
  /** True if the clients are a user's. They may repeat values, fall silent without a fault, and set all clocks. */
  readonly hasUserClients?: boolean;
  /** Checks results against their schemas. Without it all pass, because the validator can't run in a browser. */
  readonly checkResult?: ResultChecker;
}

/** A cluster of machines over a virtual clock and network, with its clients and faults. The seed decides all events. */
export class World implements MachineWorld {
  readonly queue: EventQueue;
  /** The other cells of the cluster. Their events are in this world's queue. */
  neighbours: readonly World[] = [];
  readonly network: VirtualNetwork;
  readonly releases = new ReleaseFacts((node) => this.machines.find(({ id }) => id === node)?.release ?? Infinity);
  readonly history: ClientHistory;
  readonly observer: Observer;
  readonly attackers: Attackers;
  readonly triggers = new Triggers();
  readonly trace: Trace;
  readonly workload: Workload;
  readonly load: Load;
  /** Takes part only in a world with tenants. */
  readonly work = new WorkIsInOrder();
  /** Takes part only in a world with a user's clients or stepping people. */
  readonly steps = new StepsHold();
  /** Undefined in a world in which autopilot only advises. */
  readonly autopilotChecker: AutopilotChecker | undefined;
  /** Undefined in a world without users of the client library. */
  readonly people: People | Rivals | Teams | undefined;
  /** Take turns in getting new wanted voters, and work side by side. */
  readonly #operators: readonly [Operator, Operator];
  #wants = 0;
  readonly counts = { ...noFaults(), partitions: 0, transfers: 0, faultsLeftOut: 0, probes: 0, cues: 0 };
  readonly machines: readonly Machine[];
  /** Node numbers. */
  readonly indices: readonly number[];
  isHealed = false;
  onAdminAction: ((adminAction: AdminAction, nodes: readonly number[], forMs: number) => void) | undefined;
  readonly #faultWindow = new FaultWindow();
  /** Nodes that currently accept entries without a valid certificate. */
  readonly lying = new Set<NodeId>();
  /** Nodes that ever lied: their logs may hold entries that no honest node accepts. */
  readonly #liars = new Set<NodeId>();
  /** Called with every new leader. */
  onElected: ((leader: number) => void) | undefined;
  readonly ambushRandom: SeededRandom;
  readonly #diskRandom: SeededRandom;
  readonly #crashRandom: SeededRandom;
  readonly #operatorRandom: SeededRandom;
  /** With exact faults: until when steps keep a node down, paused or slow. */
  readonly faultEndsUs = new Map<string, number>();
  #disks = calmDisk;
  readonly #options: WorldOptions;
  /** The node that the running event concerns. */
  #touched: number | undefined;

  constructor(options: WorldOptions) {
    this.#options = options;
    this.queue = options.queue ?? new EventQueue();
    const { nodes, network, disk, regions, limits, links = [] } = options.plan;
    this.trace = new Trace(() => this.queue.nowUs, options);
    this.network = new VirtualNetwork(nodes, this.queue, this.stream(streams.network), (from, to, frame) => {
      this.attackers.hear(to, frame);
      this.machine(to).receive(this.machine(from), frame);
    });
    this.attackers = new Attackers({
      queue: this.queue,
      random: this.stream(streams.attackers),
      nodes,
      replica: (node) => (this.machine(node).isPaused ? undefined : this.replica(node)),
      send: (from, to, frame) => this.network.send(from, to, frame),
      trace: this.trace,
      isHealed: () => this.isHealed,
    });
    this.network.faults = network;
    for (const link of [...linksBetween(regions), ...links]) this.network.setDelay(link);
    this.#disks = disk;
    this.#diskRandom = this.stream(streams.disk);
    this.#crashRandom = this.stream(streams.crash);
    this.#operatorRandom = this.stream(streams.asked);
    this.ambushRandom = this.stream(streams.ambush);
    const ids = options.ids ?? Array.from({ length: nodes }, (_, i) => nodeId(`n${i + 1}`));
    this.indices = ids.map((_, i) => i);
    const retention =
      limits &&
      new EndedTasksStay(
        limits,
        () => this.queue.nowUs,
        (id) => this.replica(ids.indexOf(id))?.state,
      );
    this.history = new ClientHistory(() => this.queue.nowUs, retention?.purgedUs);
    const { plan, hasUserClients, canary, onTla, invariants = [] } = options;
    this.autopilotChecker = plan.autopilot && new AutopilotChecker(this, plan);
    const sessionChecks = sessionChecksOf(() => this.queue.nowUs, plan);
    const ports = this.#serviceQualityPorts();
    const copies = new OneCopy(plan, ports);
    const reads = readInvariants(plan, ports.nowUs, (id) => this.observer.attackers.has(id));
    const more = [
      ...((plan.clients.sessions ?? 0) > 0 ? [...sessionChecks, new SessionsEnd(sessionChecks[0], ports)] : []),
      ...(plan.clients.areLocking === true ? [new LocksGoInOrder()] : []),
      ...[retention, this.autopilotChecker, ...leaseInvariants(ports.nowUs)].filter((each) => each !== undefined),
      this.history,
      copies,
      ...planInvariants(this, options, ids, ports),
      ...reads,
      ...invariants,
      this.triggers,
      ...(canary === true ? [new Canary()] : []),
      ...(onTla === undefined ? [] : [new TlaTrace(() => this.queue.nowUs, onTla)]),
    ];
    this.observer = new Observer(ids, foundingOf(plan, ids), more, hasUserClients, plan.timeouts?.heartbeatMs);
    if (hasUserClients !== true) this.observer.checkParts(reads[0], ports.nowUs);
    if (isBetrayed(plan)) this.observer.keepOnly([...invariants, this.triggers]);
    this.machines = this.#makeMachines(ids);
    const anyReplica = (): Replica | undefined => this.machines[this.#operatorRandom.below(nodes)]?.replica;
    const operator = (purpose: number): Operator => new Operator({ queue: this.queue, random: this.stream(purpose), anyReplica });
    this.#operators = [operator(streams.operator), operator(streams.secondOperator)];
    if (plan.clients.people + (plan.clients.rivals ?? 0) + (plan.clients.teams ?? 0) > 0) this.people = this.#makePeople();
    this.load = new Load(this, plan);
    this.workload = new Workload(clientPortsOf(this, copies), this.stream(streams.tenants), this.stream(streams.sessions), sessionChecks);
  }

  #serviceQualityPorts(): ServiceQualityPorts {
    return {
      nowUs: () => this.queue.nowUs,
      madeUs: (ts) => Math.min(this.queue.nowUs, (ts - startUnixMs) * 1000),
      isCalmSince: (sinceUs) => this.#isCalmSince(sinceUs),
      isMended: () => !this.machines.some(({ isOff }) => isOff),
      isHealed: () => this.isHealed,
      hadLiars: () => this.observer.attackers.size > 0,
      leaderState: () => (this.leader === undefined ? undefined : this.replica(this.leader)?.state),
    };
  }

  #makePeople(): People | Rivals | Teams {
    assertMicrotasksRun();
    const { nodes, steps, clients } = this.#options.plan;
    const parts: PeopleParts = {
      queue: this.queue,
      random: this.stream(streams.people),
      nodes,
      apiOf: (node) => (this.machine(node).isRewritten ? undefined : this.machine(node).api),
      observer: this.observer,
      steps: this.steps,
      isCalm: this.isCalm,
      noteFault: steps.length === 0 ? undefined : (forMs) => this.noteFault(forMs),
    };
    if (clients.people > 0) return new People(parts);
    if ((clients.rivals ?? 0) > 0) return new Rivals(parts);
    const voters = () => this.machines.flatMap(({ isUp, isPaused, votes }) => (isUp && !isPaused ? (votes ?? []) : []));
    return new Teams({ ...parts, voters });
  }

  /** True if the plan has no faults. */
  get isCalm(): boolean {
    const { network, steps } = this.#options.plan;
    return isUsual(this.#options.plan) && steps.length === 0 && network.lossChance + network.duplicateChance + network.tailChance === 0;
  }

  get isExact(): boolean {
    return this.#options.plan.isExact === true;
  }

  #makeMachines(ids: readonly NodeId[]): readonly Machine[] {
    const { plan, seed, earlier, hasUserClients, checkResult, signaturesOf } = this.#options;
    const crashRandom = this.#crashRandom;
    return ids.map(
      (id, index) =>
        new Machine(
          {
            index,
            id,
            settings: {
              ...settingsOf(plan, ids, index, hasUserClients),
              checkResult,
              ...(signaturesOf && { hasVotes: true, signatures: signaturesOf(id) }),
            },
            earlier,
            disk: plan.storage === 'level' ? new LevelDisk(id, crashRandom) : new MemoryDisk(crashRandom),
            random: this.stream(streams.nodes + index),
            partitionRandom: () => this.stream(streams.partitions + index),
            gossipRandom: () => this.stream(streams.gossip + index),
            crashRandom,
            damageRandom: (how) => new SeededRandom(seed + streams[how] * 2 ** 32 + this.queue.nowUs),
          },
          this,
        ),
    );
  }

  get size(): number {
    return this.machines.length;
  }

  /** The random stream for one purpose. */
  stream(purpose: number): SeededRandom {
    return new SeededRandom(this.#options.seed + purpose * 2 ** 32);
  }

  get coreRandom(): SeededRandom {
    return this.stream(streams.core);
  }

  /** The node that serves as leader in the newest term, if any. */
  get leader(): number | undefined {
    let found: number | undefined;
    let newest = 0;
    for (const { index, replica } of this.machines) {
      if (replica?.isServing !== true || replica.raft.term <= newest) continue;
      newest = replica.raft.term;
      found = index;
    }
    return found;
  }

  /** True if a running majority with undamaged disks is left without these nodes. Only then is a fault survivable. */
  canSpare(nodes: readonly number[]): boolean {
    return this.#isQuorum(({ index, isUp, isWhole, isSkewed }) => !nodes.includes(index) && isUp && isWhole && !isSkewed);
  }

  /**
   * Like `canSpare`, but only by the newest configuration, and only with the nodes that have saved its commit. The one
   * before it may need the founders, however far the cluster has grown.
   */
  hasOutgrown(nodes: readonly number[]): boolean {
    const { changeIndex, newestConfigurations } = this.observer.agreed;
    const left = this.machines.filter(({ index, isUp, isWhole, isSkewed }) => !nodes.includes(index) && isUp && isWhole && !isSkewed);
    const ids = new Set(left.flatMap(({ id, disk }) => (disk.durable.hardState.commitIndex >= changeIndex ? id : [])));
    return newestConfigurations.slice(-1).every((configuration) => isQuorum(configuration, (id) => ids.has(id)));
  }

  /**
   * True if a majority of the founders would be without their disks. With copies of their first directories they could
   * take themselves for a new cluster, also if they have been removed from this one.
   */
  mayFound(nodes: readonly number[]): boolean {
    const founders = this.machines.slice(0, this.#options.plan.founders);
    return founders.filter(({ index, isWhole }) => nodes.includes(index) || !isWhole).length >= majority(founders.length);
  }

  /** True while a membership change may be in flight: the voters after it are not known yet. */
  get isChanging(): boolean {
    return this.observer.changeIndex > this.observer.agreed.changeIndex;
  }

  /**
   * True if these nodes suffice to recover. Nodes that lost their disks can rejoin only with a majority that kept
   * theirs, and liars don't count.
   */
  canGoOn(nodes: readonly number[]): boolean {
    return this.#isQuorum(({ index, id, isWhole }) => nodes.includes(index) && isWhole && !this.#liars.has(id));
  }

  /** True if these nodes are a majority of every configuration that may be in force on some node. */
  #isQuorum(has: (machine: Machine) => boolean): boolean {
    const ids = new Set(this.machines.filter(has).map(({ id }) => id));
    return this.observer.agreed.newestConfigurations.every((configuration) => isQuorum(configuration, (id) => ids.has(id)));
  }

  machine(index: number): Machine {
    const machine = this.machines[index];
    if (machine === undefined) throw new RangeError(`there is no node ${index}`);
    return machine;
  }

  replica(node: number): Replica | undefined {
    return this.machine(node).replica;
  }

  /** Starts all nodes. */
  start(): void {
    for (const machine of this.machines) machine.start();
    this.autopilotChecker?.start();
  }

  /** Runs events up to this virtual time, and checks the invariants after each. */
  runUntil(untilUs: number): void {
    while (this.step(untilUs));
  }

  /** Runs the next event, and checks the invariants. Returns false if none is due up to this virtual time. */
  step(untilUs: number): boolean {
    if (!this.queue.step(untilUs)) return false;
    // Only administrators and users of the client library wait for promises.
    if (this.onAdminAction !== undefined || this.people !== undefined || this.neighbours.length > 0) runMicrotasks();
    this.#check();
    for (const world of this.neighbours) world.#check();
    return true;
  }

  /** Records that a fault begins and lasts this long. */
  noteFault(forMs: number): void {
    this.#faultWindow.begin(this.queue.nowUs, forMs);
  }

  /** When the faults so far have no effect any more. */
  get calmFromUs(): number {
    return Math.max(this.queue.nowUs, this.#faultWindow.overUs);
  }

  /** True if no fault has had an effect since then. */
  #isCalmSince(sinceUs: number): boolean {
    const { lossChance, tailChance } = this.network.faults;
    if (this.#options.hasUserClients === true || !isUsual(this.#options.plan)) return false;
    return this.attackers.isIdle && lossChance === 0 && tailChance === 0 && this.#faultWindow.areOverAt(sinceUs);
  }

  // Operators, lies and links.

  wantMembers(voters: readonly number[]): void {
    this.trace.event('members', 0, voters.length);
    this.#operators[this.#wants++ % 2 === 0 ? 0 : 1].want(voters.map((node) => this.machine(node).id));
  }

  /** Asks the leader to transfer leadership to the first of these nodes that is not itself. */
  transfer(to: readonly number[]): void {
    const { leader } = this;
    const target = to.find((node) => node !== leader);
    if (leader === undefined || target === undefined) return;
    this.counts.transfers++;
    this.trace.event('transfer', leader, target);
    const { id: from, replica } = this.machine(leader);
    replica?.requests.ask({ kind: 'transfer', from, to: this.machine(target).id }, 2000, () => {});
  }

  lie(index: number, on: boolean): void {
    this.trace.event('lie', index, on ? 1 : 0);
    const { id } = this.machine(index);
    if (!on) this.lying.delete(id);
    else for (const set of [this.lying, this.#liars]) set.add(id);
  }

  beginAttack(index: number, attackKind: AttackKind = 'attack'): void {
    this.trace.event(attackKind, index);
    this.observer.attackers.add(this.machine(index).id);
    this.attackers.begin(index, attackKind);
  }

  endAttacks(): void {
    if (this.attackers.isIdle) return;
    this.attackers.endAll();
    this.noteFault(0);
  }

  /** Sends all others the frames that a dishonest node makes. */
  tell(index: number, framesOf: (liar: Liar) => readonly Uint8Array[]): void {
    const { replica, isPaused } = this.machine(index);
    if (replica === undefined || isPaused) return;
    this.trace.event('lie', index);
    for (const frame of framesOf(this.attackers.liarOf(replica)))
      for (const to of this.indices) if (to !== index) this.send(index, to, frame);
  }

  cut(from: number, to: number): void {
    this.trace.event('cut', from, to);
    this.network.cut(from, to);
  }

  join(from: number, to: number): void {
    this.trace.event('join', from, to);
    this.network.join(from, to);
  }

  clog(from: number, to: number, on: boolean): void {
    this.trace.event(on ? 'clog' : 'unclog', from, to);
    if (on) this.network.clog(from, to);
    else this.network.unclog(from, to);
  }

  /** Ends all faults for these nodes and restarts them. The others are cut off. */
  heal(core: readonly number[]): void {
    this.isHealed = true;
    this.#faultWindow.heal(this.queue.nowUs, core.length === this.size);
    this.lying.clear();
    this.onElected = undefined;
    for (const operator of this.#operators) operator.want([]);
    this.trace.event('heal', 0, core.length);
    this.network.heal();
    // A slow network is not a fault.
    this.network.faults = { ...this.#options.plan.network, lossChance: 0, duplicateChance: 0, tailChance: 0 };
    this.#disks = calmDisk;
    for (const machine of this.machines) {
      const { index } = machine;
      machine.mend();
      if (core.includes(index)) {
        machine.resume();
        machine.start();
      } else {
        for (const member of core) {
          this.cut(index, member);
          this.cut(member, index);
        }
      }
    }
  }

  // For machines.

  send(from: number, to: number, frame: Uint8Array): void {
    for (const sent of this.#options.onSend?.(this.machine(from), frame) ?? [frame])
      for (const told of this.attackers.twist(this.machine(from), to, sent)) this.network.send(from, to, told);
  }

  mayConnect(a: number, b: number): boolean {
    return !this.network.isCut(a, b) && !this.network.isCut(b, a);
  }

  drawWriteUs(bytes: number): number {
    const { minWriteUs, maxWriteUs, byteUs = 0 } = this.#disks;
    return minWriteUs + this.#diskRandom.below(maxWriteUs - minWriteUs + 1) + Math.round(bytes * byteUs);
  }

  /** Draws how much longer a node's own snapshot takes. */
  drawSnapshotUs(): number {
    const { snapshotMs = 0 } = this.#disks;
    return snapshotMs === 0 || this.#diskRandom.below(2) === 0 ? 0 : this.#diskRandom.below(1000 * snapshotMs);
  }

  guardOf(id: NodeId): CertificateGuard {
    const { guardOf, plan } = this.#options;
    return guardOf?.(id, () => this.lying.has(id)) ?? openGuard(this.machines.slice(0, plan.founders).map((machine) => machine.id));
  }

  approvalOf(id: NodeId, action: GuardedAction, mayAsk: boolean): string | undefined {
    return this.#options.approvalOf?.(id, action, mayAsk);
  }

  onTouched(index: number): void {
    this.#touched = index;
  }

  /** Peers and clients may notice broken connections: a killed process resets them, a machine without power doesn't. */
  onEnded(ended: Machine, isPowerLost: boolean): void {
    const { network, isExact } = this;
    this.people?.onCrash(ended.index);
    for (const peer of this.machines) {
      if (peer === ended) continue;
      const notices = isExact ? !isPowerLost && network.isOpen(ended.index, peer.index) : this.#crashRandom.below(2) === 0;
      if (notices) this.queue.after(isExact ? network.delayUs(ended.index, peer.index) : 1000, () => peer.loseLink(ended.id));
    }
  }

  /** Checks only the node that was active in this event: no other can have changed. */
  #check(): void {
    const index = this.#touched;
    if (index === undefined) return;
    this.#touched = undefined;
    const machine = this.machine(index);
    const { id, replica } = machine;
    if (replica === undefined) return;
    machine.tell();
    if (!this.observer.afterTurn(id)) return;
    this.trace.event('leader', index, replica.raft.term);
    // Without an honest majority, nothing has replaced what a liar has in its log. It sends that again.
    if (this.#liars.has(id) && !this.canGoOn(this.indices)) this.noteFault(0);
    this.onElected?.(index);
  }
}

/** Time that the effects of a fault, such as an election, may outlast it. */
const aftermathUs = 5_000_000;
// After three losses in ten seconds, a link may stay down for ten more (`src/core/links.ts`). Meanwhile leaders move
// and clients are sent to other nodes.
const flapFaults = 3;
const flapWindowUs = 10_000_000;
const flapHoldUs = 10_000_000;

/** Knows until when the faults of a world may have an effect. */
class FaultWindow {
  /** End of the last fault that has begun. */
  #untilUs = 0;
  /** When the latest faults began. */
  #beganUs: readonly number[] = [];
  /** True while only a core has healed. */
  #isCutOff = false;

  begin(nowUs: number, forMs: number): void {
    this.#beganUs = [...this.#beganUs.filter((us) => nowUs - us < flapWindowUs), nowUs];
    this.#lastUntil(nowUs + Math.max(forMs * 1000, this.#beganUs.length < flapFaults ? 0 : flapHoldUs));
  }

  /** The world ends its faults, for all nodes or only for a core. */
  heal(nowUs: number, isWhole: boolean): void {
    this.#lastUntil(nowUs);
    this.#isCutOff = !isWhole;
  }

  get overUs(): number {
    return this.#untilUs + aftermathUs;
  }

  areOverAt(us: number): boolean {
    return !this.#isCutOff && us > this.overUs;
  }

  #lastUntil(untilUs: number): void {
    this.#untilUs = Math.max(this.#untilUs, untilUs);
  }
}

const keyOf = (node: NodeId): Uint8Array => nodeHashes.sha256(new TextEncoder().encode(node));

const rules: EpochRules = { hashes: nodeHashes, verify: () => false, keyOf, guardMembership: false };

/**
 * The guard of a cluster whose members change without certificates. Its keys are only names, and `simulatedKeys` signs.
 */
export function openGuard(founders: readonly NodeId[]): CertificateGuard {
  const members = founders.toSorted().map((id): Member => ({ nodeId: id, ed25519PublicKey: keyOf(id) }));
  return new CertificateGuard({ rules, founding: { cluster: 'simulated', epoch: 0, members, previous: undefined, kindsVersion: 1 } });
}
