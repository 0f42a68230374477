import type { NodeId } from '../../../src/core/ids.ts';
import { Assembly } from '../../../src/node/assembly.ts';
import { isJoint, members } from '../../../src/raft/configuration.ts';
import type { Invariant, NodeView } from '../../invariants/invariant.ts';
import { type Action, isUsual, type Plan } from '../../plan/plan.ts';
import { hold } from '../../violation.ts';
import type { Machine, MachineWorld } from '../machine.ts';
import type { VirtualNetwork } from '../network.ts';
import type { NodeProcess } from '../node-process.ts';
import { checkStanding, checkView } from './reports.ts';
import { TrueNetwork } from './true-network.ts';

export interface LinkedWorld extends Pick<MachineWorld, 'queue' | 'observer' | 'counts' | 'machines'> {
  readonly network: VirtualNetwork;
  readonly leader: number | undefined;
}

const lookUs = 100_000;
/** The time without a change after which a node knows its own links. */
const linksUs = 2_000_000;
/** The same for the links of its whole side. */
const sideUs = 4_000_000;
/** A link that flaps is held for this long. A new node may report `suspect` for as long. */
const holdMs = 10_000;
/** Losses that are this far apart are no flapping. */
const restMs = 5000;
/** The same on a slow clock, and until the view is stable. */
const slowHoldUs = 15_000_000;
/** After a hold, the link is up with its next frame. */
const releaseMs = 1000;
/** The longest silence between two nodes that have a relay. */
const relayUs = 1_000_000;

/** After other faults, a node may rightly drop frames or adverts that reach it. */
const plainFaults: ReadonlySet<Action['kind']> = new Set([
  ...(['split', 'cut', 'bridge', 'clog', 'shatter', 'ambush', 'crash', 'kill', 'stop', 'pause'] as const),
  ...(['fail', 'full', 'slow', 'clock', 'drift', 'transfer', 'members', 'silence'] as const),
]);

const listenedMs = ({ node, clock }: NodeProcess): number => node.partition.protocol.detector.health.listenedMs(clock.monotonicMs());

/**
 * Once the network has been stable for a while, each node reports it as it is (docs/internals/network.md): first its
 * own links, and then its side (`reports-are-true`). A leader and a member with a common neighbour talk
 * (`relays-bridge`).
 */
export class LinksAreKnown implements Invariant {
  readonly name = 'links-are-known';
  readonly #world: LinkedWorld;
  /** The longest way of a frame. */
  readonly #lateUs: number;
  /** True if the clients leave room in the relays' budgets, and disks delay no answer for long. */
  readonly #isLight: boolean;
  /** When each process has lost each peer, by the time in which it listened. */
  readonly #losses = new WeakMap<NodeProcess, Map<NodeId, readonly number[]>>();
  /** When each node has last handled a message of Raft from each peer. */
  readonly #talkedUs = new Map<string, number>();
  #mayFlap = false;
  #untilUs: number;
  #nextLookUs = 0;
  /** Differs after each change of links, processes or members. */
  #print = '';
  #changedUs = 0;
  #electedUs = 0;
  /** The last look at which a link was held, and the last at which all were known to work. */
  #heldUs = 0;
  #wholeUs = -Infinity;

  constructor(world: LinkedWorld, plan: Plan) {
    const { network, steps, disk, clients } = plan;
    // A test that has no steps makes faults of its own.
    const isPlain = steps.length > 0 && isUsual(plan) && plan.watch !== 'off' && (plan.work ?? plan.hasGates) === undefined;
    const isQuick = Math.max(network.maxDelayUs, disk.maxWriteUs) <= 50_000;
    const { writers, ...others } = clients;
    this.#world = world;
    this.#untilUs = isPlain && isQuick ? 1000 * (steps.find(({ action }) => !plainFaults.has(action.kind))?.atMs ?? Infinity) : 0;
    this.#lateUs = network.maxDelayUs * (network.duplicateChance + network.tailChance > 0 ? 100 : 1);
    const isPrompt = steps.every(({ action }) => action.kind !== 'slow');
    this.#isLight = isPrompt && writers <= 1 && Object.values(others).every((count) => count === 0);
  }

  onDrift(percent: number): void {
    if (Math.abs(percent) > 20) this.#untilUs = 0;
  }

  onElected(): void {
    this.#electedUs = this.#world.queue.nowUs;
  }

