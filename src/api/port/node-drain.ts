import { setTimeout as pause } from 'node:timers/promises';
import { QuorateError } from '../../core/errors.ts';
import type { NodeService } from '../../node/service.ts';
import type { StreamSocket } from '../../wire/stream.ts';

/** Time without a request after which the clients over HTTP count as gone. */
const quietMs = 1000;
const lookMs = 50;
/** Requests of monitors and of other nodes, which never stop. */
const probes: ReadonlySet<string | undefined> = new Set(['/livez', '/readyz', '/metrics', '/v1/members/roster']);

type DrainedNode = Pick<NodeService, 'status' | 'now' | 'drain' | 'hasWorkingAgents' | 'transferLeadership'>;

/**
 * Sends a node's clients to other nodes before it stops. Until then the node serves everything but claims, so an agent
 * that knows no other node can still end its tasks. Nothing of it is in the log: work belongs to agents.
 */
export class NodeDrain {
  readonly #node: DrainedNode;
  readonly #streams = new Set<Pick<StreamSocket, 'close'>>();
  #lastRequestMs = -Infinity;
  /** Undefined until the drain begins. */
  #endMs: number | undefined;
  #isEmptied: Promise<boolean> | undefined;

  constructor(node: DrainedNode) {
    this.#node = node;
  }

  get hasBegun(): boolean {
    return this.#endMs !== undefined;
  }

  onStream(socket: Pick<StreamSocket, 'close' | 'on'>): void {
    this.#streams.add(socket);
    socket.on('close', () => this.#streams.delete(socket));
  }

  /** `path` is the pattern of the request's route. */
  onRequest(path: string | undefined): void {
    if (!probes.has(path)) this.#lastRequestMs = this.#node.now();
  }

  /** Resolves with true when the clients are gone, and with false when the time is up. A later call may end sooner. */
  run(withinMs: number): Promise<boolean> {
    this.#endMs = Math.min(this.#endMs ?? Infinity, this.#node.now() + withinMs);
    return (this.#isEmptied ??= this.#empty());
  }

  /** Ends the wait, because the node stops for another reason. */
  stop(): void {
    if (this.hasBegun) this.#endMs = -Infinity;
  }

  async #empty(): Promise<boolean> {
    const node = this.#node;
    node.drain();
    // Clients follow the leader, so they would come back to one.
    await this.#handOver();
    for (const stream of this.#streams) stream.close(1001, 'the node is draining');
    for (;;) {
      if (this.#streams.size === 0 && node.now() >= this.#lastRequestMs + quietMs && !node.hasWorkingAgents()) return true;
      if (node.now() >= (this.#endMs ?? 0)) return false;
      await pause(lookMs);
      // The first transfer may have failed, or this node was elected since.
      await this.#handOver();
    }
  }

  /** If no other voter takes over, they elect a leader once this node has stopped. */
  async #handOver(): Promise<void> {
    if (this.#node.status().role !== 'leader') return;
    await this.#node.transferLeadership(undefined).catch((error: unknown) => {
      if (!(error instanceof QuorateError)) throw error;
    });
  }
}
