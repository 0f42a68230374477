import { byzantineQuorum } from '../../src/byzantine/quorum.ts';
import type { LogIndex, NodeId } from '../../src/core/ids.ts';
import { majority } from '../../src/core/quorum.ts';
import { layoutOf } from '../../src/node/members/genesis.ts';
import { countIn, type Layout } from '../../src/placement/layout.ts';
import type { Policy } from '../../src/placement/policy.ts';
import { decodeConfigurationChange } from '../../src/raft/configuration-change.ts';
import { changeConfiguration, isJoint, members } from '../../src/raft/configuration.ts';
import type { Configuration } from '../../src/raft/messages.ts';
import type { Replica } from '../../src/replica/replica.ts';
import { floorVersion } from '../../src/state/versions.ts';
import type { SaveBatch } from '../../src/storage/store.ts';
import type { EventQueue } from '../event-queue.ts';
import type { Invariant, NodeView } from '../invariants/invariant.ts';
import type { Plan } from '../plan/plan.ts';
import { seatsIn } from '../plan/regions.ts';
import { hold } from '../violation.ts';
import type { Machine } from './machine.ts';
import type { VirtualNetwork } from './network.ts';

interface AutopilotWorld {
  readonly queue: EventQueue;
  readonly network: VirtualNetwork;
  readonly attackers: { readonly isIdle: boolean };
  readonly machines: readonly Machine[];
  readonly indices: readonly number[];
  readonly size: number;
  readonly leader: number | undefined;
  machine(index: number): Machine;
}

const lookUs = 100_000;
/** A leader knows of a fault after this time: silence, the adverts, and its probe of the voters. */
const noticedUs = 5_000_000;

/**
 * Turns autopilot on in a world, and checks it by what is true of machines and links, not by what nodes believe
 * (docs/deploy.md, "Autopilot"):
 *
 * - The voters that are up are a quorum before and after each exchange, and the spare is one of them.
 * - The voters keep their number, no member leaves, and no region gains a majority.
 * - Nothing is exchanged while a link works one way, or is lost between two nodes that the leader reaches.
 * - No voter loses its role once that has changed twice.
 * - `due` names an exchange that is needed and permitted. A healed cluster is not whole until there is none.
 */
export class AutopilotChecker implements Invariant {
  readonly name = 'autopilot-is-safe';
  readonly #world: AutopilotWorld;
  readonly #plan: Plan;
  /** By node: when it was last up, and when its disk was last slow. */
  readonly #upUs: number[] = [];
  readonly #slowUs: number[] = [];
  /** By `from * size + to`: when the link was last open, and last closed. */
  readonly #openUs: number[] = [];
  readonly #closedUs: number[] = [];
  readonly #changes = new Map<NodeId, number>();
  /** True while others than autopilot may change the members. */
  #isShared: boolean;

  constructor(world: AutopilotWorld, plan: Plan) {
    this.#world = world;
    this.#plan = plan;
    this.#isShared = plan.steps.some(({ action }) => action.kind === 'members');
  }

  start(): void {
    this.#look();
    if (this.#plan.autopilot !== undefined) this.#turnOn(this.#plan.autopilot);
  }

  /** The run goes on with changes of an operator. */
  share(): void {
    this.#isShared = true;
  }

  #turnOn(times: Omit<Policy, 'mode'>): void {
    const leader = this.#leader?.replica;
    if (leader?.state.placement.autopilot !== undefined) return;
    if (leader !== undefined && leader.state.version >= floorVersion)
      leader.requests.submit({ op: 'PutAutopilot', mode: 'act', ...times }, undefined, undefined, () => {});
    this.#world.queue.after(5 * lookUs, () => this.#turnOn(times));
  }

