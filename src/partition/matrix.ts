import { flapHoldMs, flapLosses, flapWindowMs, withLoss } from '../core/flapping.ts';
import type { NodeId } from '../core/ids.ts';
import { ReachGraph } from './reach-graph.ts';
import { directPace, isSameList, type Row, type RowPace } from './row.ts';

interface Kept {
  row: Row;
  heard: ReadonlySet<NodeId>;
  receivedMs: number;
  /** When each peer last appeared in this node's rows or vanished from them. */
  readonly changedMs: Map<NodeId, number>;
  regainedMs: number;
}

/** A link that works in one direction. */
export interface OneWay {
  /** The node whose frames arrive. */
  readonly heard: NodeId;
  /** The node that receives them, but is not heard itself. */
  readonly hearing: NodeId;
}

/** The links between some members, by their fresh rows. */
interface Links {
  readonly fresh: readonly NodeId[];
  readonly graph: ReachGraph;
  readonly uneven: readonly OneWay[];
}

/**
 * The newest known row of every member. Rows arrive directly and through other nodes; an older one never replaces a
 * newer one.
 */
export class Matrix {
  /** The rate at which rows are expected. */
  pace: RowPace = directPace;
  readonly #rows = new Map<NodeId, Kept>();
  /** Times of the latest losses of each edge, by its two nodes. */
  readonly #losses = new Map<string, readonly number[]>();
  /** The result of the last look. Most looks find the same, and comparing all pairs takes long in a large cluster. */
  #links: Links | undefined;

  isNews({ node, boot, seq }: Row, nowMs: number): boolean {
    const kept = this.#rows.get(node)?.row;
    if (kept === undefined) return true;
    if (boot === kept.boot) return seq > kept.seq;
    // A node restored from an older copy of its files repeats old numbers. It is believed once its rows from before are
    // stale.
    return boot > kept.boot || !this.isFresh(node, nowMs);
  }