  onMessage({ id }: NodeView, from: NodeId): void {
    if (this.#isLight) this.#talkedUs.set(`${from} ${id}`, this.#world.queue.nowUs);
  }

  onLinkLost({ id }: NodeView, peer: NodeId): void {
    const process = this.#running(id)?.process;
    if (process === undefined) return;
    const losses = this.#losses.get(process) ?? new Map<NodeId, readonly number[]>();
    const times = [...(losses.get(peer) ?? []), listenedMs(process)];
    this.#losses.set(process, losses.set(peer, times));
    // The first advert after a pause may miss a peer whose link was not lost.
    this.#mayFlap ||= times.length + Math.min(1, this.#world.counts.pauses) >= 3;
  }

  afterTurn(): void {
    const { queue, network: links, counts, observer, machines } = this.#world;
    const { nowUs } = queue;
    if (nowUs < this.#nextLookUs || nowUs >= this.#untilUs) return;
    this.#nextLookUs = nowUs + lookUs;
    const isDisturbed = links.faults.lossChance + links.faults.tailChance > 0 || observer.attackers.size > 0;
    // Pings wait for a slow disk.
    const network = isDisturbed || machines.some(({ isWhole, isSlow }) => !isWhole || isSlow) ? undefined : this.#network();
    const heard = network?.members.map((id) => this.#running(id) && network.heardBy(id));
    const print = JSON.stringify([links.faultsBegun, counts.crashes, counts.pauses, observer.changeIndex, network?.voters, heard]);
    if (print !== this.#print) {
      this.#print = print;
      this.#changedUs = nowUs;
    }
    if (network === undefined) return;
    const running = network.members.flatMap((id) => this.#running(id)?.process ?? []);
    if (running.some((process) => network.heardBy(process.node.replica.id).some((peer) => this.#heldMs(process, peer) > -releaseMs)))
      this.#heldUs = nowUs;
    if (nowUs - this.#changedUs < linksUs + this.#lateUs) return;
    for (const process of running) this.#checkLinks(process, network);
    const stableUs = nowUs - Math.max(this.#changedUs, this.#heldUs) - this.#lateUs;
    if (stableUs >= linksUs && network.isClique(network.members)) this.#wholeUs = nowUs;
    if (stableUs < sideUs) return;
    for (const process of running) this.#checkSide(process, network, stableUs);
    if (this.#isLight && nowUs - this.#electedUs > relayUs) this.#checkRelays(network);
  }

  #running(id: NodeId): Machine | undefined {
    return this.#world.machines.find((machine) => machine.id === id && machine.isUp && !machine.isPaused);
  }

  /** Undefined unless all running members agree on the members and the voters. */
  #network(): TrueNetwork | undefined {
    const agreed = this.#world.observer.agreed.newestConfigurations.at(-1);
    if (agreed === undefined) return undefined;
    const isShared = members(agreed).every((id) => {
      const own = this.#running(id)?.replica?.raft.configuration ?? agreed;
      return !isJoint(own) && own.voters.join() === agreed.voters.join() && members(own).join() === members(agreed).join();
    });
    return isShared ? new TrueNetwork(members(agreed), agreed.voters, (from, to) => this.#arrives(from, to)) : undefined;
  }

  #arrives(from: NodeId, to: NodeId): boolean {
    const sender = this.#running(from);
    const receiver = this.#running(to);
    if (sender?.process?.connections.hasMet(to) !== true || receiver?.process?.connections.hasMet(from) !== true) return false;
    return this.#world.network.isOpen(sender.index, receiver.index);
  }

  /** How much longer the link is held for flapping, unless its peer is new or has restarted. */
  #heldMs(process: NodeProcess, peer: NodeId): number {
    const [first = 0, second = 0, last = Infinity] = this.#losses.get(process)?.get(peer)?.slice(-3) ?? [];
    return Math.max(second - first, last - second) < restMs ? last + holdMs - listenedMs(process) : -Infinity;
  }

  #checkLinks(process: NodeProcess, network: TrueNetwork): void {
    const { counts, observer } = this.#world;
    const { replica, partition } = process.node;
    for (const peer of network.members) {
      const arrives = network.heardBy(replica.id).includes(peer);
      const heldMs = this.#heldMs(process, peer);
      const isHeld = heldMs > 0 && counts.crashes + observer.changeIndex === 0;
      if (arrives && !isHeld && heldMs > -releaseMs) continue;
      const state = partition.protocol.detector.state(peer);
      const truth = arrives ? (isHeld ? 'flaps' : 'works') : 'is silent';
      hold(
        (state !== 'down') === (truth === 'works'),
        this.name,
        () => `${replica.id} calls its link from ${peer} ${state}, but it ${truth}`,
      );
    }
  }

  #checkSide({ node }: NodeProcess, network: TrueNetwork, stableUs: number): void {
    // The reports of another build may have other fields.
    if (!(node instanceof Assembly)) return;
    checkView(node, network);
    // Adverts also lose the members that are removed.
    const mayFlap = (this.#mayFlap || this.#world.observer.changeIndex > 0) && stableUs < slowHoldUs;
    // Only a closed connection is noticed so soon that a last advert could tell of it.
    const isSudden = this.#changedUs - this.#wholeUs < 1.4 * lookUs && this.#world.counts.crashes === 0;
    if (!mayFlap && !this.#isNew(node.replica.id)) checkStanding(node, network, isSudden);
  }

  /** True if the node may still wait to meet all others for the first time. */
  #isNew(id: NodeId): boolean {
    const sinceUs = this.#running(id)?.steadySinceUs ?? Infinity;
    return sinceUs > this.#wholeUs && this.#world.queue.nowUs - sinceUs < slowHoldUs;
  }

  #checkRelays(network: TrueNetwork): void {
    const { leader: index, queue } = this.#world;
    const leader = index === undefined ? undefined : this.#world.machines[index]?.id;
    if (leader === undefined || this.#isNew(leader)) return;
    const near = network.around(leader);
    for (const far of new Set(near.flatMap((via) => network.around(via)))) {
      if (near.includes(far) || this.#isNew(far)) continue;
      const talkedUs = Math.min(this.#talkedUs.get(`${leader} ${far}`) ?? 0, this.#talkedUs.get(`${far} ${leader}`) ?? 0);
      hold(queue.nowUs - talkedUs < relayUs, 'relays-bridge', () => `the leader ${leader} and ${far} don't talk through their neighbour`);
    }
  }
}
