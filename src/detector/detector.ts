import type { NodeId } from '../core/ids.ts';
import type { LinkEvidence, LinkState } from './link-watch.ts';
import type { LocalHealth } from './local-health.ts';
import type { DetectorMessage, OutgoingProbe } from './messages.ts';

export interface LinkChange {
  readonly peer: NodeId;
  readonly from: LinkState;
  readonly to: LinkState;
  /** Undefined when the link is up again. */
  readonly evidence: LinkEvidence | undefined;
}

export interface DetectorReady {
  readonly messages: readonly OutgoingProbe[];
  readonly changes: readonly LinkChange[];
}

/** The state of a peer that is not up. */
export interface Loss {
  readonly state: LinkState;
  readonly evidence: LinkEvidence | undefined;
  readonly isReachedByOthers: boolean;
}

/**
 * Detects unreachable peers: by watching each link (`LinkDetector`) or by probing with the help of others (`Swim`).
 * `fittingDetector` chooses.
 */
export interface Detector {
  readonly health: LocalHealth;
  /** Sets the other members. A new one counts as up. */
  setPeers(peers: readonly NodeId[], nowMs: number): void;
  /** Any frame from the peer arrived. */
  heard(peer: NodeId, nowMs: number): void;
  /** The connection to the peer was lost. */
  lost(peer: NodeId, nowMs: number): void;
  /** The peer, which is reachable, has restarted. */
  onRestart(peer: NodeId, nowMs: number): void;
  /** The peer has signed this incarnation lately, which refutes what others report about earlier ones. */
  refuted(peer: NodeId, incarnation: number, nowMs: number): void;
  /** Handles a detector message from a peer. The caller has also called `heard`. */
  step(from: NodeId, message: DetectorMessage, nowMs: number): void;
  /** `missedBy` returns the nodes that report not to hear the peer either. */
  tick(nowMs: number, missedBy?: (peer: NodeId) => readonly NodeId[]): void;
  state(peer: NodeId): LinkState;
  evidence(peer: NodeId): LinkEvidence | undefined;
  /** The silence of a peer that is not up, counting only time in which this node listened. */
  silenceMs(peer: NodeId, nowMs: number): number;
  /** True if the peer counts as heard. This node's advert reports it. */
  isHeard(peer: NodeId, nowMs: number): boolean;
  /**
   * True if frames from the peer arrived within three heartbeats, stretched by this node's own slowness, even over a
   * link that counts as down.
   */
  isAudible(peer: NodeId, nowMs: number): boolean;
  /** True if the link to the peer is down but other nodes reach the peer: the link is broken, not the node. */
  isReachedByOthers(peer: NodeId): boolean;
  takeReady(): DetectorReady | undefined;
  /** The state that a successor must take over. */
  losses(): ReadonlyMap<NodeId, Loss>;
  /**
   * Takes over from another detector, after `setPeers`. Lost peers stay lost. The others get time to make themselves
   * heard.
   */
  adopt(losses: ReadonlyMap<NodeId, Loss>, nowMs: number): void;
}
