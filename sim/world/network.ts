import type { Random } from '../../src/core/random.ts';
import type { EventQueue } from '../event-queue.ts';
import { calmNetwork, type LinkDelay, type NetworkFaults } from '../plan/plan.ts';

/** Maximum number of frames that wait on a clogged link; more are lost, as with a full socket. */
const maxClogged = 10_000;

/** Linux's timeout for a packet is a round trip and this time. It doubles with each try (RFC 6298). */
const leastRetryUs = 200_000;
/** After so many tries the frame is lost, as with its connection. */
const maxTries = 6;

/** One direction of a link. Faults overlap, so they are counted. */
interface Link {
  cuts: number;
  clogs: number;
  readonly waiting: Uint8Array[];
  /** Replaces the network's delay. */
  delayUs: number | undefined;
  /** Over TCP: when its newest frame left, and when it arrives. */
  sentUs: number;
  lastUs: number;
}

/** Links between the nodes of a world. Each direction of a link can be cut or clogged on its own. */
export class VirtualNetwork {
  faults: NetworkFaults = calmNetwork;
  /** Number of lost frames. */
  lost = 0;
  /** Number of cuts and clogs so far. */
  faultsBegun = 0;
  readonly #size: number;
  readonly #queue: EventQueue;
  readonly #random: Random;
  readonly #deliver: (from: number, to: number, frame: Uint8Array) => void;
  readonly #links: Link[];

  constructor(size: number, queue: EventQueue, random: Random, deliver: (from: number, to: number, frame: Uint8Array) => void) {
    this.#size = size;
    this.#queue = queue;
    this.#random = random;
    this.#deliver = deliver;
    this.#links = Array.from({ length: size * size }, () => ({ cuts: 0, clogs: 0, waiting: [], delayUs: undefined, sentUs: 0, lastUs: 0 }));
  }

  send(from: number, to: number, frame: Uint8Array): void {
    const { lossChance, duplicateChance, isTcp } = this.faults;
    if (this.#link(from, to).cuts > 0 || (isTcp !== true && this.#random.below(10_000) < lossChance)) {
      this.lost++;
      return;
    }
    this.#travel(from, to, frame);
    if (this.#random.below(10_000) < duplicateChance) this.#travel(from, to, frame, this.#random.below(2) === 0);
  }

  setDelay({ between: [a, b], delayUs }: LinkDelay): void {
    for (const link of [this.#link(a, b), this.#link(b, a)]) link.delayUs = delayUs;
  }

  /** The longest time that a frame takes without a fault. */
  delayUs(from: number, to: number): number {
    return this.#link(from, to).delayUs ?? this.faults.maxDelayUs;
  }

  /** True unless the link is cut or clogged. */
  isOpen(from: number, to: number): boolean {
    const { cuts, clogs } = this.#link(from, to);
    return cuts + clogs === 0;
  }

  cut(from: number, to: number): void {
    this.#link(from, to).cuts++;
    this.faultsBegun++;
  }

  isCut(from: number, to: number): boolean {
    return this.#link(from, to).cuts > 0;
  }

  join(from: number, to: number): void {
    const link = this.#link(from, to);
    link.cuts = Math.max(0, link.cuts - 1);
  }

  /** Holds back the link's frames until `unclog`; then all arrive at once, in order. */
  clog(from: number, to: number): void {
    this.#link(from, to).clogs++;
    this.faultsBegun++;
  }

  unclog(from: number, to: number): void {
    const link = this.#link(from, to);
    link.clogs = Math.max(0, link.clogs - 1);
    if (link.clogs > 0) return;
    for (const frame of link.waiting.splice(0)) this.#queue.after(1, () => this.#arrive(from, to, frame));
  }

  heal(): void {
    for (let from = 0; from < this.#size; from++) {
      for (let to = 0; to < this.#size; to++) {
        const link = this.#link(from, to);
        link.cuts = 0;
        if (link.clogs === 0) continue;
        link.clogs = 1;
        this.unclog(from, to);
      }
    }
  }

  /** Half of all copies are late, like those that took a detour: they arrive after frames that replace them. */
  #travel(from: number, to: number, frame: Uint8Array, isLateCopy = false): void {
    const { minDelayUs, maxDelayUs, tailChance, isTcp } = this.faults;
    const delayUs = this.#link(from, to).delayUs ?? minDelayUs + this.#random.below(maxDelayUs - minDelayUs + 1);
    const isLate = isLateCopy || this.#random.below(10_000) < tailChance;
    const onceUs = isLate ? delayUs * 100 : delayUs;
    const travelUs = isTcp === true ? this.#overTcpUs(this.#link(from, to), onceUs, 2 * delayUs) : onceUs;
    if (travelUs === undefined) this.lost++;
    else this.#queue.after(travelUs, () => this.#arrive(from, to, frame));
  }

  /**
   * The time until a frame arrives, after its repeats and after the frames before it. The first repeat needs no
   * timeout: it follows a quarter of a round trip after the next frame is acknowledged (RFC 8985). The pause before
   * this frame stands for the pause after it.
   */
  #overTcpUs(link: Link, onceUs: number, roundTripUs: number): number | undefined {
    const { nowUs } = this.#queue;
    const timeoutUs = roundTripUs + leastRetryUs;
    const firstUs = Math.min(timeoutUs, nowUs - link.sentUs + Math.round(1.25 * roundTripUs));
    link.sentUs = nowUs;
    for (let tries = 0; tries < maxTries; tries++) {
      if (this.#random.below(10_000) < this.faults.lossChance) continue;
      link.lastUs = Math.max(link.lastUs, nowUs + onceUs + (tries === 0 ? 0 : firstUs + (2 ** (tries - 1) - 1) * timeoutUs));
      return link.lastUs - nowUs;
    }
    return undefined;
  }

  #arrive(from: number, to: number, frame: Uint8Array): void {
    const { cuts, clogs, waiting } = this.#link(from, to);
    if (cuts > 0) this.lost++;
    else if (clogs === 0) this.#deliver(from, to, frame);
    else if (waiting.length < maxClogged) waiting.push(frame);
    else this.lost++;
  }

  #link(from: number, to: number): Link {
    const link = this.#links[from * this.#size + to];
    if (link === undefined) throw new RangeError(`there is no link from ${from} to ${to}`);
    return link;
  }
}

/** The frame as another version of the program sends it. The version's byte follows the array's header. */
export function ofOtherVersion(frame: Uint8Array): Uint8Array {
  const other = new Uint8Array(frame);
  other[1] = (other[1] ?? 0) + 1;
  return other;
}