  /** False if the row is not newer. */
  put(row: Row, nowMs: number): boolean {
    if (!this.isNews(row, nowMs)) return false;
    const kept = this.#rows.get(row.node);
    if (kept === undefined) {
      this.#rows.set(row.node, { row, heard: new Set(row.heard), receivedMs: nowMs, changedMs: new Map(), regainedMs: -Infinity });
      return true;
    }
    const isRestart = kept.row.boot !== row.boot;
    // Losses caused by a restart don't count as flapping.
    if (isRestart) this.#forgetLosses((edge) => edge.includes(row.node));
    // Most rows repeat the last one.
    const isRepeat = isSameList(row.heard, kept.row.heard);
    kept.row = row;
    kept.receivedMs = nowMs;
    if (isRepeat) return true;
    const heard = new Set(row.heard);
    for (const peer of new Set([...kept.heard, ...heard])) {
      if (kept.heard.has(peer) === heard.has(peer)) continue;
      if (!heard.has(peer) && !isRestart) this.#noteLoss(row.node, peer, nowMs);
      if (heard.has(peer) && this.#losses.has(edgeOf(row.node, peer))) kept.regainedMs = nowMs;
      kept.changedMs.set(peer, nowMs);
    }
    kept.heard = heard;
    this.#links = undefined;
    return true;
  }

  /** Forgets nodes that are no longer members. */
  keepOnly(members: readonly NodeId[]): void {
    for (const node of this.#rows.keys()) if (!members.includes(node)) this.#rows.delete(node);
    this.#links = undefined;
    this.#forgetLosses((edge) => !edge.every((node) => members.some((member) => member === node)));
  }

  row(node: NodeId): Row | undefined {
    return this.#rows.get(node)?.row;
  }

  ageMs(node: NodeId, nowMs: number): number | undefined {
    const kept = this.#rows.get(node);
    return kept === undefined ? undefined : Math.max(0, nowMs - kept.receivedMs);
  }

  /** When the node last heard a peer again that it had lost; -Infinity if never. */
  regainedMs(node: NodeId): number {
    return this.#rows.get(node)?.regainedMs ?? -Infinity;
  }

  /** `patience` is the observer's (Lifeguard): a slow node accepts older rows as fresh. */
  isFresh(node: NodeId, nowMs: number, patience = 1): boolean {
    const ageMs = this.ageMs(node, nowMs);
    return ageMs !== undefined && ageMs <= this.pace.staleMs * patience;
  }

  /** Connects the pairs whose fresh rows name each other. */
  graph(members: readonly NodeId[], nowMs: number, patience = 1): ReachGraph {
    return this.#linksOf(members, nowMs, patience).graph;
  }

  /** Nodes whose fresh rows report that they don't hear `node`. */
  missedBy(node: NodeId, nowMs: number): NodeId[] {
    return [...this.#rows]
      .filter(([other, { heard }]) => other !== node && !heard.has(node) && this.isFresh(other, nowMs))
      .map(([other]) => other);
  }

  /** The graph by the last known rows, however old: it shows which nodes were connected when they vanished. */
  formerGraph(nodes: readonly NodeId[]): ReachGraph {
    const lastMs = (node: NodeId): number => this.#rows.get(node)?.receivedMs ?? -Infinity;
    return new ReachGraph(nodes, (a, b) => this.names(a, b) && this.names(b, a) && Math.abs(lastMs(a) - lastMs(b)) <= this.pace.staleMs);
  }

  /**
   * Pairs of which exactly one hears the other, by fresh rows. A row proves nothing if it was written before the
   * other's loss could be known.
   */
  oneWay(members: readonly NodeId[], nowMs: number, patience = 1): OneWay[] {
    return this.#linksOf(members, nowMs, patience).uneven.filter(({ heard, hearing }) => {
      const lostMs = this.#rows.get(heard)?.changedMs.get(hearing) ?? -Infinity;
      return (this.#rows.get(hearing)?.receivedMs ?? 0) >= lostMs + 2 * this.pace.hastyMs;
    });
  }

  hasFlapping(nowMs: number): boolean {
    return [...this.#losses.values()].some((times) => times.length === flapLosses && nowMs - (times[0] ?? 0) <= flapWindowMs);
  }

  /**
   * True if `node` reports that it doesn't hear `peer`, unless it holds the link down for flapping. The links of a node
   * that is slow under heavy load flap, and still work.
   */
  misses(node: NodeId, peer: NodeId, nowMs: number): boolean {
    if (!this.isFresh(node, nowMs) || this.names(node, peer)) return false;
    const [, , last] = this.#losses.get(edgeOf(node, peer)) ?? [];
    // The row that says that the link is back may take a while.
    return last === undefined || nowMs - last > flapHoldMs + this.pace.staleMs;
  }

  /** True if the newest row of `node` names `peer`. */
  names(node: NodeId, peer: NodeId): boolean {
    return this.#rows.get(node)?.heard.has(peer) === true;
  }

  #linksOf(members: readonly NodeId[], nowMs: number, patience: number): Links {
    const fresh = members.filter((node) => this.isFresh(node, nowMs, patience));
    if (this.#links !== undefined && isSameList(this.#links.fresh, fresh) && isSameList(this.#links.graph.nodes, members))
      return this.#links;
    const rows = new Map(fresh.map((node) => [node, this.#rows.get(node)?.heard]));
    const graph = new ReachGraph(members, (a, b) => rows.get(a)?.has(b) === true && rows.get(b)?.has(a) === true);
    const uneven = fresh.flatMap((hearing) =>
      fresh.filter((heard) => !graph.isUp(hearing, heard) && this.names(hearing, heard)).map((heard) => ({ heard, hearing })),
    );
    this.#links = { fresh, graph, uneven };
    return this.#links;
  }

  #noteLoss(node: NodeId, peer: NodeId, nowMs: number): void {
    const edge = edgeOf(node, peer);
    this.#losses.set(edge, withLoss(this.#losses.get(edge) ?? [], nowMs));
  }

  #forgetLosses(which: (edge: readonly string[]) => boolean): void {
    for (const edge of this.#losses.keys()) if (which(edge.split(' '))) this.#losses.delete(edge);
  }
}

const edgeOf = (node: NodeId, peer: NodeId): string => `${node} ${peer}`;
