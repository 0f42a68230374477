import type { NodeId } from '../core/ids.ts';

/**
 * The members by this node's log, and the nodes that have left as long as some member may not know it. Until then, that
 * member may still send what their writes replaced.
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

  /** The one string for a member's id. V8 compares a decoded copy character by character, for each update. */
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

  /** Forgets the nodes that have left if all members know it. False if nothing changes. */
  forgetFormer(self: NodeId): boolean {
    if (this.#former.size === 0 || this.without(self).some((member) => (this.#epochs.get(member) ?? -1) < this.epoch)) return false;
    this.#former.clear();
    return true;
  }
}
