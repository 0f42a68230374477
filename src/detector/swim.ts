import type { NodeId } from '../core/ids.ts';
import { type Random, sample } from '../core/random.ts';
import type { Detector, DetectorReady, Loss } from './detector.ts';
import { IndirectProbes } from './indirect-probes.ts';
import type { LinkEvidence, LinkState } from './link-watch.ts';
import { LocalHealth } from './local-health.ts';
import { MembershipList } from './membership-list.ts';
import type { DetectorMessage, OutgoingProbe } from './messages.ts';

const indirectProbes = 3;
/** One member is probed in each period: 1 s with heartbeats of 100 ms. */
const periodHeartbeats = 10;
const audibleHeartbeats = 3;

export interface SwimOptions {
  readonly self: NodeId;
  /** Interval between calls of `tick`: a fraction of the heartbeat. */
  readonly tickMs: number;
  readonly heartbeatMs: number;
  readonly random: Random;
  /** Higher than at any earlier start, so that old reports about this node don't apply. */
  readonly incarnation: number;
}

interface Probe {
  readonly target: NodeId;
  readonly nonce: number;
  readonly sentMs: number;
  indirectNonce: number | undefined;
  /** Helpers that also heard nothing from the target. */
  nacks: number;
  asked: number;
}

/**
 * SWIM with Lifeguard, for clusters too large for every node to hear every other.
 *
 * In each period one member is probed, directly and then through three others. A member that doesn't answer is
 * suspected. It may refute with a higher incarnation; otherwise it is declared dead (`MembershipList`). Updates travel
 * on the probes themselves. If only other nodes reach a member, several times in a row, it is alive behind a broken
 * link.
 */
export class Swim implements Detector {
  readonly health: LocalHealth;
  readonly #options: SwimOptions;
  readonly #periodMs: number;
  readonly #list: MembershipList;
  readonly #probesForOthers = new IndirectProbes();
  /** The members to probe, the next one last. */
  #order: NodeId[] = [];
  #probe: Probe | undefined;
  #periodEndMs: number;
  #nonce: number;
  #messages: OutgoingProbe[] = [];

