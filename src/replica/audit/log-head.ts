import type { Hashes, Sign } from '../../byzantine/crypto.ts';
import { ByteWriter, label } from '../../byzantine/encoding/bytes.ts';
import { publicKeyOf } from '../../byzantine/encoding/peer-id.ts';
import { BoundedMap } from '../../core/bounded-map.ts';
import { equalBytes } from '../../core/bytes.ts';
import type { LogIndex, NodeId } from '../../core/ids.ts';
import { nodeHashes, signingKey, verifySignature } from '../../crypto/node.ts';
import type { SignedHead } from '../../wire/frames.ts';
import type { ChainHead } from './log-chain.ts';

/** A node's own signing key, and the check of other nodes' signatures. */
export interface NodeKeys {
  readonly hashes: Pick<Hashes, 'sha256'>;
  readonly sign: Sign;
  /** Returns true if the node signed the message. Malformed input gives false, never an error. */
  readonly verify: (node: NodeId, message: Uint8Array, signature: Uint8Array) => boolean;
}

/** The keys of a node whose Ed25519 identity has this 32-byte seed. Other nodes' public keys are part of their ids. */
export function nodeKeys(seed: Uint8Array): NodeKeys {
  // Cached, because extracting a key from an id takes about as long as verifying a signature.
  const known = new Map<NodeId, Uint8Array>();
  return {
    hashes: nodeHashes,
    sign: signingKey(seed).sign,
    verify: (node, message, signature) => {
      const publicKey = known.get(node) ?? publicKeyOf(node);
      if (publicKey === undefined) return false;
      if (known.size >= maxKnownKeys) known.clear();
      known.set(node, publicKey);
      return verifySignature(publicKey, message, signature);
    },
  };
}

/** More than a cluster has members. */
const maxKnownKeys = 1024;

const domain = label('quorate/log-head/v1');

/** The signed message of a head. The prefix keeps it distinct from all other messages that a node signs. */
const messageOf = (clusterId: string, node: NodeId, { index, chain }: ChainHead): Uint8Array =>
  new ByteWriter().fixed(domain).text(clusterId).text(node).u64(index).fixed(chain).finish();

export const signHead = ({ sign }: NodeKeys, clusterId: string, node: NodeId, { index, chain }: ChainHead): SignedHead => ({
  node,
  index,
  chain,
  signature: sign(messageOf(clusterId, node, { index, chain })),
});

export const isSigned = ({ verify }: Pick<NodeKeys, 'verify'>, clusterId: string, head: SignedHead): boolean =>
  verify(head.node, messageOf(clusterId, head.node, head), head.signature);

/**
 * Two different heads that one node signed for the same index. They prove that it reported two logs, or that its log
 * was rewritten.
 */
export interface HeadEquivocation {
  readonly node: NodeId;
  readonly index: LogIndex;
  readonly heads: readonly [SignedHead, SignedHead];
}

/**
 * Limit of remembered heads per node: some seconds at full load, which is longer than peers take to forward a
 * difference.
 */
const maxRemembered = 64;
/** Limit of nodes with remembered heads, and of kept equivocations. Only the first of each node is kept. */
const maxNodes = 128;

/** The remembered heads of one node. Without liars, both lists mostly have the same ones. */
interface Heads {
  /** Sorted by index, for auditors. Any member can repeat earlier heads, which must not displace these. */
  readonly highest: SignedHead[];
  /** In the order of arrival, for evidence. A liar can sign heads far ahead, which must not displace these. */
  readonly recent: SignedHead[];
}

/**
 * Remembers the heads that other nodes have signed, and detects a node that signs two different logs. The caller has
 * verified the signatures.
 */
export class SignedHeads {
  readonly #heads = new BoundedMap<NodeId, Heads>(maxNodes);
  readonly #found = new Map<NodeId, HeadEquivocation>();

  /** The first equivocation of each node. */
  get equivocations(): readonly HeadEquivocation[] {
    return [...this.#found.values()];
  }

  /** True if the same head was recorded before, so that its signature needs no check. */
  knows({ node, index, chain, signature }: SignedHead): boolean {
    const isSame = (head: SignedHead): boolean =>
      head.index === index && equalBytes(head.chain, chain) && equalBytes(head.signature, signature);
    return this.#heads.get(node)?.recent.some(isSame) ?? false;
  }

  /** The newest head of each node that ends after `from` and no later than `to`. */
  newest(from: LogIndex, to: LogIndex): readonly SignedHead[] {
    return [...this.#heads.values()].flatMap(({ highest }) => highest.findLast(({ index }) => index > from && index <= to) ?? []);
  }

  /** Records a head. Returns the equivocation with an earlier head, if it is this node's first. */
  take(head: SignedHead): HeadEquivocation | undefined {
    const { node, index, chain } = head;
    const { highest, recent } = this.#headsOf(node);
    const other = [...recent, ...highest].find((each) => each.index === index && !equalBytes(each.chain, chain));
    recent.push(head);
    if (!highest.some((each) => each.index === index && equalBytes(each.chain, chain)))
      highest.splice(highest.findLastIndex((each) => each.index <= index) + 1, 0, head);
    for (const heads of [highest, recent]) if (heads.length > maxRemembered) heads.shift();
    if (other === undefined || this.#found.has(node) || this.#found.size >= maxNodes) return undefined;
    const found: HeadEquivocation = { node, index, heads: [other, head] };
    this.#found.set(node, found);
    return found;
  }

  #headsOf(node: NodeId): Heads {
    const known = this.#heads.get(node);
    if (known !== undefined) return known;
    const heads: Heads = { highest: [], recent: [] };
    this.#heads.set(node, heads);
    return heads;
  }
}
