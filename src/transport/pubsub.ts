import { setTimeout } from 'node:timers/promises';
import {
  gossipsub,
  type GossipSub,
  type GossipSubComponents,
  type GossipsubOpts,
  StrictNoSign,
  TopicValidatorResult,
} from '@chainsafe/libp2p-gossipsub';
import { peerIdFromString } from '@libp2p/peer-id';
import { assert } from '../core/assert.ts';
import { type NodeId, nodeId } from '../core/ids.ts';
import type { Connection, Stream } from './libp2p-settings.ts';
import { type PacedStream, PacedStreams } from './paced-streams.ts';
import type { PubsubOptions, Topic } from './topic.ts';

/** Limit of a gossipsub transmission: more than one batch of 48 KB with its overhead. */
const maxMessageBytes = 128 * 1024;
/** Time in which peers may take the last messages when the node stops. gossipsub would wait without end. */
const lastMessagesMs = 500;

/**
 * gossipsub's options for a cluster of authenticated members: few hops, quick repair and no lasting penalties. The
 * defaults are made for strangers on the internet.
 *
 * - Scores: only the one for invalid messages is on. The one for many peers at one address would silence a cluster on
 * one machine. The others would exclude members just after a split has healed.
 * - Back-off after a prune: 2 s instead of a minute, so that a member is back in the mesh soon after a split.
 * - Messages have no gossipsub signature, because the author of a batch signs it.
 */
const gossipsubOptions = ({ topic, members, idOf }: PubsubOptions): Partial<GossipsubOpts> => ({
  globalSignaturePolicy: StrictNoSign,
  allowedTopics: [topic],
  D: 8,
  Dlo: 6,
  Dhi: 12,
  Dlazy: 6,
  heartbeatInterval: members <= 64 ? 400 : 700,
  floodPublish: members <= 100,
  fallbackToFloodsub: false,
  mcacheLength: 6,
  mcacheGossip: 3,
  seenTTL: 30_000,
  pruneBackoff: 2000,
  unsubcribeBackoff: 1000,
  gossipsubIWantFollowupMs: 500,
  idontwantMinDataSize: 1024,
  doPX: false,
  tagMeshPeers: false,
  allowPublishToZeroTopicPeers: true,
  ignoreDuplicatePublishError: true,
  maxInboundDataLength: maxMessageBytes,
  // The stream to a peer that leaves this much unread is closed. By default there is no limit.
  maxOutboundBufferSize: 128 * maxMessageBytes,
  // There are two streams for a moment while a peer replaces its connection.
  maxInboundStreams: 4,
  maxOutboundStreams: 4,
  msgIdFn: ({ data }) => idOf(data),
  scoreParams: {
    IPColocationFactorWeight: 0,
    behaviourPenaltyWeight: 0,
    appSpecificWeight: 0,
    retainScore: 10_000,
    topics: {
      [topic]: {
        topicWeight: 1,
        timeInMeshWeight: 0,
        firstMessageDeliveriesWeight: 0,
        meshMessageDeliveriesWeight: 0,
        meshFailurePenaltyWeight: 0,
        invalidMessageDeliveriesWeight: -1,
        invalidMessageDeliveriesDecay: 0.9,
        timeInMeshQuantum: 1000,
        timeInMeshCap: 1,
        firstMessageDeliveriesDecay: 0.5,
        firstMessageDeliveriesCap: 1,
        meshMessageDeliveriesDecay: 0.5,
        meshMessageDeliveriesCap: 1,
        meshMessageDeliveriesThreshold: 1,
        meshMessageDeliveriesWindow: 10,
        meshMessageDeliveriesActivation: 5000,
        meshFailurePenaltyDecay: 0.5,
      },
    },
  },
});

/** The libp2p components that gossipsub needs. */
export type PubsubParts = GossipSubComponents;

/** gossipsub with the methods that libp2p calls but its type leaves out. */
type Router = GossipSub & { start(): Promise<void>; stop(): Promise<void>; getMeshPeers(topic: string): readonly string[] };

const isRouter = (value: GossipSub): value is Router => 'start' in value && 'stop' in value && 'getMeshPeers' in value;

function pace(router: Router): void {
  const streams = new PacedStreams();
  const take: unknown = Reflect.get(router, 'onIncomingStream');
  assert(typeof take === 'function', 'gossipsub takes each stream that a peer opens');
  const onIncomingStream = (stream: Stream, connection: Connection): void => {
    const paced: PacedStream = streams.of(connection.remotePeer.toString(), stream);
    take.call(router, paced, connection);
  };
  Object.assign(router, { onIncomingStream });
}

/**
 * A topic that all linked members share: gossipsub over a libp2p host, but not as its service. libp2p would announce
 * peers by its identify protocol; here the links announce them, because the members are known.
 */
export class Pubsub implements Topic {
  readonly #options: PubsubOptions;
  readonly #components: GossipSubComponents;
  readonly #router: Router;
  #failed = 0;
  #isStopped = false;

  constructor(components: GossipSubComponents, options: PubsubOptions) {
    this.#options = options;
    this.#components = components;
    const router = gossipsub(gossipsubOptions(options))(components);
    assert(isRouter(router), 'gossipsub can be started and stopped');
    pace(router);
    this.#router = router;
  }

  /** Number of peers to which messages are forwarded at once. */
  get meshSize(): number {
    return this.#router.getMeshPeers(this.#options.topic).length;
  }

  /** Messages that could not be published because no buffer had space. */
  get failed(): number {
    return this.#failed;
  }

  async start(): Promise<void> {
    const { topic, take } = this.#options;
    const router = this.#router;
    const results = { accept: TopicValidatorResult.Accept, ignore: TopicValidatorResult.Ignore, reject: TopicValidatorResult.Reject };
    router.topicValidators.set(topic, (peer, { data }) => results[this.#isStopped ? 'ignore' : take(nodeId(peer.toString()), data)]);
    await router.start();
    router.subscribe(topic);
  }

  onLink(peer: NodeId, connection: Connection | undefined): void {
    const id = peerIdFromString(peer);
    const [protocol = ''] = this.#router.protocols;
    for (const topology of this.#components.registrar.getTopologies(protocol)) {
      if (connection === undefined) void topology.onDisconnect?.(id);
      else void topology.onConnect?.(id, connection);
    }
  }

  publish(message: Uint8Array): void {
    this.#router.publish(this.#options.topic, message).catch(() => this.#failed++);
  }

  /**
   * Leaves or rejoins the topic. gossipsub itself keeps running, because peers wouldn't reopen their streams on an
   * existing connection.
   */
  setActive(active: boolean): void {
    if (this.#isStopped) return;
    if (active) this.#router.subscribe(this.#options.topic);
    else this.#router.unsubscribe(this.#options.topic);
  }

  async stop(): Promise<void> {
    this.#isStopped = true;
    await Promise.race([this.#router.stop(), setTimeout(lastMessagesMs, undefined, { ref: false })]);
  }
}
