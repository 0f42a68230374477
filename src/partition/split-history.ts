import type { LogIndex, NodeId, TaskId, Term } from '../core/ids.ts';
import { isSameList, type Advert } from './advert.ts';
import type { SplitClass } from './classify.ts';
import type { HealReport } from './heal/heal-report.ts';
import type { LeaderAndTerm, Past } from './leaderships.ts';
import type { PartitionState } from './partition-state.ts';

/** Limits of remembered splits, and of events in each. The first events are kept, the rest are only counted. */
const maxSplits = 100;
const maxHappenings = 2000;

/** How long the links of a node may take to go or to return. If it takes longer, that is a split of its own kind. */
const returnMs = 10_000;

/** Limit of the different views that one record chooses from. */
const maxViews = 32;

/** Adverts that may be lost with a connection, although their node was paused and sent no others. */
const maxAdvertsInFlight = 2;

/** An event during a split, as one node saw it. Times are Unix milliseconds by that node's clock. */
type Happening =
  | { readonly kind: 'state'; readonly state: PartitionState; readonly class: SplitClass; readonly degraded: boolean }
  /** `node` lost or regained the frames from `peer`. */
  | { readonly kind: 'edge'; readonly node: NodeId; readonly peer: NodeId; readonly heard: boolean }
  /** This node declared `peer` lost after this silence. `closed`: the connection ended, as when a process is killed. */
  | { readonly kind: 'lost'; readonly peer: NodeId; readonly silenceMs: number; readonly closed: boolean }
  | { readonly kind: 'leader'; readonly node: NodeId; readonly leader: NodeId | undefined; readonly term: Term }
  | { readonly kind: 'commit'; readonly node: NodeId; readonly index: LogIndex }
  | { readonly kind: 'requeue'; readonly task: TaskId; readonly reason: string }
  | { readonly kind: 'merge'; readonly peer: NodeId; readonly what: string };

export interface Split {
  /** Consists of this node's boot and a counter. */
  readonly id: string;
  readonly startMs: number;
  /** Milliseconds from the first lost link to a stable class. */
  detectedMs: number | undefined;
  class: SplitClass;
  sides: readonly (readonly NodeId[])[];
  endMs: number | undefined;
  /** This node's leader when it last heard the peers that it has lost. */
  before: LeaderAndTerm | undefined;
  /** The time in which this node could take no writes. */
  writesPausedMs: number;
  report: HealReport | undefined;
  readonly happenings: (Happening & { readonly atMs: number })[];
  omitted: number;
}

/** A stable view during a split, and its total time. */
interface SplitView {
  readonly kind: SplitClass;
  readonly sides: Split['sides'];
  lastedMs: number;
  /** A node that this view took for silent has turned out to hear this side. */
  isOneWay: boolean;
}

/** The splits that a node has seen, the newest last. A loss of links counts only once its class is stable. */
export class SplitHistory {
  readonly #boot: number;
  readonly #splits: Split[] = [];
  #count = 0;
  #droppedUntilMs = 0;
  /** The node's total of `Past.pausedMs` before the open split. */
  #pausedBeforeMs = Infinity;
  #open: Split | undefined;
  #unreported: Split | undefined;
  /** The views of the open split, by their classes and sides. */
  readonly #views = new Map<string, SplitView>();
  #lastView: { readonly view: SplitView; readonly atMs: number } | undefined;

  constructor(boot: number) {
    this.#boot = boot;
  }

  /** Each of them has a class. */
  get splits(): readonly Split[] {
    return this.#splits;
  }

  /** The end of the newest split that is no longer kept; 0 if all are. */
  get droppedUntilMs(): number {
    return this.#droppedUntilMs;
  }

  /** The split that is not over yet. It may have no class so far. */
  get open(): Split | undefined {
    return this.#open;
  }

  /** The last split, until its report. A leader that has only watched it may close it before the others finish. */
  get unreported(): Split | undefined {
    return this.#unreported;
  }

