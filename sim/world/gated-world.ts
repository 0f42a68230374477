import { defaultTimeouts } from '../plan/plan.ts';
import type { Machine } from './machine.ts';
import { World, type WorldOptions } from './world.ts';

/** A world whose nodes connect as daemons do: one must dial, and the other must let it in. They ask for rosters too. */
export class GatedWorld extends World {
  /** While `shut` no connection opens, but rosters pass. While `open` no node refuses another. */
  gates: 'own' | 'shut' | 'open' = 'own';

  constructor(options: WorldOptions) {
    super(options);
    const { electionTimeoutMs } = options.plan.timeouts ?? defaultTimeouts;
    this.every(20, () => this.#closeUnwanted());
    for (const machine of this.machines) this.every(2 * electionTimeoutMs + machine.index, () => this.#callRoll(machine));
  }

  every(ms: number, job: () => void): void {
    this.queue.after(ms * 1000, () => {
      job();
      this.every(ms, job);
    });
  }

  /** Runs until the condition holds. Returns false if it doesn't within this time. */
  until(ms: number, holds: () => boolean): boolean {
    const endUs = this.queue.nowUs + ms * 1000;
    while (!holds()) if (!this.step(endUs)) return false;
    return true;
  }

  override mayConnect(a: number, b: number): boolean {
    if (this.gates === 'shut' || !super.mayConnect(a, b)) return false;
    return this.gates === 'open' || this.#dials(a, b) || this.#dials(b, a);
  }

  override send(from: number, to: number, frame: Uint8Array): void {
    if (this.machine(from).process?.connections.isOpen(this.machine(to).id) === true) super.send(from, to, frame);
  }

  #entry(at: number, peer: number) {
    return this.machine(at).process?.connections.member(this.machine(peer).id);
  }

  #dials(from: number, to: number): boolean {
    const here = this.#entry(from, to);
    const there = this.#entry(to, from);
    return here !== undefined && there !== undefined && here.listenOnly !== true && there.dialOnly !== true;
  }

  #closeUnwanted(): void {
    if (this.gates === 'open') return;
    for (const a of this.machines)
      for (const b of this.machines) {
        if (a.process?.connections.isOpen(b.id) !== true) continue;
        if (this.#entry(a.index, b.index) !== undefined && this.#entry(b.index, a.index) !== undefined) continue;
        a.loseLink(b.id);
        b.loseLink(a.id);
      }
  }

  /** As `callRoll` of the daemon. */
  #callRoll({ index, process, isPaused }: Machine): void {
    if (process === undefined || isPaused || process.node.service.leader !== undefined) return;
    const { peers } = process.node;
    const known = peers.known().map(({ nodeId }) => nodeId);
    for (const other of this.machines)
      if (other.process !== undefined && !other.isPaused && known.includes(other.id) && super.mayConnect(index, other.index))
        peers.hear(other.process.node.peers.answer('roll'));
  }
}

export const worldOf = (options: WorldOptions): World => (options.plan.hasGates === true ? new GatedWorld(options) : new World(options));
