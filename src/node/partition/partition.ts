import { byzantineQuorum } from '../../byzantine/quorum.ts';
import type { NodeId } from '../../core/ids.ts';
import { directMembers } from '../../core/links.ts';
import { majority } from '../../core/quorum.ts';
import type { Detector } from '../../detector/detector.ts';
import { fittingDetector } from '../../detector/fitting-detector.ts';
import { adoptionHeartbeats } from '../../detector/link-detector.ts';
import type { LinkEvidence } from '../../detector/link-watch.ts';
import { directPace, gossipPace, hastyForMs, type Advert, type AdvertPace } from '../../partition/advert.ts';
import { classify, type View } from '../../partition/classify.ts';
import { DeafPeers } from '../../partition/deaf-peers.ts';
import { emptyPart, type HealPart, type HealReport, loggedReport } from '../../partition/heal/heal-report.ts';
import { Heal, type HealFacts } from '../../partition/heal/heal.ts';
import type { Summary } from '../../partition/heal/summary.ts';
import { Leaderships, type Past } from '../../partition/leaderships.ts';
import { isStableSplit, PartitionWatch, type Standing } from '../../partition/partition-state.ts';
import { campaignDelay, LeaderMover, mayLead } from '../../partition/placement.ts';
import { relayFor } from '../../partition/relay.ts';
import { SplitHistory } from '../../partition/split-history.ts';
import type { EventGap, NodeEvent } from '../../replica/event-log.ts';
import { decodePartitionFrame, encodePartitionFrame, type PartitionFrame, type Relayed } from '../../wire/partition.ts';
import { incarnationOf, Adverts } from './adverts.ts';
import { gossipPart, type PartitionOptions, type PartitionPorts, type PartitionView, summaryOf } from './partition-ports.ts';
import { Relays } from './relays.ts';
import { isRequeue, SplitNotes } from './split-notes.ts';

/** Asks whether a peer hears this node. The nonces of the detectors begin at 1. */
const probe: PartitionFrame = { kind: 'probe', message: { type: 'Probe', nonce: 0, updates: [] } };

/** A new member has this many grace periods to link, because its process has yet to start. */
const gracesOfNewcomer = 3;

/** A node that has no tick for so many heartbeats was paused. */
const pauseHeartbeats = 10;

/** Limit of the look back for a lost peer's last frame. In a large cluster, most peers are seldom heard. */
const maxLookBackMs = 10_000;

/**
 * One node's partition detection: it watches its links, exchanges adverts with the other nodes, classifies a split and
 * heals it. It decides nothing about Raft, which relies on its own messages. Like the replica it is synchronous,
 * without sockets and timers, so that the simulator runs the same code.
 */
export class Partition {
  readonly #options: PartitionOptions;
  readonly #ports: PartitionPorts;
  #detector: Detector;
  readonly #adverts: Adverts;
  readonly #deafPeers: DeafPeers;
  readonly #watch = new PartitionWatch();
  readonly #heal: Heal;
  readonly #leaderships: Leaderships;
  readonly #startedMs: number;
  readonly history: SplitHistory;
  #advertDueMs = -Infinity;
  #publishDueMs = -Infinity;
  /** True if there are too many members to exchange adverts directly. */
  #isLarge = false;
  /**
   * The cluster has become large or small, and until this time some members may not know it. This node then uses both
   * ways.
   */
  #turningUntilMs = -Infinity;
  #unsettledMs = -Infinity;
  #healthyMs = -Infinity;
  /** When a frame last said something that the frames of a whole cluster don't. */
  #disturbedMs = -Infinity;
  #view: View | undefined;
  /** When each peer was last heard directly, or its first advert came. Before that, silence is no loss. */
  readonly #met = new Map<NodeId, number>();
  /** The cluster was whole once, or its grace period has passed. */
  #isIntroduced = false;
  /** Members that were added while this node ran and have not linked with all others yet, and when they were added. */
  readonly #newcomers = new Map<NodeId, number>();
  #notes: SplitNotes | undefined;
  readonly #relays: Relays;
  readonly #place = new LeaderMover();
  framesRelayed = 0;
  /** The log's state as last noted in the open split's record. */
  #told: Pick<PartitionView, 'leader' | 'term' | 'commitIndex'> | undefined;
  framesRefused = 0;

