import type { NodeId } from '../core/ids.ts';

/** The members according to this node's log. */
export class KnownMembers {
  /** The log index of the configuration. Messages carry it, because nodes of release 1.3.0 and earlier read it. */
  epoch = 0;
  #members: ReadonlyMap<NodeId, NodeId> = new Map();

  readonly has = (node: NodeId): boolean => this.#members.has(node);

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
    this.#members = new Map(members.map((node) => [node, node]));
    this.epoch = epoch;
  }
}