  constructor(options: SwimOptions, nowMs: number) {
    const { self, incarnation, random, tickMs, heartbeatMs } = options;
    this.#options = options;
    this.#periodMs = periodHeartbeats * heartbeatMs;
    this.health = new LocalHealth(tickMs, heartbeatMs, nowMs, this.#periodMs);
    this.#list = new MembershipList({ self, periodMs: this.#periodMs, incarnation, health: this.health });
    this.#nonce = random.below(2 ** 32);
    // Nodes that start together shouldn't all probe at once.
    this.#periodEndMs = random.below(Math.max(1, Math.floor(this.#periodMs)));
  }

  get incarnation(): number {
    return this.#list.incarnation;
  }

  setPeers(peers: readonly NodeId[]): void {
    this.#list.setPeers(peers);
  }

  losses(): ReadonlyMap<NodeId, Loss> {
    return this.#list.losses;
  }

  adopt(losses: ReadonlyMap<NodeId, Loss>): void {
    this.#list.adopt(losses);
    for (const peer of losses.keys()) this.#probeSoon(peer);
  }

  /** Handles a frame from the peer, which is no refutation. A peer that doesn't count as alive is asked for one. */
  heard(peer: NodeId, nowMs: number): void {
    if (this.#list.heard(peer, this.health.listenedMs(nowMs))) this.#send(peer, { type: 'Probe', nonce: this.#nextNonce() });
  }

  onRestart(peer: NodeId, nowMs: number): void {
    this.heard(peer, nowMs);
  }

  refuted(peer: NodeId, incarnation: number, nowMs: number): void {
    this.#list.refuted(peer, incarnation, this.health.listenedMs(nowMs));
  }

  /** Probes the peer next. All nodes linked with a process that ended do so, and soon know that it is dead. */
  lost(peer: NodeId): void {
    this.#probeSoon(peer);
  }

  tick(nowMs: number): void {
    const mayJudge = this.health.tick(nowMs);
    const listenedMs = this.health.listenedMs(nowMs);
    for (const { asker, nonce } of this.#probesForOthers.takeOld(listenedMs - this.#periodMs / 4))
      this.#send(asker, { type: 'Nack', nonce });
    if (!mayJudge) return;
    this.#probeIndirectlyWhenLate(listenedMs);
    this.#list.tick(listenedMs);
    if (listenedMs < this.#periodEndMs) return;
    this.#endProbe(listenedMs);
    this.#periodEndMs = listenedMs + this.#periodMs * this.health.patience;
    this.#beginProbe(listenedMs);
  }

  step(from: NodeId, message: DetectorMessage, nowMs: number): void {
    const listenedMs = this.health.listenedMs(nowMs);
    for (const update of message.updates) this.#list.hear(update, listenedMs);
    switch (message.type) {
      case 'Probe':
        this.#send(from, { type: 'Ack', nonce: message.nonce });
        return;
      case 'ProbeRequest': {
        if (!this.#list.has(message.target) || !this.#probesForOthers.admits(from, message.target, nowMs)) return;
        const nonce = this.#nextNonce();
        this.#probesForOthers.add(nonce, { asker: from, nonce: message.nonce, askedMs: listenedMs });
        this.#send(message.target, { type: 'Probe', nonce });
        return;
      }
      case 'Ack': {
        const probeForOther = this.#probesForOthers.take(message.nonce);
        if (probeForOther !== undefined) this.#send(probeForOther.asker, { type: 'Ack', nonce: probeForOther.nonce });
        this.#onAck(from, message.nonce, listenedMs);
        return;
      }
      case 'Nack':
        if (this.#probe !== undefined && message.nonce === this.#probe.indirectNonce) this.#probe.nacks++;
    }
  }

  state(peer: NodeId): LinkState {
    return peer === this.#options.self ? 'up' : (this.#list.state(peer) ?? 'down');
  }

  evidence(peer: NodeId): LinkEvidence | undefined {
    return this.#list.evidence(peer);
  }

  /** Members seldom talk to each other, so the silence counts only from the probe or the report that it began with. */
  silenceMs(peer: NodeId, nowMs: number): number {
    const { atMs = Infinity, silenceMs = 0 } = this.#list.evidence(peer) ?? {};
    return Math.max(0, this.health.listenedMs(nowMs) - Math.max(atMs - silenceMs, this.#list.heardMs(peer)));
  }

  isHeard(peer: NodeId): boolean {
    return this.state(peer) !== 'down';
  }

  isAudible(peer: NodeId, nowMs: number): boolean {
    const silenceMs = this.health.listenedMs(nowMs) - this.#list.heardMs(peer);
    return peer === this.#options.self || silenceMs < audibleHeartbeats * this.#options.heartbeatMs * this.health.patience;
  }

  isReachedByOthers(peer: NodeId): boolean {
    return this.#list.isReachedByOthers(peer);
  }

  takeReady(): DetectorReady | undefined {
    const changes = this.#list.takeChanges();
    if (this.#messages.length === 0 && changes.length === 0) return undefined;
    const messages = this.#messages;
    this.#messages = [];
    return { messages, changes };
  }

  /**
   * Probes in random order, each member once per round, so within 2n - 1 periods (SWIM §4.3). Includes dead members,
   * which may be back.
   */
  #beginProbe(listenedMs: number): void {
    const { nodes } = this.#list;
    if (this.#order.length === 0) this.#order = sample(nodes, nodes.length, this.#options.random);
    const target = this.#order.pop();
    if (target === undefined || !this.#list.has(target)) return;
    const nonce = this.#nextNonce();
    this.#probe = { target, nonce, sentMs: listenedMs, indirectNonce: undefined, nacks: 0, asked: 0 };
    this.#send(target, { type: 'Probe', nonce });
  }

  /** Moves the peer to the front of the order. */
  #probeSoon(peer: NodeId): void {
    if (this.#list.has(peer)) this.#order = [...this.#order.filter((other) => other !== peer), peer];
  }

  #probeIndirectlyWhenLate(listenedMs: number): void {
    const probe = this.#probe;
    if (probe === undefined || probe.indirectNonce !== undefined) return;
    if (listenedMs - probe.sentMs < (this.#periodMs / 3) * this.health.patience) return;
    const nonce = this.#nextNonce();
    probe.indirectNonce = nonce;
    const others = this.#list.alive.filter((node) => node !== probe.target);
    for (const to of sample(others, indirectProbes, this.#options.random)) {
      probe.asked++;
      this.#send(to, { type: 'ProbeRequest', nonce, target: probe.target });
    }
  }

  #onAck(from: NodeId, nonce: number, listenedMs: number): void {
    const probe = this.#probe;
    if (probe === undefined || (nonce !== probe.nonce && nonce !== probe.indirectNonce)) return;
    // A liar can guess nonces, and would keep a dead node alive.
    if (nonce === probe.nonce && from !== probe.target) return;
    this.#probe = undefined;
    this.health.onAck();
    const wasDirect = nonce === probe.nonce || this.#list.heardMs(probe.target) >= probe.sentMs;
    if (!wasDirect && this.#list.detour(probe.target, listenedMs)) this.#probeSoon(probe.target);
  }

  /**
   * The period ended without an answer. The helpers should at least have sent a Nack; if they didn't, this node itself
   * may be slow.
   */
  #endProbe(listenedMs: number): void {
    const probe = this.#probe;
    this.#probe = undefined;
    if (probe === undefined) return;
    if (probe.nacks < probe.asked) this.health.onMissedAck();
    // The answer may have been lost. Any frame proves that the node is alive.
    if (this.#list.heardMs(probe.target) < probe.sentMs) this.#list.suspect(probe.target, listenedMs);
  }

  #send(to: NodeId, message: WithoutUpdates<DetectorMessage>): void {
    this.#messages.push({ to, message: { ...message, updates: this.#list.news(to) } });
  }

  #nextNonce(): number {
    this.#nonce = (this.#nonce + 1) % Number.MAX_SAFE_INTEGER;
    return this.#nonce;
  }
}

type WithoutUpdates<T> = T extends unknown ? Omit<T, 'updates'> : never;
