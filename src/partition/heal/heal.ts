import type { LogIndex, NodeId, Term } from '../../core/ids.ts';
import type { Random } from '../../core/random.ts';
import { type SplitClass, withToldSides } from '../classify.ts';
import { DialPlan } from './dial-plan.ts';
import { EdgeCheck } from './edge-check.ts';
import { type HealPart, type HealReport, mergeParts } from './heal-report.ts';
import { isPrefix, type OwnLog, type Summary } from './summary.ts';

/** Interval at which unanswered messages are repeated. */
const resendMs = 100;
/** How long all adverts must have been complete (step H7): three adverts at the fast pace. */
const completeForMs = 150;
/**
 * How long the leader then waits for members that say that they are still healing, and a member for the commit index
 * that its leader has named. A liar may say so for good.
 */
const patientForMs = 60_000;
/** Within this time after a heal, the leader repeats its report to nodes that missed it. */
const recentMs = 10_000;

/** The current state of the node that the heal needs. */
export interface HealFacts {
  readonly leader: NodeId | undefined;
  readonly term: Term;
  readonly commitIndex: LogIndex;
  readonly termAt: OwnLog['termAt'];
  readonly chainAt: OwnLog['chainAt'];
  readonly summary: () => Summary;
  /** The last index at which each voter's log matches this one; only used on the leader. */
  readonly matchIndex: (voter: NodeId) => LogIndex;
  readonly voters: readonly NodeId[];
  /** Every member's advert is fresh and names every member. */
  readonly advertsComplete: boolean;
  /** True if the peer's latest advert says that it is still healing. */
  readonly isHealing: (peer: NodeId) => boolean;
  /** True if this node has all gossip that the peer had when it came back. */
  readonly isGossipMerged: (peer: NodeId) => boolean;
  /** Leases of returning nodes that are not compared yet (step H5). */
  readonly pendingLeases: number;
  /** This node's part in the heal since the split began. */
  readonly part: () => HealPart;
  readonly class: SplitClass;
  /** This node's side comes first. */
  readonly sides: readonly (readonly NodeId[])[];
  /** Milliseconds from the first loss to a stable class; 0 before. */
  readonly detectedMs: number;
  readonly unixMs: number;
}

/**
 * A peer's progress: out of reach; its link is being checked (H1); its summary is awaited (H2); whole, as far as this
 * node knows; or with a different committed log.
 */
type Way = 'lost' | 'checking' | 'comparing' | 'whole' | 'diverged';

interface Peer {
  way: Way;
  readonly check: EdgeCheck;
  summary: Summary | undefined;
  saidMs: number;
  /** When this node last answered its summary, and last repeated a report to it. */
  answeredMs: number;
  toldMs: number;
  /**
   * The commit index that it reported when it was met; 0 before. Only the leader's counts, because another node could
   * report an index that is never reached.
   */
  commitIndex: LogIndex;
  /** Its summary arrived after its last loss. */
  hasMet: boolean;
}

/** The leader and its term before a loss, and the time of that loss. */
type Beginning = Pick<HealFacts, 'leader' | 'term' | 'unixMs'>;

/** One heal, from the first lost link until the leader declares it finished. */
interface Course {
  /** Counts the heals of this node. */
  readonly number: number;
  readonly startMs: number;
  readonly startUnixMs: number;
  readonly leaderBefore: NodeId | undefined;
  readonly termBefore: Term;
  /** When the first link was restored. */
  backMs: number | undefined;
  /** The highest commit index of this node when it met a peer (step H2). The leader waits until every voter has it. */
  targetIndex: LogIndex;
  relapses: number;
  completeSinceMs: number | undefined;
  toldMs: number;
}

interface HealReady {
  readonly dials: readonly NodeId[];
  readonly messages: readonly OutgoingHeal[];
  /**
   * Summaries of returned peers. Their gossip is to be exchanged now (H4), and their leases are to be compared (H5).
   */
  readonly summaries: readonly { readonly peer: NodeId; readonly summary: Summary }[];
  /** Peers that committed different entries. Nothing is exchanged with them. */
  readonly diverged: readonly NodeId[];
  readonly report: HealReport | undefined;
  /** Set on the leader that finished the heal: every voter has the same log up to here. */
  readonly settledIndex: LogIndex | undefined;
}

/**
 * One node's part in the heal protocol (steps H0 to H7 in docs/internals/network.md). Every node dials, checks and
 * compares for itself. The Raft leader declares the heal finished and writes the report. Normal work continues
 * meanwhile. The heal decides nothing: the log, fences and certificates determine what stays.
 *
 * It can restart at any point. A peer that is lost again begins from scratch, independently of the others, and the heal
 * ends when the last one is whole. Every message may be lost, repeated or late.
 */