  /** A link was lost while the cluster was healthy. */
  begin(startMs: number): void {
    this.#open = {
      id: `${this.#boot}-${this.#count + 1}`,
      startMs,
      detectedMs: undefined,
      class: 'none',
      sides: [],
      endMs: undefined,
      before: undefined,
      writesPausedMs: 0,
      report: undefined,
      happenings: [],
      omitted: 0,
    };
    this.#unreported = this.#open;
    this.#views.clear();
    this.#lastView = undefined;
    this.#pausedBeforeMs = Infinity;
  }

  /** The open split began at this moment of `node`, or earlier. */
  beganBy({ leadership, pausedMs }: Past, node: NodeId): void {
    const split = this.#open;
    if (split === undefined) return;
    this.#pausedBeforeMs = Math.min(this.#pausedBeforeMs, pausedMs);
    if (leadership === undefined || leadership.term >= (split.before?.term ?? Infinity)) return;
    split.before = leadership;
    split.happenings.unshift({ kind: 'leader', node, ...leadership, atMs: split.startMs });
  }

  /** The open split has lasted until this moment. */
  lastedUntil({ pausedMs }: Past): void {
    if (this.#open !== undefined) this.#open.writesPausedMs = Math.max(0, Math.round(pausedMs - this.#pausedBeforeMs));
  }

  /**
   * The node has this stable view now. A second split before the first has healed belongs to the same record, which
   * keeps the main one of its views.
   */
  classified(kind: SplitClass, sides: Split['sides'], nowMs: number): void {
    const split = this.#open;
    if (split === undefined) return;
    if (split.detectedMs === undefined) {
      split.detectedMs = nowMs - split.startMs;
      this.#count++;
      if (this.#splits.push(split) > maxSplits) this.#droppedUntilMs = this.#splits.shift()?.endMs ?? nowMs;
    }
    const key = `${kind} ${sides.join(' ')}`;
    const view = this.#views.get(key) ?? { kind, sides, lastedMs: 0, isOneWay: false };
    if (view === this.#lastView?.view) view.lastedMs += Math.max(0, nowMs - this.#lastView.atMs);
    this.#lastView = { view, atMs: nowMs };
    this.#views.set(key, view);
    const main = mainOf([...this.#views.values()]);
    const spare = this.#views.size > maxViews ? this.#views.entries().find(([, each]) => each !== main) : undefined;
    if (spare !== undefined) this.#views.delete(spare[0]);
    split.class = main.isOneWay ? 'simplex' : main.kind;
    split.sides = main.sides;
  }

  /** The node has no stable view of a split now, so the time counts for none. */
  unclassified(): void {
    this.#lastView = undefined;
  }

  /**
   * A lost node is heard again, with this advert. If it has sent adverts meanwhile, and has nothing to heal, then it
   * has heard this node all the time. So the split was one-way, which this side could not see while it lasted.
   */
  onReturn(advert: Advert, before: Advert): void {
    const split = this.#open;
    const hasListened = advert.boot === before.boot && advert.seq - before.seq > maxAdvertsInFlight && !advert.healing;
    if (!hasListened || (split?.class !== 'node-loss' && split?.class !== 'complete')) return;
    mainOf([...this.#views.values()]).isOneWay = true;
    split.class = 'simplex';
  }

  note(happening: Happening, atMs: number): void {
    const split = this.open;
    if (split === undefined) return;
    if (split.happenings.length < maxHappenings) split.happenings.push({ ...happening, atMs });
    else split.omitted++;
  }

  /** Notes the links that an advert has lost or regained since its node heard `before`. */
  noteEdges({ node, heard }: Advert, before: readonly NodeId[], atMs: number): void {
    // Most adverts repeat the last one.
    if (this.open === undefined || isSameList(heard, before)) return;
    for (const peer of before) if (!heard.includes(peer)) this.note({ kind: 'edge', node, peer, heard: false }, atMs);
    for (const peer of heard) if (!before.includes(peer)) this.note({ kind: 'edge', node, peer, heard: true }, atMs);
  }

  /** Drops the record if the suspicion didn't turn into a split. */
  dismiss(): void {
    if (this.#open?.detectedMs === undefined) this.#open = undefined;
  }

  /** The split is over, as far as this node can see. */
  end(endMs: number): void {
    if (this.#open !== undefined) this.#open.endMs = endMs;
    this.#open = undefined;
  }

  /**
   * Ends the split with the leader's report. The record takes the report's class and sides, so that all nodes keep the
   * same. If the leader has seen no split, the report takes those of the record. If this node has seen the split begin
   * in an earlier term, as when the leader has restarted since, the report takes that term and its leader.
   *
   * @returns the report as it is kept; undefined if neither this node nor the leader has seen a split.
   */
  reported(told: HealReport, nowMs: number): HealReport | undefined {
    const split = this.#unreported;
    this.#unreported = undefined;
    this.end(nowMs);
    const isKept = split?.detectedMs !== undefined && nowMs - (split.endMs ?? nowMs) <= returnMs;
    if (!isKept) return told.class === 'none' ? undefined : told;
    const report = told.class === 'none' ? { ...told, class: split.class, sides: split.sides, detectedMs: split.detectedMs ?? 0 } : told;
    split.report = withLeaderBefore(report, split.before);
    split.class = split.report.class;
    split.sides = split.report.sides;
    return split.report;
  }
}

function withLeaderBefore(report: HealReport, before: LeaderAndTerm | undefined): HealReport {
  if (before === undefined || (report.leaderBefore !== undefined && report.termBefore <= before.term)) return report;
  return { ...report, leaderBefore: before.leader, termBefore: before.term, reElected: report.termAfter !== before.term };
}

const rank: Readonly<Record<SplitClass, number>> = { none: 0, 'node-loss': 1, partial: 2, simplex: 3, complete: 4, flapping: 5 };

/**
 * The view that stands for a split: of the worst class, the one that has lasted longest. Nodes miss a lost peer one
 * after the other, and its links come back one by one. That looks like a partial or one-way split with fewer sides,
 * which counts only once it has lasted for `returnMs`.
 */
function mainOf(views: readonly SplitView[]): SplitView {
  const mostSides = Math.max(...views.map(({ sides }) => sides.length));
  const weightOf = ({ kind, sides, lastedMs }: SplitView): number =>
    (kind === 'partial' || kind === 'simplex') && sides.length < mostSides && lastedMs < returnMs ? 0 : rank[kind];
  const timeOf = ({ lastedMs }: SplitView): number => Math.min(lastedMs, returnMs);
  return views.reduce((main, view) =>
    (weightOf(view) - weightOf(main) || timeOf(view) - timeOf(main) || view.sides.length - main.sides.length) >= 0 ? view : main,
  );
}
