import { hold } from '../violation.ts';
import type { NodeProcess } from './node-process.ts';

/** With fewer voters, a node keeps its older store, because no other could repair it. */
export const minVoters = 3;

/**
 * A data directory that was put back from a copy, until its node knows that. The node has forgotten what it promised,
 * so neither invariants nor clients look at it meanwhile.
 *
 * It is only promised to notice when it meets a node that heard it after a later start (docs/recovery.md). So it gets
 * no connection to any other.
 */
export class OlderCopy {
  readonly #witnesses: ReadonlySet<NodeProcess>;
  #isDiscarded = false;

  /** @param witnesses the processes that heard the node until it ended. */
  constructor(witnesses: readonly NodeProcess[]) {
    this.#witnesses = new Set(witnesses);
  }

  mayMeet(own: NodeProcess, other: NodeProcess): boolean {
    const { id } = own.node.replica;
    const { partition, peers } = other.node;
    const isLater = (partition.protocol.advert(id)?.advert.boot ?? 0) > own.lastBoot;
    return isLater && this.#witnesses.has(other) && peers.dialable().some(({ nodeId }) => nodeId === id);
  }

  /** Called when a process that has noticed the copy has prepared the next start. */
  onDiscarded(own: NodeProcess | undefined): void {
    this.#isDiscarded = [own, ...this.#witnesses].every((each) => (each?.node.replica.raft.configuration.voters.length ?? 0) >= minVoters);
  }

  /** Called when a process begins with the copy's store. */
  onKept(id: string): void {
    hold(!this.#isDiscarded, 'older-copy-is-noticed', () => `${id} has noticed an older copy, and starts with its store again`);
  }

  /** Called when the first frames of a connection have arrived. */
  onGreeted({ node, api }: NodeProcess): void {
    api.timers.defer(() =>
      hold(node.startCount.isOlderCopy, 'older-copy-is-noticed', () => `${node.replica.id} goes on from an older copy of its files`),
    );
  }
}