export class Heal {
  readonly #self: NodeId;
  readonly #boot: number;
  readonly #plan: DialPlan;
  readonly #peers = new Map<NodeId, Peer>();
  /** On the leader: the nodes that have finished, each with its message. */
  readonly #mended = new Map<NodeId, Mended>();
  #nonce: number;
  #count = 0;
  #course: Course | undefined;
  #last: { readonly report: HealReport; readonly atMs: number } | undefined;
  #ready: { -readonly [Name in keyof HealReady]: HealReady[Name] extends readonly (infer Item)[] ? Item[] : HealReady[Name] } = empty();

  constructor(init: { readonly self: NodeId; readonly boot: number; readonly random: Random }) {
    this.#self = init.self;
    this.#boot = init.boot;
    this.#plan = new DialPlan(init.self, init.random);
    this.#nonce = init.random.below(2 ** 32);
  }

  /** True from the first lost link until the leader declares the heal finished. */
  get isActive(): boolean {
    return this.#course !== undefined;
  }

  /** True if a tick would do nothing. */
  get isIdle(): boolean {
    if (this.#course !== undefined || this.#mended.size > 0 || !this.#plan.isEmpty) return false;
    for (const { way } of this.#peers.values()) if (way !== 'whole') return false;
    return true;
  }

  get lost(): readonly NodeId[] {
    return this.#plan.lost;
  }

  isLost(peer: NodeId): boolean {
    return this.#plan.has(peer);
  }

  way(peer: NodeId): Way {
    return this.#peers.get(peer)?.way ?? 'lost';
  }

  setPeers(peers: readonly NodeId[]): void {
    for (const peer of this.#peers.keys()) {
      if (peers.includes(peer)) continue;
      this.#peers.delete(peer);
      this.#mended.delete(peer);
      this.#plan.forget(peer);
    }
    for (const peer of peers)
      if (!this.#peers.has(peer))
        this.#peers.set(peer, {
          way: 'whole',
          check: new EdgeCheck(),
          summary: undefined,
          saidMs: -Infinity,
          answeredMs: -Infinity,
          toldMs: -Infinity,
          commitIndex: 0,
          hasMet: false,
        });
  }

  onLost(peer: NodeId, facts: Beginning, nowMs: number): void {
    const state = this.#peers.get(peer);
    if (state === undefined || state.way === 'lost') return;
    if (this.#course !== undefined && this.#course.backMs !== undefined) this.#course.relapses++;
    this.#begin(facts, nowMs);
    state.way = 'lost';
    // If it returns with another log, its gossip is never merged, and must not be waited for.
    state.hasMet = false;
    state.summary = undefined;
    state.check.onLost(nowMs);
    this.#mended.delete(peer);
    this.#plan.onLost(peer, nowMs);
  }

  /** Frames from the peer arrive again. `hears` are the nodes that it hears, by its advert. */
  onBack(peer: NodeId, hears: readonly NodeId[], nowMs: number): void {
    const state = this.#peers.get(peer);
    if (state?.way !== 'lost' || this.#course === undefined) return;
    this.#course.backMs ??= nowMs;
    state.way = 'checking';
    this.#plan.onBack(peer, hears, nowMs);
    this.#check(peer, state, nowMs);
  }

  step(from: NodeId, message: HealMessage, facts: HealFacts, nowMs: number): void {
    const peer = this.#peers.get(from);
    if (peer === undefined) return;
    switch (message.type) {
      case 'Echo':
        this.#send(from, { type: 'EchoReply', nonce: message.nonce, boot: this.#boot });
        return;
      case 'EchoReply':
        if (peer.way !== 'checking') return;
        if (peer.check.onReply(message.nonce, message.boot, nowMs)) this.#compare(from, peer, facts, nowMs);
        else this.#check(from, peer, nowMs);
        return;
      case 'Summary':
        if (!message.isAnswer) this.#answer(from, peer, facts, nowMs);
        this.#onSummary(from, peer, message.summary, message.isAnswer, facts);
        return;
      case 'Mended':
        this.#onMended(from, peer, message, facts, nowMs);
        return;
      case 'Settled':
        this.#onSettled(from, message.heal, message.report, facts, nowMs);
    }
  }

  /** Must be called several times per 100 ms. */
  tick(facts: HealFacts, nowMs: number): void {
    this.#ready.dials.push(...this.#plan.due(nowMs));
    if (facts.leader !== this.#self) this.#mended.clear();
    for (const [node, peer] of this.#peers) {
      if (peer.way === 'checking') this.#check(node, peer, nowMs);
      else if (peer.way === 'comparing' && nowMs - peer.saidMs >= resendMs) this.#compare(node, peer, facts, nowMs);
    }
    const course = this.#course;
    if (course === undefined) return;
    course.completeSinceMs = facts.advertsComplete ? (course.completeSinceMs ?? nowMs) : undefined;
    if (!this.#isMended(course, facts, nowMs)) return;
    if (facts.leader === this.#self) {
      if (this.#isSettled(course, facts, nowMs)) this.#settle(course, facts, nowMs);
    } else if (facts.leader !== undefined && nowMs - course.toldMs >= resendMs) {
      course.toldMs = nowMs;
      const [side] = facts.sides;
      const mended: Mended = { type: 'Mended', heal: course.number, forMs: nowMs - course.startMs, part: facts.part() };
      this.#send(facts.leader, side === undefined ? mended : { ...mended, side });
    }
  }

  takeReady(): HealReady | undefined {
    const { dials, messages, summaries, diverged, report } = this.#ready;
    if (dials.length + messages.length + summaries.length + diverged.length === 0 && report === undefined) return undefined;
    const ready = this.#ready;
    this.#ready = empty();
    return ready;
  }

  #begin(facts: Beginning, nowMs: number): void {
    this.#course ??= {
      number: ++this.#count,
      startMs: nowMs,
      startUnixMs: facts.unixMs,
      leaderBefore: facts.leader,
      termBefore: facts.term,
      backMs: undefined,
      targetIndex: 0,
      relapses: 0,
      completeSinceMs: undefined,
      toldMs: -Infinity,
    };
    this.#course.completeSinceMs = undefined;
  }

  // H1, H2.

  #check(node: NodeId, peer: Peer, nowMs: number): void {
    const nonce = peer.check.next(nowMs, () => (this.#nonce = (this.#nonce + 1) % Number.MAX_SAFE_INTEGER));
    if (nonce !== undefined) this.#send(node, { type: 'Echo', nonce });
  }

  #compare(node: NodeId, peer: Peer, facts: HealFacts, nowMs: number): void {
    peer.way = 'comparing';
    peer.saidMs = nowMs;
    this.#send(node, { type: 'Summary', summary: facts.summary(), isAnswer: false });
    if (peer.summary !== undefined) this.#meet(node, peer, peer.summary, facts);
  }

  /** Seldom: a summary costs this node much more than the question costs the peer. */
  #answer(to: NodeId, peer: Peer, facts: HealFacts, nowMs: number): void {
    if (nowMs - peer.answeredMs < resendMs / 2) return;
    peer.answeredMs = nowMs;
    this.#send(to, { type: 'Summary', summary: facts.summary(), isAnswer: true });
  }

  #onSummary(from: NodeId, peer: Peer, summary: Summary, isAnswer: boolean, facts: HealFacts): void {
    if (peer.way === 'comparing') this.#meet(from, peer, summary, facts);
    // The peer finished its check first: keep its summary until ours is done.
    else if (peer.way === 'checking') peer.summary = summary;
    // The peer lost this node while this node kept hearing it: the link worked one way.
    else if (peer.way === 'whole' && !isAnswer) peer.commitIndex = summary.commitIndex;
  }

  #meet(node: NodeId, peer: Peer, summary: Summary, facts: HealFacts): void {
    peer.summary = undefined;
    if (!isPrefix(summary, facts)) {
      peer.way = 'diverged';
      this.#ready.diverged.push(node);
      return;
    }
    peer.way = 'whole';
    peer.hasMet = true;
    peer.commitIndex = summary.commitIndex;
    if (this.#course !== undefined) this.#course.targetIndex = Math.max(this.#course.targetIndex, facts.commitIndex);
    this.#ready.summaries.push({ peer: node, summary });
  }

  // H7.

  /**
   * True if this node has finished: it has met all lost peers and has everything that was committed then. Those that
   * claim another log don't count, because a liar could keep all others healing.
   */
  #isMended(course: Course, facts: HealFacts, nowMs: number): boolean {
    const peers = [...this.#peers];
    // A liar may have named an index that is never reached, and lead now.
    const isPatient = nowMs - (course.completeSinceMs ?? nowMs) < patientForMs;
    const leader = facts.leader !== undefined && isPatient ? this.#peers.get(facts.leader) : undefined;
    return (
      peers.every(([, { way }]) => way === 'whole' || way === 'diverged') &&
      facts.commitIndex >= Math.max(course.targetIndex, leader?.commitIndex ?? 0) &&
      facts.pendingLeases === 0 &&
      // A member that was removed while it was lost, and then added again, counts as new, without a meeting.
      peers.every(([node, { hasMet }]) => !hasMet || facts.isGossipMerged(node))
    );
  }

  #isSettled(course: Course, facts: HealFacts, nowMs: number): boolean {
    if (course.completeSinceMs === undefined) return false;
    const forMs = nowMs - course.completeSinceMs;
    return (
      forMs >= completeForMs &&
      facts.voters.every((voter) => voter === this.#self || facts.matchIndex(voter) >= course.targetIndex) &&
      // A healing node reports when it has finished. One that restarted, or missed nothing, has nothing to report.
      (forMs >= patientForMs || this.#peers.keys().every((node) => !facts.isHealing(node) || this.#mended.has(node)))
    );
  }

  #settle(course: Course, facts: HealFacts, nowMs: number): void {
    const { part, notes } = mergeParts([facts.part(), ...[...this.#mended.values()].map((told) => told.part)]);
    const toldSides = [...this.#mended.values()].map(({ side = [] }) => side);
    const report: HealReport = {
      ...part,
      id: `${this.#boot}-${course.number}`,
      start: course.startUnixMs,
      detectedMs: facts.detectedMs,
      healedMs: nowMs - course.startMs,
      ...withToldSides(facts.class, facts.sides, toldSides),
      leaderBefore: course.leaderBefore,
      leaderAfter: facts.leader,
      termBefore: course.termBefore,
      termAfter: facts.term,
      reElected: facts.term !== course.termBefore,
      durationMs: nowMs - (course.backMs ?? course.startMs),
      notes: course.relapses === 0 ? notes : [...notes, `links were lost again ${course.relapses} times during the heal`],
    };
    for (const [node, { heal }] of this.#mended) this.#send(node, { type: 'Settled', heal, report });
    this.#mended.clear();
    this.#ready.settledIndex = course.targetIndex;
    this.#end(report, nowMs);
  }

  /** A follower has finished. If this leader isn't healing itself, or is done, it answers at once. */
  #onMended(from: NodeId, peer: Peer, message: Mended, facts: HealFacts, nowMs: number): void {
    const { heal, forMs } = message;
    if (facts.leader !== this.#self) return;
    this.#mended.set(from, message);
    if (this.#course !== undefined) return;
    const last = this.#last;
    // A heal that began after the last report belongs to another split.
    if (last !== undefined && nowMs - last.atMs <= Math.min(recentMs, forMs)) {
      this.#mended.delete(from);
      // Seldom, like summaries: a report may be long.
      if (nowMs - peer.toldMs < resendMs / 2) return;
      peer.toldMs = nowMs;
      this.#send(from, { type: 'Settled', heal, report: last.report });
      return;
    }
    // This leader didn't notice the split between other nodes. It still has to declare its end.
    this.#begin(facts, nowMs);
  }

  /**
   * Ignored if it belongs to an earlier heal, or if a peer was lost again since this node reported that it had
   * finished.
   */
  #onSettled(from: NodeId, heal: number, report: HealReport, facts: HealFacts, nowMs: number): void {
    const course = this.#course;
    if (from === facts.leader && course?.number === heal && this.#isMended(course, facts, nowMs)) this.#end(report, nowMs);
  }

  #end(report: HealReport, atMs: number): void {
    this.#course = undefined;
    this.#last = { report, atMs };
    this.#ready.report = report;
  }

  #send(to: NodeId, message: HealMessage): void {
    this.#ready.messages.push({ to, message });
  }
}

function empty() {
  return {
    dials: [] as NodeId[],
    messages: [] as OutgoingHeal[],
    summaries: [] as { readonly peer: NodeId; readonly summary: Summary }[],
    diverged: [] as NodeId[],
    report: undefined as HealReport | undefined,
    settledIndex: undefined as LogIndex | undefined,
  };
}

/**
 * Tells the leader that the sender has everything that was committed when the nodes met, and its part in the heal.
 * Repeated until the leader answers.
 */
interface Mended {
  readonly type: 'Mended';
  /** Counts the sender's heals. */
  readonly heal: number;
  /** The time since this heal began. */
  readonly forMs: number;
  readonly part: HealPart;
  /** The sender's own side of the split. */
  readonly side?: readonly NodeId[];
}

export type HealMessage =
  | { readonly type: 'Echo'; readonly nonce: number }
  | { readonly type: 'EchoReply'; readonly nonce: number; readonly boot: number }
  /** Step H2. The receiver answers with its own summary, unless this is an answer. */
  | { readonly type: 'Summary'; readonly summary: Summary; readonly isAnswer: boolean }
  | Mended
  /** From the leader: the receiver's heal of that number is finished. */
  | { readonly type: 'Settled'; readonly heal: number; readonly report: HealReport };

interface OutgoingHeal {
  readonly to: NodeId;
  readonly message: HealMessage;
}
