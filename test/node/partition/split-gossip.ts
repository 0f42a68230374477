import type { Gossip, Moment } from '../../../src/gossip/gossip.ts';
import type { SplitGossip } from '../../../src/node/partition/partition-ports.ts';

/** Adapts a bare gossip to the partition detector. Takes a function, because a restart replaces the gossip. */
export const splitGossipOf = (gossip: () => Gossip, now: () => Moment): SplitGossip => ({
  get digest() {
    return gossip().digest;
  },
  get merged() {
    return gossip().merged;
  },
  beginSplit: () => gossip().beginSplit(),
  lostPeer: (peer) => gossip().lostPeer(peer),
  meetPeer: (peer, have) => gossip().meetPeer(peer, have, now()),
  isMerged: (peer) => gossip().isMerged(peer),
});
