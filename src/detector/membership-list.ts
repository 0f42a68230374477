import { assert } from '../core/assert.ts';
import type { NodeId } from '../core/ids.ts';
import type { LinkChange, Loss } from './detector.ts';
import type { LinkEvidence, LinkState } from './link-watch.ts';
import type { LocalHealth } from './local-health.ts';
import { maxIncarnation, maxUpdates, type MemberUpdate } from './messages.ts';

/** Confirmations that make a suspicion as short as possible. */
const wantedConfirmations = 3;
/** A confirmed suspicion lasts 4 log10(n) periods, one by a single node six times as long (memberlist's defaults). */
const suspicionFactor = 4;
const longestSuspicion = 6;
/** Each update is sent 4 log10(n) times. */
const retransmitFactor = 4;
/**
 * Successive probes that only other nodes could deliver before the link counts as down, though the node is alive. A
 * single one may be a lost frame.
 */
const maxDetours = 3;

interface Member {
  status: MemberUpdate['status'];
  incarnation: number;
  suspicion: Suspicion | undefined;
  evidence: LinkEvidence | undefined;
  detours: number;
  /** When a frame from it last arrived, and when it was last asked to refute. */
  heardMs: number;
  askedMs: number;
}

interface MembershipListOptions {
  readonly self: NodeId;
  readonly periodMs: number;
  /** Higher than at any earlier start, so that old reports about this node don't apply. */
  readonly incarnation: number;
  readonly health: LocalHealth;
}

/**
 * A SWIM node's view of the others, and the updates that it passes on (SWIM §4). An update with a lower incarnation is
 * stale and ignored, so a replayed "alive" revives no node. Only the node itself raises its incarnation, when it hears
 * that it is suspected. All times count only while this node listened.
 */
export class MembershipList {
  readonly #self: NodeId;
  readonly #periodMs: number;
  readonly #health: LocalHealth;
  readonly #members = new Map<NodeId, Member>();
  readonly #updates = new Updates();
  #incarnation: number;
  #changes: LinkChange[] = [];

  constructor({ self, periodMs, incarnation, health }: MembershipListOptions) {
    this.#self = self;
    this.#periodMs = periodMs;
    this.#health = health;
    this.#incarnation = incarnation;
    this.#tellOwn();
  }

  get incarnation(): number {
    return this.#incarnation;
  }

