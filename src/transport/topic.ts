import type { NodeId } from '../core/ids.ts';

/** The receiver's verdict on a message: `accept` passes it on, `reject` lowers the score of the peer that sent it. */
export type PubsubVerdict = 'accept' | 'ignore' | 'reject';

export interface PubsubOptions {
  readonly topic: string;
  /** The expected number of nodes in the topic. It determines how messages are spread. */
  readonly members: number;
  /**
   * Returns a message's id, which must depend on all its bytes. gossipsub drops later messages with the id of a forged
   * one, and lowers the score of the peers that send them.
   */
  readonly idOf: (message: Uint8Array) => Uint8Array;
  /**
   * Handles a message that is new here. The bytes must be copied if they are kept. @param from the peer that sent it,
   * which needn't be its author.
   */
  readonly take: (from: NodeId, message: Uint8Array) => PubsubVerdict;
}

/** The topic that a node has joined, without the types of gossipsub. */
export interface Topic {
  readonly meshSize: number;
  publish(message: Uint8Array): void;
  setActive(active: boolean): void;
}
