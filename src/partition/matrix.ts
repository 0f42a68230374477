import type { NodeId } from '../core/ids.ts';
import { flapHoldMs, flapLosses, flapWindowMs, withLoss } from '../core/links.ts';
import { directPace, isSameList, type Advert, type AdvertPace } from './advert.ts';
import { ReachGraph } from './reach-graph.ts';

interface Kept {
  advert: Advert;
  heard: ReadonlySet<NodeId>;
  receivedMs: number;
  /** When the advert before it was received. */
  previousMs: number;
  /** When each peer last appeared in this node's adverts or vanished from them. */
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

/** The links between some members, by their fresh adverts. */
interface Links {
  readonly fresh: readonly NodeId[];
  readonly graph: ReachGraph;
  readonly uneven: readonly OneWay[];
}

/**
 * The newest known advert of every member. Adverts arrive directly and through other nodes; an older one never replaces
 * a newer one.
 */
export class Matrix {
  /** The rate at which adverts are expected. */
  pace: AdvertPace = directPace;
  readonly #adverts = new Map<NodeId, Kept>();
  /** Times of the latest losses of each edge, by its two nodes. */
  readonly #losses = new Map<string, readonly number[]>();
  /** The result of the last look. Most looks find the same, and comparing all pairs takes long in a large cluster. */
  #links: Links | undefined;

  isNews({ node, boot, seq }: Advert, nowMs: number): boolean {
    const kept = this.#adverts.get(node)?.advert;
    if (kept === undefined) return true;
    if (boot === kept.boot) return seq > kept.seq;
    // A node restored from an older copy of its files repeats old numbers. It is believed once its adverts from before
    // are stale.
    return boot > kept.boot || !this.isFresh(node, nowMs);
  }

  /** False if the advert is not newer. */
  put(advert: Advert, nowMs: number): boolean {
    if (!this.isNews(advert, nowMs)) return false;
    const kept = this.#adverts.get(advert.node);
    if (kept === undefined) {
      this.#adverts.set(advert.node, {
        advert,
        heard: new Set(advert.heard),
        receivedMs: nowMs,
        previousMs: -Infinity,
        changedMs: new Map(),
        regainedMs: -Infinity,
      });
      return true;
    }
    const isRestart = kept.advert.boot !== advert.boot;
    // Losses caused by a restart don't count as flapping.
    if (isRestart) this.#forgetLosses((edge) => edge.includes(advert.node));
    // Most adverts repeat the last one.
    const isRepeat = isSameList(advert.heard, kept.advert.heard);
    kept.advert = advert;
    kept.previousMs = kept.receivedMs;
    kept.receivedMs = nowMs;
    if (isRepeat) return true;
    const heard = new Set(advert.heard);
    for (const peer of new Set([...kept.heard, ...heard])) {
      if (kept.heard.has(peer) === heard.has(peer)) continue;
      if (!heard.has(peer) && !isRestart) this.#noteLoss(advert.node, peer, nowMs);
      if (heard.has(peer) && this.#losses.has(edgeOf(advert.node, peer))) kept.regainedMs = nowMs;
      kept.changedMs.set(peer, nowMs);
    }
    kept.heard = heard;
    this.#links = undefined;
    return true;
  }

