import type { LogIndex, NodeId } from '../../src/core/ids.ts';
import type { Configuration } from '../../src/raft/messages.ts';
import { hold } from '../violation.ts';
import type { Disk } from './disk.ts';
import type { Invariant, NodeView } from './invariant.ts';

/**
 * Adding a machine never makes a cluster weaker (docs/decisions/0078-count-machines.md). A promotion leaves an odd
 * number of voters, each on its own machine. Every promoted node has been up since the last of them joined.
 */
export class MachinesAddStrength implements Invariant {
  readonly name = 'machines-add-strength';
  readonly #machineOf: (node: NodeId) => string | undefined;
  readonly #disks = new Map<NodeId, Disk>();
  /** The index at which each learner joined. */
  readonly #learners = new Map<NodeId, LogIndex>();

  constructor(machineOf: (node: NodeId) => string | undefined) {
    this.#machineOf = machineOf;
  }

  onStart(node: NodeId, disk: Disk): void {
    this.#disks.set(node, disk);
  }

  onConfiguration(_node: NodeView, index: LogIndex, { voters, learners }: Configuration, isFirst: boolean): void {
    if (!isFirst) return;
    for (const node of learners) if (!this.#learners.has(node)) this.#learners.set(node, index);
    const promoted = voters.filter((node) => this.#learners.has(node));
    if (promoted.length === 0) return;
    const machines = voters.map(this.#machineOf);
    const isSpread = voters.length % 2 === 1 && new Set(machines).size === voters.length;
    hold(isSpread, this.name, () => `the promotion at ${index} leaves voters on the machines ${machines.join(', ')}`);
    const joined = Math.max(...promoted.map((node) => this.#learners.get(node) ?? 0));
    for (const node of promoted) {
      const saved = this.#disks.get(node)?.lastIndex ?? 0;
      hold(saved >= joined, this.name, () => `${node} is promoted at ${index}, but has saved nothing since the join at ${joined}`);
      this.#learners.delete(node);
    }
  }
}
