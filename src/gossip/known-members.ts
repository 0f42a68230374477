import type { NodeId } from '../core/ids.ts';

/**
 * The members according to this node's log, and the former members. A former member is remembered until all members
 * know that it has left. Until then a member may still send values that the former member's writes replaced, so vectors
 * must keep its counters.
 */
export class KnownMembers {
  /** The log index of the configuration. */
  epoch = 0;
  #members: ReadonlyMap<NodeId, NodeId> = new Map();
  readonly #former = new Set<NodeId>();
  /** The epoch that each member has reported. */
  readonly #epochs = new Map<NodeId, number>();

  readonly has = (node: NodeId): boolean => this.#members.has(node);

  /** True for members, and for nodes that have left but may still be mentioned. */
  readonly isKnown = (node: NodeId): boolean => this.#members.has(node) || this.#former.has(node);

  /**
   * Returns the stored string of a member's id. V8 compares that string by identity, but a decoded copy by its
   * characters.
   */
  interned(node: NodeId): NodeId {
    return this.#members.get(node) ?? node;
  }

  without(self: NodeId): NodeId[] {
    return [...this.#members.keys()].filter((member) => member !== self);
  }

  set(members: readonly NodeId[], epoch: number): void {
    for (const node of this.#members.keys()) this.#former.add(node);
    for (const node of members) this.#former.delete(node);
    this.#members = new Map(members.map((node) => [node, node]));
    this.epoch = epoch;
    for (const node of this.#epochs.keys()) if (!this.has(node)) this.#epochs.delete(node);
  }

  hear(member: NodeId, epoch: number): void {
    this.#epochs.set(member, Math.max(epoch, this.#epochs.get(member) ?? 0));
  }

  /**
   * Forgets the former members once all members report the current configuration. Returns true if it has forgotten any.
   */
  forgetFormer(self: NodeId): boolean {
    if (this.#former.size === 0 || this.without(self).some((member) => (this.#epochs.get(member) ?? -1) < this.epoch)) return false;
    this.#former.clear();
    return true;
  }
}