  #look(): void {
    const { machines, network, queue, size } = this.#world;
    for (const { index, isUp, isSlow } of machines) {
      if (isUp) this.#upUs[index] = queue.nowUs;
      if (isSlow) this.#slowUs[index] = queue.nowUs;
      for (let to = 0; to < size; to++) (network.isOpen(index, to) ? this.#openUs : this.#closedUs)[index * size + to] = queue.nowUs;
    }
    queue.after(lookUs, () => this.#look());
  }

  onSaving({ id, replica: { raft } }: NodeView, { entries = [] }: SaveBatch): void {
    if (this.#isShared || raft.role !== 'leader') return;
    for (const { kind, term, data } of entries) {
      const change = kind === 'configuration' && term === raft.term ? decodeConfigurationChange(data) : undefined;
      if (change === undefined || isJoint(raft.configuration)) continue;
      const next = changeConfiguration(raft.configuration, change);
      if (next.ok) this.#check(this.#machineOf(id), raft.configuration, next.configuration, change.context !== '');
    }
  }

  onConfiguration(_node: NodeView, _index: LogIndex, { voters, outgoing }: Configuration, isFirst: boolean): void {
    // The log's time may jump by an hour if clocks do.
    if (this.#isShared || !isFirst || outgoing.length === 0 || this.#plan.steps.some(({ action }) => action.kind === 'clock')) return;
    for (const node of [...voters, ...outgoing].filter((each) => voters.includes(each) !== outgoing.includes(each))) {
      const count = (this.#changes.get(node) ?? 0) + 1;
      this.#changes.set(node, count);
      hold(
        count <= 2 || voters.includes(node) || this.#world.queue.nowUs > 3_600_000_000,
        this.name,
        () => `the role of ${node} has changed ${count} times`,
      );
    }
  }

  /** A certified exchange must be made, whatever has happened to its spare since the vote. */
  #check(leader: Machine, before: Configuration, after: Configuration, isCertified: boolean): void {
    const told = `${leader.id} changes the voters ${before.voters.join(' ')} to ${after.voters.join(' ')}`;
    const [spare, ...more] = after.voters.filter((node) => !before.voters.includes(node));
    const isKept = after.voters.length === before.voters.length && members(after).length === members(before).length;
    hold(isKept && more.length === 0, this.name, () => `${told}, which is no exchange of one`);
    // A renewal keeps the voters.
    if (spare === undefined) return;
    hold(!this.#givesMajority(leader, before.voters, after.voters, spare), this.name, () => `${told}, and gives a region a majority`);
    const sinceUs = this.#world.queue.nowUs - noticedUs;
    // It may act on what it has observed before it stood still.
    if (leader.steadySinceUs > sinceUs || (this.#slowUs[leader.index] ?? 0) > sinceUs) return;
    const wasUp = (node: NodeId): boolean => this.#wasReached(leader.index, this.#machineOf(node).index, sinceUs);
    const needed = (isCertified ? byzantineQuorum : majority)(after.voters.length);
    const isQuorum = [before, after].every(({ voters }) => voters.filter(wasUp).length >= needed);
    hold(isQuorum, this.name, () => `${told}, of which too few are up`);
    hold(isCertified || wasUp(spare), this.name, () => `${told}, although ${spare} is away`);
    const broken = this.#brokenLink(leader, before, sinceUs);
    hold(broken === undefined, this.name, () => `${told}, although only the link ${broken} is broken`);
  }

  /** True if the node has run since then, and frames of it could reach the leader, directly or through another. */
  #wasReached(leader: number, node: number, sinceUs: number): boolean {
    const { size, indices } = this.#world;
    const wasOpen = (from: number, to: number): boolean => (this.#openUs[from * size + to] ?? 0) >= sinceUs;
    return (this.#upUs[node] ?? 0) >= sinceUs && indices.some((via) => wasOpen(node, via) && wasOpen(via, leader));
  }

  /** A link that was closed all the time between two members that ran and had working links to the leader. */
  #brokenLink(leader: Machine, configuration: Configuration, sinceUs: number): string | undefined {
    const { size, network, attackers } = this.#world;
    if (network.faults.lossChance + network.faults.tailChance > 0 || !attackers.isIdle) return undefined;
    const stayedOpen = (a: number, b: number): boolean => (this.#closedUs[a * size + b] ?? 0) < sinceUs;
    const reached = members(configuration)
      .map((node) => this.#machineOf(node))
      .filter(({ isUp, isPaused, isSkewed, steadySinceUs }) => isUp && !isPaused && !isSkewed && steadySinceUs < sinceUs)
      .filter(({ index }) => stayedOpen(index, leader.index) && stayedOpen(leader.index, index));
    for (const a of reached) {
      const b = reached.find(({ index }) => (this.#openUs[a.index * size + index] ?? 0) < sinceUs);
      if (b !== undefined) return `from ${a.id} to ${b.id}`;
    }
    return undefined;
  }

  /** An exchange that autopilot still owes to these nodes, which are healed while all others are cut off. */
  due(core: readonly number[]): string | undefined {
    const leader = this.#leader;
    const replica = leader?.replica;
    if (leader === undefined || replica === undefined || replica.state.version < floorVersion || !this.#world.attackers.isIdle)
      return undefined;
    const { configuration } = replica.raft;
    const { voters, learners } = configuration;
    const isUp = (node: NodeId): boolean => core.includes(this.#machineOf(node).index);
    if (isJoint(configuration) || !this.#mayChange(replica, voters.filter(isUp))) return undefined;
    const isFree = (node: NodeId): boolean =>
      replica.state.placement.exchanges.filter((each) => each.old === node || each.new === node).length < 2;
    const isSpare = (node: NodeId): boolean => leader.process?.node.peers.infoOf(node)?.spare === true;
    const surplus = (node: NodeId): number =>
      this.#countBeside(voters, node) - countIn(this.#layoutAt(leader)?.voters ?? {}, this.#regionOf(node));
    for (const spare of learners.filter((node) => isSpare(node) && isUp(node) && isFree(node)))
      for (const old of voters.filter(isFree)) {
        if (this.#givesMajority(leader, voters, [...voters.filter((node) => node !== old), spare], spare)) continue;
        if (!isUp(old)) return `autopilot has not exchanged the lost voter ${old} for ${spare}`;
        if (surplus(old) > 0 && surplus(spare) < 0) return `autopilot has not restored the layout: ${spare} should vote in place of ${old}`;
      }
    return undefined;
  }

  /** False if too few of these voters can approve a change, or if a vote that they have split keeps them from it. */
  #mayChange(leader: Replica, up: readonly NodeId[]): boolean {
    if (leader.guard?.isGuarded !== true) return leader.guard?.hasLapsed !== true;
    const able = up.filter((node) => this.#machineOf(node).votes?.mayVote === true);
    return able.length >= byzantineQuorum(leader.raft.configuration.voters.length) && leader.leadership.autopilot.report?.reason !== 'vote';
  }

  #givesMajority(leader: Machine, before: readonly NodeId[], after: readonly NodeId[], spare: NodeId): boolean {
    const was = this.#countBeside(before, spare);
    const is = this.#countBeside(after, spare);
    return this.#layoutAt(leader)?.survive === 'region' && is > was && is >= majority(after.length);
  }

  /** The number of voters in the node's region. */
  #countBeside(voters: readonly NodeId[], node: NodeId): number {
    return voters.filter((voter) => this.#regionOf(voter) === this.#regionOf(node)).length;
  }

  #regionOf(node: NodeId): string {
    const { regions } = this.#plan;
    return (regions && seatsIn(regions)[this.#machineOf(node).index]?.region) ?? '';
  }

  #layoutAt({ replica, api }: Machine): Layout | undefined {
    return replica && api && layoutOf(replica.state, api.service.genesis());
  }

  #machineOf(node: NodeId): Machine {
    return this.#world.machine(this.#world.machines.findIndex(({ id }) => id === node));
  }

  get #leader(): Machine | undefined {
    const { leader } = this.#world;
    return leader === undefined ? undefined : this.#world.machine(leader);
  }
}