  constructor(options: PartitionOptions, ports: PartitionPorts) {
    this.#options = options;
    this.#ports = ports;
    this.#startedMs = ports.clock.monotonicMs();
    this.history = new SplitHistory(options.boot);
    this.#leaderships = new Leaderships(pauseHeartbeats * options.heartbeatMs);
    this.#detector = this.#detectorFor([], undefined, this.#startedMs);
    const { self, boot, lastBoot, clusterTag } = options;
    this.#adverts = new Adverts({ self, clusterTag, boot, lastBoot, unixMs: ports.clock.unixMs(), keys: ports.keys });
    this.#deafPeers = new DeafPeers(self, this.#adverts.matrix);
    this.#relays = new Relays({ self, clusterTag, boot, keys: ports.keys, adverts: this.#adverts });
    this.#heal = new Heal({ self, boot, random: ports.random });
  }

  // Input.

  /** Any frame from the peer arrived. */
  heard(peer: NodeId): void {
    const nowMs = this.#ports.clock.monotonicMs();
    this.#met.set(peer, nowMs);
    this.#detector.heard(peer, nowMs);
  }

  onLink(peer: NodeId, up: boolean): void {
    const nowMs = this.#ports.clock.monotonicMs();
    // An open connection doesn't prove that frames arrive, but a lost one proves that they don't.
    if (!up) return this.#detector.lost(peer, nowMs);
    // Without the members, the peer's first frame could not be read.
    this.#followMembers(nowMs);
    // Before any promise, so that the peer remembers this start even if it ends at once.
    const own = this.#matrix.advert(this.#options.self);
    if (own !== undefined) this.#send(peer, { kind: 'adverts', adverts: [own] });
    for (const last of this.#adverts.lastOf(peer)) this.#send(peer, { kind: 'own', ...last });
    return undefined;
  }

  /** Handles a partition frame (`isPartitionFrame`). */
  onFrame(from: NodeId, bytes: Uint8Array): void {
    this.heard(from);
    const nowMs = this.#ports.clock.monotonicMs();
    const frame = decodePartitionFrame(this.#options.clusterTag, this.#adverts.places, bytes);
    if (typeof frame === 'string') {
      this.framesRefused++;
      return;
    }
    if (frame.kind !== 'adverts') this.#disturbedMs = nowMs;
    if (frame.kind === 'relay') this.#onRelay(from, frame.relayed, nowMs);
    else if (frame.kind === 'adverts') for (const advert of frame.adverts) this.#onAdvert(advert, from, nowMs);
    else if (frame.kind === 'own') {
      if (this.#adverts.isForgotten(frame)) this.#ports.onOlderCopy?.(frame.advert.boot, frame.members.length);
    } else if (frame.kind === 'probe') {
      if (frame.message.type === 'Ack') this.#deafPeers.onAck(from, nowMs);
      this.#detector.step(from, { ...frame.message, updates: this.#adverts.credible(frame.message.updates) }, nowMs);
    } else this.#heal.step(from, frame.message, this.#facts(), nowMs);
    this.#work(nowMs);
  }

  /** An advert arrived by gossip. It may be of any age and from any node. */
  onGossip(bytes: Uint8Array): void {
    const advert = this.#adverts.decode(bytes);
    if (advert === undefined) this.framesRefused++;
    else this.#onAdvert(advert, undefined, this.#ports.clock.monotonicMs());
  }

  /** Handles new events of the log. */
  onEvents(events: readonly (NodeEvent | EventGap)[]): void {
    if (this.history.open === undefined) return;
    for (const event of events) {
      if (event.kind !== 'task' || !isRequeue(event)) continue;
      this.#notes?.onRequeue();
      this.history.note({ kind: 'requeue', task: event.task, reason: event.reason ?? '' }, this.#ports.clock.unixMs());
    }
  }

  /**
   * Also sends the frame through a third node, if this node and the peer seem not to hear each other and the third
   * hears both. The direct way is still used, because adverts may be late, and a node that doesn't know all members yet
   * has none.
   */
  relay(to: NodeId, frame: Uint8Array): void {
    if (this.#view === undefined || !this.#isIntroduced) return;
    const via = relayFor(this.#options.self, to, this.#view.graph, this.#matrix);
    const relayed = via && this.#relays.wrap(to, frame);
    if (relayed !== undefined && via !== undefined) this.#send(via, { kind: 'relay', relayed });
  }

  #onRelay(via: NodeId, relayed: Relayed, nowMs: number): void {
    const { from, to, frame } = relayed;
    if (![from, to].every((node) => this.#adverts.places.members.includes(node))) this.framesRefused++;
    else if (to === this.#options.self) {
      // It arrives directly too. A heartbeat that overtook large entries would have the leader send them all again.
      if (this.#detector.isAudible(from, nowMs)) return;
      if (this.#relays.isGenuine(relayed, nowMs)) this.#ports.onRelayed(from, frame);
      else this.framesRefused++;
    } else if (this.#relays.mayPass(via, relayed, nowMs)) {
      this.framesRelayed++;
      this.#send(to, { kind: 'relay', relayed });
    }
  }

  /** False if this candidate's advert shows that it doesn't hear a majority, so that it could not lead. */
  mayLead(candidate: NodeId): boolean {
    return mayLead(candidate, this.#matrix, this.#ports.clock.monotonicMs());
  }

  /**
   * The share of an election timeout for which this node lets better-connected ones campaign first. It is 0 until a
   * split is stable in which links are lost but no node, because adverts differ for a moment after a leader's death.
   */
  get campaignDelay(): number {
    const { view, standing } = this;
    if (view === undefined || !standing.degraded || !isStableSplit(standing.state)) return 0;
    return campaignDelay(this.#options.self, this.#ports.view().voters, view.graph);
  }

  /** Reports the longest delay of the event loop since the last call. */
  onLoopDelay(delayMs: number): void {
    if (this.#isIntroduced) this.#detector.health.onLoopDelay(delayMs);
  }

  tick(): void {
    const nowMs = this.#ports.clock.monotonicMs();
    this.#followMembers(nowMs);
    this.#followLeader(nowMs);
    this.#detector.tick(nowMs, (peer) => this.#matrix.missedBy(peer, nowMs));
    this.#followDetector(nowMs);
    if (!this.#heal.isIdle) this.#heal.tick(this.#facts(), nowMs);
    if (nowMs >= this.#advertDueMs) this.#look(nowMs);
    this.#work(nowMs);
  }

  // Output.

  get standing(): Standing {
    return this.#isIntroduced ? this.#watch.standing : { state: 'suspect', class: this.#view?.class ?? 'none', degraded: false };
  }

  /** True if all members have heard each other for a while. */
  get isSettled(): boolean {
    const isWhole = this.#isIntroduced && !this.#isLarge && this.#heal.isIdle && this.#watch.standing.state === 'healthy';
    return isWhole && this.#ports.clock.monotonicMs() - Math.max(this.#unsettledMs, this.#disturbedMs) >= hastyForMs;
  }

  /** True if no link can count as lost within the next heartbeat, so that the node may doze for that long. */
  get isCalm(): boolean {
    const { self, heartbeatMs } = this.#options;
    const sinceMs = this.#ports.clock.monotonicMs() - 1.5 * heartbeatMs;
    return this.isSettled && this.#adverts.places.members.every((node) => node === self || (this.#met.get(node) ?? -Infinity) >= sinceMs);
  }

  /** The view when the last advert was sent. */
  get view(): View | undefined {
    return this.#view;
  }

  get detector(): Pick<Detector, 'state' | 'isHeard' | 'evidence' | 'health' | 'isReachedByOthers'> {
    return this.#detector;
  }

  /** Why the link from the peer is not up, with the silence until now. */
  evidence(peer: NodeId): LinkEvidence | undefined {
    const evidence = this.#detector.evidence(peer);
    return evidence && { ...evidence, silenceMs: this.#detector.silenceMs(peer, this.#ports.clock.monotonicMs()) };
  }

  get isHealing(): boolean {
    return this.#heal.isActive;
  }

  advert(node: NodeId): { readonly advert: Advert; readonly ageMs: number; readonly isFresh: boolean } | undefined {
    const advert = this.#matrix.advert(node);
    const ageMs = this.#matrix.ageMs(node, this.#ports.clock.monotonicMs());
    return advert !== undefined && ageMs !== undefined ? { advert, ageMs, isFresh: ageMs <= this.#matrix.pace.staleMs } : undefined;
  }

  /** Number of members with a fresh advert. */
  get freshAdverts(): number {
    const nowMs = this.#ports.clock.monotonicMs();
    return this.#adverts.places.members.filter((node) => this.#matrix.isFresh(node, nowMs)).length;
  }

  get #matrix(): Adverts['matrix'] {
    return this.#adverts.matrix;
  }

  // Members.

  #followMembers(nowMs: number): void {
    const members = this.#ports.members();
    const before = this.#adverts.places.members;
    if (this.#adverts.hasMembers(members)) return;
    // Handles the last changes of a detector before it is replaced.
    this.#followDetector(nowMs);
    this.#adverts.setMembers(members);
    if (this.#isIntroduced) for (const member of members) if (!before.includes(member)) this.#newcomers.set(member, nowMs);
    const isLarge = members.length > directMembers;
    if (isLarge !== this.#isLarge && before.length > 0) this.#turningUntilMs = nowMs + adoptionHeartbeats * this.#options.heartbeatMs;
    this.#isLarge = isLarge;
    const peers = members.filter((member) => member !== this.#options.self);
    this.#detector = this.#detectorFor(peers, this.#detector, nowMs);
    this.#heal.setPeers(peers);
    this.#relays.keepOnly(members);
    this.#advertDueMs = nowMs;
  }

  #detectorFor(peers: readonly NodeId[], before: Detector | undefined, nowMs: number): Detector {
    const { self, boot, tickMs, heartbeatMs } = this.#options;
    const options = { self, tickMs, heartbeatMs, random: this.#ports.random, incarnation: incarnationOf({ boot, seq: 0 }) };
    return fittingDetector(options, before, peers, nowMs);
  }

  // Adverts.

  /** True if adverts are sent on every direct link. */
  #isDirect(nowMs: number): boolean {
    return !this.#isLarge || nowMs < this.#turningUntilMs;
  }

  #onAdvert(advert: Advert, from: NodeId | undefined, nowMs: number): void {
    const before = this.#matrix.advert(advert.node);
    const wasFresh = this.#matrix.isFresh(advert.node, nowMs);
    const isRestart = advert.node === from && this.#adverts.isNewOnLink(advert);
    const taken = this.#adverts.take(advert, from, nowMs);
    if (taken === 'forged') this.framesRefused++;
    if (taken === 'forgotten') this.#ports.onOlderCopy?.(advert.boot, this.#adverts.places.members.length);
    if (taken !== 'news') return;
    if (advert.heard.length < this.#adverts.places.members.length) this.#disturbedMs = nowMs;
    this.history.noteEdges(advert, before?.heard ?? advert.heard, this.#ports.clock.unixMs());
    if (isRestart) this.#detector.onRestart(advert.node, nowMs);
    // In a large cluster, a node may take longer to notice a loss than its advert takes to become stale.
    if (!this.#isLarge && before !== undefined && !wasFresh) this.history.onReturn(advert, before);
    if (this.#isLarge && this.#matrix.isFresh(advert.node, nowMs)) {
      this.#met.set(advert.node, this.#met.get(advert.node) ?? nowMs);
      this.#detector.refuted(advert.node, incarnationOf(advert), nowMs);
    }
    if (advert.node === from && this.#heal.isLost(from) && this.#detector.state(from) === 'up')
      this.#heal.onBack(from, advert.heard, nowMs);
  }

  /** Sends this node's advert and evaluates all adverts. */
  #look(nowMs: number): void {
    const { self } = this.#options;
    const { members } = this.#adverts.places;
    // A removed node has no place in the matrix.
    if (!members.includes(self)) return;
    this.#matrix.pace = this.#isLarge || nowMs < this.#turningUntilMs ? gossipPace : directPace;
    const facts = this.#ports.view();
    const heard = members.filter((peer) => peer === self || (this.#met.has(peer) && this.#detector.isHeard(peer, nowMs)));
    const { term, leader, commitIndex } = facts;
    // A damped link works. While all are damped, the best candidate must still be able to lead.
    const isAudible = (node: NodeId): boolean => node === self || (this.#met.has(node) && this.#detector.isAudible(node, nowMs));
    const electable = facts.isQuorum(isAudible);
    const before = this.#matrix.advert(self);
    const { score, patience } = this.#detector.health;
    const advert = this.#adverts.tell({ heard, term, leader, commitIndex, electable, healing: this.#heal.isActive, score }, nowMs);
    this.history.noteEdges(advert, before?.heard ?? heard, this.#ports.clock.unixMs());
    if (before?.electable !== true && electable && leader === undefined) this.#ports.campaignSoon();
    const electorate = { members, voters: facts.voters, byzantineQuorum: byzantineQuorum(members.length) };
    const view = classify(self, electorate, this.#matrix, nowMs, patience);
    this.#view = view;
    this.#tell(advert, view, nowMs);
    for (const own of this.#adverts.takeDoubted(isAudible, nowMs)) this.#send(own.advert.node, { kind: 'own', ...own });
    const established = this.#established(view, nowMs);
    const among = established && classify(self, { ...electorate, members: established }, this.#matrix, nowMs, patience);
    this.#judge(among?.class === 'none' ? among : view, nowMs);
    const isTurning = nowMs < this.#turningUntilMs;
    const isUnsettled = isTurning || this.#watch.isChanging || heard.some((peer) => this.#detector.state(peer) !== 'up');
    if (isUnsettled) this.#unsettledMs = nowMs;
    const pace: AdvertPace = this.#isDirect(nowMs) ? directPace : gossipPace;
    this.#advertDueMs = nowMs + (nowMs - this.#unsettledMs < hastyForMs ? pace.hastyMs : pace.periodMs);
    const { state } = this.standing;
    if (!view.raftOk) for (const voter of this.#deafPeers.doubters(facts.voters, nowMs)) this.#send(voter, probe);
    const hasQuorum = facts.isQuorum((voter) => voter === self || !this.#isCut(voter, nowMs));
    // A node that doesn't hear a majority itself may still reach one through a relay.
    this.#ports.onUnheard((state === 'minority' || state === 'no_quorum') && !hasQuorum && !view.raftOk);
    if (state === 'healthy') this.#healthyMs = nowMs;
    // While links are unstable leadership stays where it is, because it would have to move back.
    if (leader !== self) this.#place.onFollowing();
    else if (isStableSplit(state) && !this.#watch.isChanging) this.#keepPlace(view, facts, hasQuorum, nowMs);
    this.#noteLog(facts);
    this.#noteLags(view, facts);
  }

  /** A node is a member before its process starts, which is no split. Undefined if no member is that new. */
  #established({ self, graph, sides: [component = []] }: View, nowMs: number): readonly NodeId[] | undefined {
    if (this.#newcomers.size === 0) return undefined;
    const { members } = this.#adverts.places;
    for (const [node, sinceMs] of this.#newcomers) {
      const isLinked = component.includes(node) && component.every((other) => graph.isUp(node, other));
      if (isLinked || nowMs - sinceMs >= gracesOfNewcomer * this.#options.graceMs) this.#newcomers.delete(node);
    }
    return members.filter((node) => node === self || !this.#newcomers.has(node));
  }

  /** Small clusters send adverts directly, and by gossip too while some nodes don't hear each other. */
  #tell(advert: Advert, view: View, nowMs: number): void {
    const isDirect = this.#isDirect(nowMs);
    if (!isDirect || (nowMs >= this.#publishDueMs && !view.graph.isComplete)) {
      this.#publishDueMs = nowMs + gossipPace.periodMs;
      this.#ports.publish?.(this.#adverts.encode(advert));
    }
    if (!isDirect) return;
    const told = this.#encode({ kind: 'adverts', adverts: [advert] });
    for (const peer of this.#adverts.places.members) {
      if (peer === advert.node) continue;
      const hearsay = this.#adverts.advertsToRelay(peer, view, nowMs);
      this.#ports.send(peer, hearsay.length === 0 ? told : this.#encode({ kind: 'adverts', adverts: [advert, ...hearsay] }));
    }
  }

  /** True if this node doesn't hear the peer, or the peer doesn't hear this node. */
  #isCut(peer: NodeId, nowMs: number): boolean {
    return !this.#detector.isAudible(peer, nowMs) || this.#deafPeers.isMissedBy(peer, nowMs);
  }

  #keepPlace(view: View, log: PartitionView, hasQuorum: boolean, nowMs: number): void {
    const silentMs = (voter: NodeId): number => (voter === view.self ? 0 : nowMs - (this.#met.get(voter) ?? nowMs));
    const regainedMs = (voter: NodeId): number => {
      const atMs = this.#matrix.regainedMs(voter);
      return atMs > this.#healthyMs ? atMs : -Infinity;
    };
    const advice = this.#place.advise(view, log.voters, hasQuorum, { ...log, silentMs, regainedMs }, nowMs);
    if (advice === undefined) return;
    this.#ports.logger.info({ advice }, 'leadership should move to a better-connected voter');
    if (advice === 'resign') this.#ports.resign();
    else this.#ports.transferTo(advice.transferTo);
  }

  // States.

  #judge(view: View, nowMs: number): void {
    if (!this.#isIntroduced) {
      if (view.class !== 'none' && nowMs - this.#startedMs < this.#options.graceMs) return;
      this.#isIntroduced = true;
      this.#detector.health.onStarted();
    }
    const { clock, logger } = this.#ports;
    const hasChanged = this.#watch.observe(view, nowMs);
    const { standing, isChanging } = this.#watch;
    const isSplit = standing.state !== 'healthy' && standing.state !== 'healing';
    if (hasChanged && isSplit && this.history.open === undefined) this.#openRecord(nowMs);
    if (isStableSplit(standing.state) && !isChanging) this.history.classified(standing.class, view.sides, clock.unixMs());
    else this.history.unclassified();
    if (!hasChanged) return;
    this.history.note({ kind: 'state', ...standing }, clock.unixMs());
    logger.info({ ...standing, sides: view.sides }, 'partition');
    this.#ports.onStanding?.(standing, view.sides, undefined);
    if (standing.state === 'healthy') this.history.dismiss();
  }

  #followLeader(nowMs: number): void {
    const known = this.#ports.leadership();
    const present = known !== undefined && this.#reaches(known.leader, nowMs) ? known : undefined;
    this.#leaderships.note(present, nowMs, (leader) => this.#lastHeardMs(leader, nowMs));
    if (this.history.open !== undefined) this.history.lastedUntil(this.#leaderships.at(nowMs));
  }

  /** Raft believes in a silent leader until its election timeout, but no write arrives there meanwhile. */
  #reaches(leader: NodeId, nowMs: number): boolean {
    const { self } = this.#options;
    if (leader === self || this.#detector.isAudible(leader, nowMs)) return true;
    return this.#view !== undefined && relayFor(self, leader, this.#view.graph, this.#matrix) !== undefined;
  }

  /** When this node last heard both the leader and a majority, directly or through others. */
  #lastHeardMs(leader: NodeId, nowMs: number): number {
    // There most peers are seldom heard.
    if (this.#isLarge) return nowMs;
    const heardMs = (node: NodeId): number =>
      node === this.#options.self ? nowMs : Math.max(this.#met.get(node) ?? nowMs, this.#matrix.reachedMs(node));
    const times = this.#ports.view().voters.map(heardMs);
    return Math.min(heardMs(leader), times.toSorted((a, b) => b - a)[majority(times.length) - 1] ?? nowMs);
  }

  /** Notes the leader and commit index in the split's record, at its begin and at each change. */
  #noteLog({ leader, term, commitIndex }: PartitionView): void {
    const atMs = this.#ports.clock.unixMs();
    const { self: node } = this.#options;
    const before = this.#told;
    this.#told = this.history.open === undefined ? undefined : { leader, term, commitIndex };
    if (this.#told === undefined) return;
    if (commitIndex !== before?.commitIndex) this.history.note({ kind: 'commit', node, index: commitIndex }, atMs);
    if (leader !== before?.leader || term !== before?.term) this.history.note({ kind: 'leader', node, leader, term }, atMs);
  }

  /** Notes how far the other sides fall behind. The leader counts it, because a node that has crashed can't. */
  #noteLags({ sides: [, ...others] }: View, { commitIndex, matchIndex }: PartitionView): void {
    for (const member of others.flat()) {
      const advert = this.#matrix.advert(member);
      if (advert !== undefined) this.#notes?.noteLag(member, Math.max(advert.commitIndex, matchIndex(member)), commitIndex);
    }
  }

  // Healing.

  #work(nowMs: number): void {
    this.#followDetector(nowMs);
    const ready = this.#heal.takeReady();
    if (ready !== undefined) {
      // A link that is held down for flapping works; a new connection would break it again.
      for (const peer of ready.dials) if (!this.#detector.isAudible(peer, nowMs)) this.#ports.dial(peer);
      for (const { to, message } of ready.messages) this.#send(to, { kind: 'heal', message });
      for (const { peer, summary } of ready.summaries) this.#onSummary(peer, summary);
      for (const peer of ready.diverged)
        this.#ports.logger.error({ peer }, 'RAFT_DIVERGENCE: this peer has committed different entries; nothing is merged');
      if (ready.settledIndex !== undefined) this.#ports.onSettled?.(ready.settledIndex);
      if (ready.report !== undefined) this.#onReport(ready.report);
    }
    // A node that lost no peer itself has only watched the others heal.
    if (this.#watch.standing.state === 'healing' && !this.#heal.isActive) this.#becomeHealthy();
  }

  #followDetector(nowMs: number): void {
    const ready = this.#detector.takeReady();
    if (ready === undefined) return;
    for (const { to, message } of ready.messages) this.#send(to, { kind: 'probe', message });
    for (const { peer, from, to, evidence } of ready.changes) {
      if (!this.#met.has(peer)) continue;
      // The advert is sent at once, which saves the others time. In SWIM a suspicion changes no advert, and may be a
      // lie.
      if (!this.#isLarge || from === 'down' || to === 'down') this.#advertDueMs = Math.min(this.#advertDueMs, nowMs);
      this.#unsettledMs = nowMs;
      this.#ports.logger.info({ peer, state: to, ...evidence }, 'link');
      if (to === 'down') {
        const closed = evidence?.measure === 'probe';
        this.#ports.onLost?.(peer, closed);
        this.#begin(peer, Math.round(evidence?.silenceMs ?? 0), closed, nowMs);
        const before = this.#beforeLossOf(peer, nowMs);
        this.history.beganBy(before, this.#options.self);
        this.#notes ??= this.#newNotes();
        this.#ports.gossip.lostPeer(peer);
        this.#heal.onLost(peer, { ...this.#facts(), ...before.leadership }, nowMs);
      } else if (to === 'up' && this.#heal.isLost(peer)) {
        this.#heal.onBack(peer, this.#matrix.advert(peer)?.heard ?? [], nowMs);
      }
    }
  }

  /** The moment of the peer's last frame. If the peer has led, it may have a successor by now. */
  #beforeLossOf(peer: NodeId, nowMs: number): Past {
    return this.#leaderships.at(Math.max(this.#met.get(peer) ?? nowMs, nowMs - maxLookBackMs));
  }

  /** A split's record begins with the first lost link, which the last advert may already have reported. */
  #begin(peer: NodeId, silenceMs: number, closed: boolean, nowMs: number): void {
    const node = this.#options.self;
    const atMs = this.#ports.clock.unixMs();
    const isNew = this.history.open === undefined;
    if (isNew) this.#openRecord(nowMs);
    this.history.note({ kind: 'lost', peer, silenceMs, closed }, atMs);
    if (isNew && this.#matrix.advert(node)?.heard.includes(peer) === false)
      this.history.note({ kind: 'edge', node, peer, heard: false }, atMs);
  }

  /** The peer is back: merges its gossip and compares its agents' leases with the log. */
  #onSummary(peer: NodeId, { leases, gossip, commitIndex }: Summary): void {
    this.#ports.gossip.meetPeer(peer, gossip);
    const own = this.#ports.view();
    // A leader's log has all that is committed. What lies beyond may be made up, and never come.
    this.#notes?.returned.add(leases, Math.max(own.commitIndex, Math.min(commitIndex, own.lastIndex())));
    this.history.note({ kind: 'merge', peer, what: `${leases.length} leases` }, this.#ports.clock.unixMs());
  }

  #onReport(told: HealReport): void {
    // This leader saw no split. It has only answered a member, which may have made one up.
    if (this.#notes === undefined && this.history.unreported === undefined) return;
    const report = this.history.reported(told, this.#ports.clock.unixMs());
    if (report !== undefined) {
      this.#ports.logger.info({ report: loggedReport(report) }, 'healed');
      this.#ports.onStanding?.(this.#watch.standing, report.sides, report);
    }
    this.#notes = undefined;
    this.#becomeHealthy();
  }

  /** A node that only watches a split takes notes too, because it may be the leader that reports it. */
  #openRecord(nowMs: number): void {
    this.history.begin(this.#ports.clock.unixMs());
    this.history.beganBy(this.#leaderships.at(nowMs), this.#options.self);
    if (!this.#heal.isActive) this.#notes = this.#newNotes();
  }

  #newNotes(): SplitNotes {
    const view = this.#ports.view();
    // Entries that were replaced before don't belong to this split.
    view.takeTruncated();
    this.#ports.gossip.beginSplit();
    // Adverts are too rare to say where a member's log has stopped. A leader knows that itself.
    return new SplitNotes(view, view.leases(), view.leader === this.#options.self ? 0 : view.commitIndex);
  }

  #becomeHealthy(): void {
    if (this.#view === undefined || !this.#watch.onHealed(this.#view)) return;
    this.history.end(this.#ports.clock.unixMs());
    this.#ports.logger.info({ ...this.#watch.standing }, 'partition');
    this.#ports.onStanding?.(this.#watch.standing, this.#view.sides, undefined);
  }

  #facts(): HealFacts {
    const view = this.#ports.view();
    const { leader, term, commitIndex, termAt, matchIndex, voters } = view;
    return {
      leader,
      term,
      commitIndex,
      termAt,
      chainAt: view.chainAt,
      matchIndex,
      voters,
      summary: () => summaryOf(view, this.#ports.gossip.digest, this.#notes?.heldBefore ?? view.leases()),
      advertsComplete: this.#view?.class === 'none',
      isHealing: (peer) => this.#matrix.advert(peer)?.healing === true,
      isGossipMerged: (peer) => this.#ports.gossip.isMerged(peer),
      pendingLeases: this.#notes?.returned.pending(view.appliedIndex) ?? 0,
      part: () => this.#part(view),
      class: this.history.unreported?.class ?? 'none',
      sides: this.history.unreported?.sides ?? [],
      detectedMs: this.history.unreported?.detectedMs ?? 0,
      unixMs: this.#ports.clock.unixMs(),
    };
  }

  #part(view: PartitionView): HealPart {
    this.#notes?.addTruncated(view.takeTruncated());
    const own = this.#notes?.part(view, view.leader === this.#options.self, view.hold);
    return own === undefined ? emptyPart : { ...own, gossip: gossipPart(this.#ports.gossip.merged) };
  }

  #send(to: NodeId, frame: PartitionFrame): void {
    this.#ports.send(to, this.#encode(frame));
  }

  #encode(frame: PartitionFrame): Uint8Array {
    return (this.#ports.encode ?? encodePartitionFrame)(this.#options.clusterTag, this.#adverts.places, frame);
  }
}
