import { TokenBucket } from '../core/token-bucket.ts';
import type { NodeId } from '../core/ids.ts';
import type { Matrix } from './matrix.ts';
import type { ReachGraph } from './reach-graph.ts';

/**
 * Bytes a second, and in one burst, that a node relays for others. That is enough for control frames; bulk data waits
 * for the direct link.
 */
const relayedBytes = { perSecond: 1024 * 1024, burst: 256 * 1024 };

/**
 * The node that relays frames from `from` to `to` when the two don't hear each other (one hop, as in NIFTY, Alfatafta
 * et al. 2020). It is the healthiest node that hears both, or undefined if the link is up or there is none. Among
 * equals it is the next id after `to`, so that many pairs use different relays.
 */
export function relayFor(from: NodeId, to: NodeId, graph: ReachGraph, matrix: Matrix): NodeId | undefined {
  if (graph.isUp(from, to)) return undefined;
  const score = (node: NodeId): number => matrix.advert(node)?.score ?? 0;
  const follows = (node: NodeId): number => Number(node < to);
  return graph
    .neighbours(from)
    .filter((node) => graph.isUp(node, to))
    .toSorted((a, b) => score(a) - score(b) || follows(a) - follows(b) || (a < b ? -1 : 1))
    .at(0);
}

/** Limits the bytes that a node relays for another. Frames above it are dropped, because the protocols retry. */
export const relayBudget = (nowMs: number): TokenBucket => new TokenBucket(relayedBytes, nowMs);