  /** Forgets nodes that are no longer members. */
  keepOnly(members: readonly NodeId[]): void {
    for (const node of this.#adverts.keys()) if (!members.includes(node)) this.#adverts.delete(node);
    this.#links = undefined;
    this.#forgetLosses((edge) => !edge.every((node) => members.some((member) => member === node)));
  }

  advert(node: NodeId): Advert | undefined {
    return this.#adverts.get(node)?.advert;
  }

  ageMs(node: NodeId, nowMs: number): number | undefined {
    const kept = this.#adverts.get(node);
    return kept === undefined ? undefined : Math.max(0, nowMs - kept.receivedMs);
  }

  /**
   * The last time at which the node's adverts surely got here, on any way; -Infinity if never. The newest one proves
   * nothing, because another node may have passed it on long after a cut.
   */
  reachedMs(node: NodeId): number {
    return this.#adverts.get(node)?.previousMs ?? -Infinity;
  }

  /** When the node last heard a peer again that it had lost; -Infinity if never. */
  regainedMs(node: NodeId): number {
    return this.#adverts.get(node)?.regainedMs ?? -Infinity;
  }

  /** `patience` is the observer's (Lifeguard): a slow node accepts older adverts as fresh. */
  isFresh(node: NodeId, nowMs: number, patience = 1): boolean {
    const ageMs = this.ageMs(node, nowMs);
    return ageMs !== undefined && ageMs <= this.pace.staleMs * patience;
  }

  /** Connects the pairs whose fresh adverts name each other. */
  graph(members: readonly NodeId[], nowMs: number, patience = 1): ReachGraph {
    return this.#linksOf(members, nowMs, patience).graph;
  }

  /** Nodes whose fresh adverts report that they don't hear `node`. */
  missedBy(node: NodeId, nowMs: number): NodeId[] {
    return [...this.#adverts]
      .filter(([other, { heard }]) => other !== node && !heard.has(node) && this.isFresh(other, nowMs))
      .map(([other]) => other);
  }

  /** The graph by the last known adverts, however old: it shows which nodes were connected when they vanished. */
  formerGraph(nodes: readonly NodeId[]): ReachGraph {
    const lastMs = (node: NodeId): number => this.#adverts.get(node)?.receivedMs ?? -Infinity;
    return new ReachGraph(nodes, (a, b) => this.names(a, b) && this.names(b, a) && Math.abs(lastMs(a) - lastMs(b)) <= this.pace.staleMs);
  }

  /**
   * Pairs of which exactly one hears the other, by fresh adverts. An advert proves nothing if it was written before the
   * other's loss could be known.
   */
  oneWay(members: readonly NodeId[], nowMs: number, patience = 1): OneWay[] {
    return this.#linksOf(members, nowMs, patience).uneven.filter(({ heard, hearing }) => {
      const lostMs = this.#adverts.get(heard)?.changedMs.get(hearing) ?? -Infinity;
      return (this.#adverts.get(hearing)?.receivedMs ?? 0) >= lostMs + 2 * this.pace.hastyMs;
    });
  }

  hasFlapping(nowMs: number): boolean {
    return this.#losses.values().some((times) => times.length === flapLosses && nowMs - (times[0] ?? 0) <= flapWindowMs);
  }

  /**
   * True if `node` reports that it doesn't hear `peer`, unless it holds the link down for flapping. The links of a node
   * that is slow under heavy load flap, and still work.
   */
  misses(node: NodeId, peer: NodeId, nowMs: number): boolean {
    if (!this.isFresh(node, nowMs) || this.names(node, peer)) return false;
    const [, , last] = this.#losses.get(edgeOf(node, peer)) ?? [];
    // The advert that says that the link is back may take a while.
    return last === undefined || nowMs - last > flapHoldMs + this.pace.staleMs;
  }

  /** True if the newest advert of `node` names `peer`. */
  names(node: NodeId, peer: NodeId): boolean {
    return this.#adverts.get(node)?.heard.has(peer) === true;
  }

  #linksOf(members: readonly NodeId[], nowMs: number, patience: number): Links {
    const fresh = members.filter((node) => this.isFresh(node, nowMs, patience));
    if (this.#links !== undefined && isSameList(this.#links.fresh, fresh) && isSameList(this.#links.graph.nodes, members))
      return this.#links;
    const adverts = new Map(fresh.map((node) => [node, this.#adverts.get(node)?.heard]));
    const graph = new ReachGraph(members, (a, b) => adverts.get(a)?.has(b) === true && adverts.get(b)?.has(a) === true);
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
