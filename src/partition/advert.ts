import type { LogIndex, NodeId, Term } from '../core/ids.ts';

/** A node's periodic link-state advertisement: the nodes that it hears, and the state of its log. */
export interface Advert {
  readonly node: NodeId;
  /** The number of the node's start, and of the advert within it. A later advert has a higher pair. */
  readonly boot: number;
  readonly seq: number;
  /** Members from which it received frames lately, including itself. */
  readonly heard: readonly NodeId[];
  readonly term: Term;
  readonly leader: NodeId | undefined;
  readonly commitIndex: LogIndex;
  /** It hears enough voters to be elected, by its own configuration. Other nodes may have an older or newer one. */
  readonly electable: boolean;
  /** It has a split to heal and doesn't know yet that the cluster is whole. */
  readonly healing: boolean;
  /** Its local health, from 0 (healthy) to 8. Relays with a low score are preferred. */
  readonly score: number;
  /** Made with the node's own key, so that a relay can't change the advert (`signedAdvert`). */
  readonly signature: Uint8Array;
}

/**
 * How often adverts are sent: every `periodMs`, and every `hastyMs` while anything changes and for `hastyForMs` after.
 * A dead node therefore causes no lasting traffic. An advert older than `staleMs` no longer describes the present.
 */
export interface AdvertPace {
  readonly periodMs: number;
  readonly hastyMs: number;
  readonly staleMs: number;
}

export const hastyForMs = 2000;

/** For adverts sent on every direct link. */
export const directPace: AdvertPace = { periodMs: 250, hastyMs: 50, staleMs: 1000 };

/**
 * For adverts sent only by gossip. Gossip delivers each advert to each node once per link of the carrier, which costs
 * more than the advert itself (docs/decisions/0017).
 */
export const gossipPace: AdvertPace = { periodMs: 1000, hastyMs: 1000, staleMs: 4000 };

export const isSameList = (a: readonly NodeId[], b: readonly NodeId[]): boolean =>
  a.length === b.length && a.every((node, i) => node === b[i]);
