import type { LogIndex, NodeId } from '../../src/core/ids.ts';
import type { Layout } from '../../src/placement/layout.ts';
import type { Configuration } from '../../src/raft/messages.ts';
import { defaultTimeouts, type Plan } from '../plan/plan.ts';
import { seatsIn } from '../plan/regions.ts';
import { hold } from '../violation.ts';
import type { AppliedCommand, Invariant, NodeView } from './invariant.ts';

/**
 * A whole layout that promises to survive a region keeps a majority without any one region, and in a guarded cluster a
 * certificate's quorum (docs/deploy.md, "Regions"). It counts by itself, without the arithmetic of the nodes.
 */
class LayoutSurvives implements Invariant {
  readonly name = 'layout-survives-a-region';
  readonly #regionOf: (node: NodeId) => string;
  readonly #isGuarded: boolean;
  #layout: Layout;
  #voters: readonly NodeId[];

  constructor(
    founding: { readonly layout: Layout; readonly voters: readonly NodeId[] },
    regionOf: (node: NodeId) => string,
    isGuarded: boolean,
  ) {
    this.#layout = founding.layout;
    this.#voters = founding.voters;
    this.#regionOf = regionOf;
    this.#isGuarded = isGuarded;
  }

  onElected(): void {
    this.#check();
  }

  onCommand(_node: NodeView, { command: { command }, result, isFirst }: AppliedCommand): void {
    if (!isFirst || !result.ok || command.op !== 'PutLayout') return;
    this.#layout = command.layout;
    this.#check();
  }

  onConfiguration(_node: NodeView, _index: LogIndex, { voters }: Configuration, isFirst: boolean): void {
    if (!isFirst) return;
    this.#voters = voters;
    this.#check();
  }

  #check(): void {
    const regions = this.#voters.map(this.#regionOf);
    const wanted = Object.entries(this.#layout.voters).flatMap(([region, count]) => Array.from({ length: count }, () => region));
    if (this.#layout.survive !== 'region' || regions.toSorted().join() !== wanted.toSorted().join()) return;
    const n = regions.length;
    const liars = this.#isGuarded ? Math.floor((n - 1) / 3) : 0;
    for (const lost of new Set(regions)) {
      const left = regions.filter((region) => region !== lost).length;
      // Any two quorums must share an honest voter.
      hold(
        2 * left > n + liars,
        this.name,
        () => `without region ${lost}, ${left} of ${n} voters are no quorum that tolerates ${liars} liars`,
      );
    }
  }
}

/** Longer than the half of an election timeout that a leader allows, also by a slow clock. */
const lagTimeouts = 1.5;

/**
 * A leader hands over by preference only to a voter that has caught up (docs/deploy.md, "Regions"). Otherwise the
 * return of a region would stop all writes again and again.
 */
class PreferredIsCaughtUp implements Invariant {
  readonly name = 'preferred-has-caught-up';
  readonly #nowMs: () => number;
  readonly #lagMs: number;
  readonly #commits: { readonly node: NodeId; readonly index: LogIndex; readonly atMs: number }[] = [];
  /** The most that each node ever had on its disk: a leader can't know that it has just lost some. */
  readonly #saved = new Map<NodeId, LogIndex>();

  constructor(nowMs: () => number, electionTimeoutMs: number) {
    this.#nowMs = nowMs;
    this.#lagMs = lagTimeouts * electionTimeoutMs;
  }

  onCommitted({ id, replica }: NodeView, index: LogIndex): void {
    if (replica.raft.role === 'leader') this.#commits.push({ node: id, index, atMs: this.#nowMs() });
  }

  afterTurn({ id, disk }: NodeView): void {
    if (disk.lastIndex > (this.#saved.get(id) ?? 0)) this.#saved.set(id, disk.lastIndex);
  }

  onPreferred(leader: NodeId, to: NodeId): void {
    const due = this.#commits.findLast(({ node, atMs }) => node === leader && atMs < this.#nowMs() - this.#lagMs)?.index ?? 0;
    const saved = this.#saved.get(to) ?? 0;
    hold(
      saved >= due,
      this.name,
      () => `${leader} hands over to ${to}, which has saved ${saved}; ${due} was committed ${this.#lagMs} ms ago`,
    );
  }
}

/** The invariants of a world with regions; none for any other. */
export function regionInvariants(plan: Plan, ids: readonly NodeId[], nowUs: () => number): readonly Invariant[] {
  const { regions, founders, clients, timeouts = defaultTimeouts } = plan;
  if (regions === undefined) return [];
  const seats = seatsIn(regions);
  const regionOf = (node: NodeId): string => seats[ids.indexOf(node)]?.region ?? '';
  return [
    new LayoutSurvives({ layout: regions.layout, voters: ids.slice(0, founders) }, regionOf, clients.deciders > 0),
    new PreferredIsCaughtUp(() => nowUs() / 1000, timeouts.electionTimeoutMs),
  ];
}
