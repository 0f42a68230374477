import type { NodeId } from '../../src/core/ids.ts';
import type { Connections } from '../../src/node/assembly-ports.ts';
import type { TransportMember } from '../../src/transport/member.ts';
import { isPartitionFrame } from '../../src/wire/partition.ts';

interface ConnectionsPorts {
  /** True in a world that opens only the connections which the nodes want. */
  readonly hasGates: boolean;
  send(to: NodeId, frame: Uint8Array): void;
  onLink(peer: NodeId, up: boolean): void;
  defer(job: () => void): void;
}

/**
 * The connections of one simulated process, in place of libp2p. No frame passes before the first connection to a peer.
 * After that the network alone decides, so frames may outlast their connection. The node is told of the links to those
 * that it takes for members.
 */
export class VirtualConnections implements Connections {
  readonly #ports: ConnectionsPorts;
  readonly #open = new Set<NodeId>();
  readonly #met = new Set<NodeId>();
  /** The links that the node knows as up. */
  readonly #told = new Set<NodeId>();
  #members: readonly TransportMember[] = [];
  #greeting: Uint8Array[] | undefined;

  constructor(ports: ConnectionsPorts) {
    this.#ports = ports;
  }

  hasMet(peer: NodeId): boolean {
    return this.#met.has(peer);
  }

  isOpen(peer: NodeId): boolean {
    return this.#open.has(peer);
  }

  /** Undefined for a peer that the node neither dials nor lets in. */
  member(peer: NodeId): TransportMember | undefined {
    return this.#members.find(({ nodeId }) => nodeId === peer);
  }

  get openCount(): number {
    return this.#open.size;
  }

  /**
   * Replaces the connection to a peer. Returns the adverts with which the node begins it: no frame may overtake them.
   */
  open(peer: NodeId): readonly Uint8Array[] {
    const greeting: Uint8Array[] = [];
    this.close(peer);
    this.#open.add(peer);
    this.#met.add(peer);
    this.#greeting = greeting;
    this.#tell(peer);
    this.#greeting = undefined;
    return greeting;
  }

  close(peer: NodeId): void {
    this.#open.delete(peer);
    this.#tell(peer);
  }

  send(to: NodeId, frame: Uint8Array): void {
    if (this.#greeting !== undefined && isPartitionFrame(frame)) this.#greeting.push(frame);
    else if (this.#met.has(to)) this.#ports.send(to, frame);
  }

  setMembers(members: readonly TransportMember[]): void {
    this.#members = members.filter(({ listenOnly }) => this.#ports.hasGates || listenOnly !== true);
    this.#ports.defer(() => {
      for (const peer of this.#open) this.#tell(peer);
    });
  }

  /** Frames leave at once. */
  flush(): void {}

  /** A machine connects whenever it can. */
  redial(): void {}

  /** Frames beyond a peer's budget are dropped, and don't wait on its side. */
  rest(): void {}

  /** There is only one version of frames. */
  linkVersion(): undefined {}

  pubsub(): Promise<never> {
    return Promise.reject(new Error('there is no gossipsub here'));
  }

  #tell(peer: NodeId): void {
    const isUp = this.#open.has(peer) && this.member(peer) !== undefined;
    if (isUp === this.#told.has(peer)) return;
    if (isUp) this.#told.add(peer);
    else this.#told.delete(peer);
    this.#ports.onLink(peer, isUp);
  }
}