  get nodes(): NodeId[] {
    return [...this.#members.keys()];
  }

  /** Nodes that can make an indirect probe. */
  get alive(): NodeId[] {
    return [...this.#members].filter(([, member]) => stateOf(member) === 'up').map(([node]) => node);
  }

  get losses(): ReadonlyMap<NodeId, Loss> {
    const lost = [...this.#members].filter(([, member]) => stateOf(member) !== 'up');
    return new Map(
      lost.map(([node, member]) => [
        node,
        { state: stateOf(member), evidence: member.evidence, isReachedByOthers: this.isReachedByOthers(node) },
      ]),
    );
  }

  setPeers(peers: readonly NodeId[]): void {
    for (const node of this.#members.keys()) {
      if (peers.includes(node)) continue;
      this.#members.delete(node);
      this.#updates.forget(node);
    }
    const times = { detours: 0, heardMs: -Infinity, askedMs: -Infinity };
    for (const peer of peers) {
      if (!this.#members.has(peer))
        this.#members.set(peer, { status: 'alive', incarnation: 0, suspicion: undefined, evidence: undefined, ...times });
    }
  }

  /** A node that was down stays down until it refutes. */
  adopt(losses: ReadonlyMap<NodeId, Loss>): void {
    for (const [node, { state, evidence, isReachedByOthers }] of losses) {
      const member = this.#members.get(node);
      if (member === undefined || state !== 'down') continue;
      member.evidence = evidence;
      if (isReachedByOthers) member.detours = maxDetours;
      else member.status = 'dead';
    }
  }

  has(node: NodeId): boolean {
    return this.#members.has(node);
  }

  state(node: NodeId): LinkState | undefined {
    const member = this.#members.get(node);
    return member && stateOf(member);
  }

  evidence(node: NodeId): LinkEvidence | undefined {
    return this.#members.get(node)?.evidence;
  }

  heardMs(node: NodeId): number {
    return this.#members.get(node)?.heardMs ?? -Infinity;
  }

  isReachedByOthers(node: NodeId): boolean {
    const member = this.#members.get(node);
    return member !== undefined && member.status !== 'dead' && member.detours >= maxDetours;
  }

  /**
   * Handles a frame from the node. True if it doesn't count as alive and should be asked, so that it learns of it and
   * refutes.
   */
  heard(node: NodeId, nowMs: number): boolean {
    const member = this.#members.get(node);
    if (member === undefined) return false;
    member.heardMs = nowMs;
    if (member.detours > 0) this.#change(node, member, { detours: 0, evidence: member.status === 'alive' ? undefined : member.evidence });
    // Not at every frame: a node whose answers are lost must not cause a storm.
    if (member.status === 'alive' || nowMs - member.askedMs < this.#periodMs / 4) return false;
    member.askedMs = nowMs;
    return true;
  }

  /** Other nodes had to deliver a probe. True if the direct link should be probed again. */
  detour(node: NodeId, nowMs: number): boolean {
    const member = this.#members.get(node);
    if (member === undefined || member.detours >= maxDetours) return false;
    const detours = member.detours + 1;
    this.#change(node, member, detours < maxDetours ? { detours } : { detours, evidence: this.#unanswered(node, nowMs) });
    return detours < maxDetours;
  }

  /** The node answered no probe. */
  suspect(node: NodeId, nowMs: number): void {
    const member = this.#members.get(node);
    if (member === undefined || member.status === 'dead') return;
    this.hear({ node, status: 'suspect', incarnation: member.incarnation, by: this.#self }, nowMs);
  }

  /** Declares nodes dead that didn't refute in time. */
  tick(nowMs: number): void {
    for (const [node, member] of this.#members) {
      const { suspicion, incarnation } = member;
      if (suspicion?.isOver(nowMs, this.#health.patience) !== true) continue;
      const [accuser = this.#self] = suspicion.accusers;
      const told = { value: suspicion.accusers.length, bound: wantedConfirmations + 1, silenceMs: nowMs - suspicion.sinceMs };
      const evidence = this.#evidence(node, accuser, 'told', told, nowMs);
      this.#change(node, member, { status: 'dead', suspicion: undefined, evidence });
      this.#updates.add({ node, status: 'dead', incarnation, by: this.#self });
    }
  }

  hear(update: MemberUpdate, nowMs: number): void {
    const { node, status, incarnation, by } = update;
    if (node === this.#self) return this.#refute(update);
    const member = this.#members.get(node);
    if (member === undefined) return undefined;
    if (status === 'suspect' && member.suspicion?.incarnation === incarnation) {
      if (member.suspicion.confirm(by)) this.#updates.add(update);
      return undefined;
    }
    if (!overrides(update, member)) return undefined;
    this.#updates.add(update);
    const told = { value: 1, bound: 1, silenceMs: 0 };
    const evidence = by === this.#self ? this.#unanswered(node, nowMs) : this.#evidence(node, by, 'told', told, nowMs);
    const isCut = member.detours >= maxDetours;
    this.#change(node, member, {
      status,
      incarnation,
      suspicion: status === 'suspect' ? this.#suspicion(update, nowMs) : undefined,
      evidence: status !== 'alive' ? evidence : isCut ? member.evidence : undefined,
    });
    return undefined;
  }

  /** The node has signed this incarnation. That is news for others only if it ends a suspicion. */
  refuted(node: NodeId, incarnation: number, nowMs: number): void {
    const member = this.#members.get(node);
    if (member === undefined || incarnation <= member.incarnation) return;
    if (member.status === 'alive') member.incarnation = incarnation;
    else this.hear({ node, status: 'alive', incarnation, by: node }, nowMs);
  }

  /** The updates for one message to the node. */
  news(to: NodeId): readonly MemberUpdate[] {
    const updates = [...this.#updates.take(to, Math.ceil(retransmitFactor * this.#logSize()))];
    const known = this.#members.get(to);
    // A node that doesn't count as alive must be told, so that it can refute, however long ago the others were.
    if (known !== undefined && known.status !== 'alive' && updates.every(({ node }) => node !== to)) {
      const { status, incarnation } = known;
      updates[Math.min(updates.length, maxUpdates - 1)] = { node: to, status, incarnation, by: this.#self };
    }
    return updates;
  }

  takeChanges(): readonly LinkChange[] {
    const changes = this.#changes;
    if (changes.length > 0) this.#changes = [];
    return changes;
  }

  #refute({ status, incarnation }: MemberUpdate): void {
    if (status === 'alive') return;
    // Refutes reports about an older incarnation too, because the reporter may not know this one.
    this.#incarnation = Math.min(maxIncarnation, Math.max(this.#incarnation, incarnation + 1));
    this.#tellOwn();
    // The cause of the suspicion may be this node's slowness.
    this.#health.onMissedAck();
  }

  #tellOwn(): void {
    this.#updates.add({ node: this.#self, status: 'alive', incarnation: this.#incarnation, by: this.#self });
  }

  #change(node: NodeId, member: Member, change: Partial<Member>): void {
    const from = stateOf(member);
    Object.assign(member, change);
    const to = stateOf(member);
    if (from !== to) this.#changes.push({ peer: node, from, to, evidence: member.evidence });
  }

  #suspicion({ incarnation, by }: MemberUpdate, sinceMs: number): Suspicion {
    const minMs = suspicionFactor * this.#logSize() * this.#periodMs;
    const wanted = Math.max(1, Math.min(wantedConfirmations, this.#members.size - 1));
    return new Suspicion({ incarnation, sinceMs, by, wanted, minMs, maxMs: minMs * longestSuspicion });
  }

  #unanswered(node: NodeId, atMs: number): LinkEvidence {
    const waitedMs = this.#periodMs * this.#health.patience;
    return this.#evidence(node, this.#self, 'probe', { value: waitedMs, bound: waitedMs, silenceMs: waitedMs }, atMs);
  }

  #evidence(
    accused: NodeId,
    accuser: NodeId,
    measure: LinkEvidence['measure'],
    measured: Pick<LinkEvidence, 'value' | 'bound' | 'silenceMs'>,
    atMs: number,
  ): LinkEvidence {
    return { accused, accuser, measure, ...measured, score: this.#health.score, atMs };
  }

  #logSize(): number {
    return Math.max(1, Math.log10(this.#members.size + 1));
  }
}

const severity = { alive: 0, suspect: 1, dead: 2 } as const;

/** SWIM §4.2: the higher incarnation wins; for the same incarnation, the worse status. */
const overrides = (update: MemberUpdate, { status, incarnation }: Member): boolean =>
  update.incarnation > incarnation || (update.incarnation === incarnation && severity[update.status] > severity[status]);

function stateOf({ status, detours }: Member): LinkState {
  if (status === 'dead' || detours >= maxDetours) return 'down';
  return status === 'suspect' ? 'suspect' : 'up';
}

/**
 * The time that a suspected node has to refute (Lifeguard §4.B). A single accuser may be wrong, so it begins at
 * `maxMs`. With each independent confirmation it shrinks logarithmically, down to `minMs` at `wanted` confirmations.
 */
export class Suspicion {
  readonly incarnation: number;
  readonly sinceMs: number;
  readonly #accusers: Set<NodeId>;
  readonly #wanted: number;
  readonly #minMs: number;
  readonly #maxMs: number;

  constructor(init: { incarnation: number; sinceMs: number; by: NodeId; wanted: number; minMs: number; maxMs: number }) {
    assert(init.wanted >= 1 && init.minMs <= init.maxMs, 'a suspicion shortens');
    this.incarnation = init.incarnation;
    this.sinceMs = init.sinceMs;
    this.#accusers = new Set([init.by]);
    this.#wanted = init.wanted;
    this.#minMs = init.minMs;
    this.#maxMs = init.maxMs;
  }

  /** All accusers; the first one is not a confirmation. */
  get accusers(): readonly NodeId[] {
    return [...this.#accusers];
  }

  /** True if this accuser is new, so that the report should be passed on. */
  confirm(by: NodeId): boolean {
    if (this.#accusers.has(by) || this.#accusers.size > this.#wanted) return false;
    this.#accusers.add(by);
    return true;
  }

  get timeoutMs(): number {
    const confirmations = this.#accusers.size - 1;
    const share = Math.log(confirmations + 1) / Math.log(this.#wanted + 1);
    return Math.max(this.#minMs, this.#maxMs - (this.#maxMs - this.#minMs) * share);
  }

  /** `patience` stretches time if this node itself is slow. */
  isOver(nowMs: number, patience = 1): boolean {
    return nowMs - this.sinceMs >= this.timeoutMs * patience;
  }
}

/**
 * The updates that messages carry, each sent a limited number of times (SWIM §4.1). Those sent least go first. A new
 * update about a node replaces the old one, so there is at most one per node.
 */
class Updates {
  readonly #waiting = new Map<NodeId, { readonly update: MemberUpdate; told: number }>();

  add(update: MemberUpdate): void {
    this.#waiting.set(update.node, { update, told: 0 });
  }

  /** The updates for one message to `to`. One about that node itself always goes first, so that it can refute. */
  take(to: NodeId, timesEach: number): readonly MemberUpdate[] {
    const chosen = [...this.#waiting.values()]
      .toSorted((a, b) => Number(b.update.node === to) - Number(a.update.node === to) || a.told - b.told)
      .slice(0, maxUpdates);
    for (const item of chosen) if (++item.told >= timesEach) this.#waiting.delete(item.update.node);
    return chosen.map(({ update }) => update);
  }

  forget(node: NodeId): void {
    this.#waiting.delete(node);
  }
}
