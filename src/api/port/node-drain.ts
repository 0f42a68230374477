import { setTimeout as pause } from 'node:timers/promises';
import { failure, QuorateError } from '../../core/errors.ts';
import { permitKey, permitMs, permitOf } from '../../core/permit.ts';
import { majority } from '../../core/quorum.ts';
import type { NodeService } from '../../node/service.ts';
import type { StreamSocket } from '../../wire/stream.ts';

/** Time without a request after which the clients over HTTP count as gone. */
const quietMs = 1000;
const lookMs = 50;
/** Requests of monitors and of other nodes, which never stop. */
const probes: ReadonlySet<string | undefined> = new Set(['/livez', '/readyz', '/metrics', '/v1/members/roster']);

type DrainedNode = Pick<
  NodeService,
  'status' | 'now' | 'drain' | 'hasWorkingAgents' | 'transferLeadership' | 'readPoint' | 'state' | 'logTs' | 'submit'
>;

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

  /**
   * Resolves with true when the clients are gone, and with false when the time is up. A second call can shorten that.
   *
   * @throws QuorateError if the other voters that this node reaches are no majority, unless `force` is set.
   */
  run(withinMs: number, force: boolean): Promise<boolean> {
    if (!force && !this.hasBegun) this.#checkQuorum();
    this.#endMs = Math.min(this.#endMs ?? Infinity, this.#node.now() + withinMs);
    return (this.#isEmptied ??= this.#empty());
  }

  /**
   * Takes the permit to restart, unless this node has it. The node ends it when it is back.
   *
   * @throws QuorateError if another node has it, or if the other voters that this node reaches are no majority.
   */
  async takePermit(): Promise<void> {
    const node = this.#node;
    if (this.hasBegun) return;
    await node.readPoint('linearizable');
    const [{ keys }, { name, members, nodeId }, unixMs] = [node.state(), node.status(), node.logTs()];
    const out = permitOf(keys, unixMs);
    if (out?.node === name) return;
    const taken = (by: string): QuorateError => new QuorateError(failure('change_pending', `${by} has the permit to restart`));
    if (out !== undefined) throw taken(out.node);
    // No majority needs a learner, and it could hold up autopilot for good.
    if (members.some((member) => member.nodeId === nodeId && !member.voter)) return;
    this.#checkQuorum();
    const value = JSON.stringify({ node: name, untilMs: unixMs + permitMs });
    const result = await node.submit({ op: 'PutKey', key: permitKey, value, ifVersion: keys.get(permitKey)?.version ?? 0 });
    if (!result.ok) throw result.failure.code === 'version_mismatch' ? taken('another node') : new QuorateError(result.failure);
  }

  /** Ends the wait, because the node stops for another reason. */
  stop(): void {
    if (this.hasBegun) this.#endMs = -Infinity;
  }

  #checkQuorum(): void {
    const { members, nodeId, name, partition } = this.#node.status();
    const voters = members.filter(({ voter }) => voter);
    const left = voters.filter((voter) => voter.nodeId !== nodeId && partition.reachable.includes(voter.name)).length;
    const needed = majority(voters.length);
    if (left >= needed || voters.every((voter) => voter.nodeId !== nodeId)) return;
    const detail = `without ${name}, ${left} of ${voters.length} voters would be reachable; ${needed} required; use force to stop it anyway`;
    throw new QuorateError(failure('would_lose_quorum', detail));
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
