import { assert, defined } from '../../core/assert.ts';
import { equalBytes } from '../../core/bytes.ts';
import type { AgreementKey, Hashes, Sign, VerifySignature } from '../crypto.ts';
import { ByteWriter, digestBytes, label } from '../encoding/bytes.ts';
import { configurationDigest } from '../encoding/encoding.ts';
import type { EpochConfiguration, MemberIndex } from '../epoch.ts';
import { closeFrame, clusterTagOf, decodeVoteFrame, encodeVoteFrame, type FrameHeader, tagBytes, toAll, type VoteFrame } from './frame.ts';
import { decodeAnnouncement, encodeAnnouncement, isAnnouncementSigned } from './key-announcement.ts';

/** How long frames under an old key are accepted after a new key was announced, because they may be in flight. */
export const oldGenerationMs = 2000;

/** A node's own key pair, from which its MAC keys are derived. */
export interface OwnKey {
  readonly key: AgreementKey;
  /** Higher than for every earlier key of the node; from 1. It is durable. */
  readonly generation: number;
}

interface AuthenticatorOptions {
  readonly hashes: Hashes;
  readonly verify: VerifySignature;
  readonly sign: Sign;
  readonly configuration: EpochConfiguration;
  /** This node's index in the configuration. */
  readonly self: MemberIndex;
  readonly ownKey: OwnKey;
  /** This node's count of its starts, from 1. It is durable before the first frame. */
  readonly boot: number;
}

/** The result of handling a key announcement. */
type Learned = 'new' | 'known' | 'outdated' | 'refused';

/** The reasons for dropping a frame. */
export type FrameRefusal =
  | 'malformed'
  | 'other_cluster'
  /** From an older or newer epoch. The sender of a newer one knows a configuration that this node lacks. */
  | 'other_epoch'
  | 'not_a_member'
  | 'not_for_me'
  | 'wrong_link'
  /** The key is unknown to the sender or the receiver; they must exchange announcements again. */
  | 'unknown_key'
  | 'bad_tag'
  | 'replayed';

type Opened =
  { readonly ok: true; readonly from: MemberIndex; readonly payload: Uint8Array } | { readonly ok: false; readonly refusal: FrameRefusal };

interface Generation {
  readonly generation: number;
  readonly publicKey: Uint8Array;
}

/** A node's latest key, and the previous one while frames under it are accepted. */
interface Keys<T extends Generation> {
  readonly current: T;
  readonly old: { readonly key: T; readonly untilMs: number } | undefined;
}

interface OwnGeneration extends Generation {
  readonly agree: AgreementKey['agree'];
}

interface Peer {
  keys: Keys<Generation & { readonly boot: number }> | undefined;
  readonly window: ReplayWindow;
  /** Functions that make tags, by direction and key generations. Each side has at most two generations. */
  readonly tags: Map<string, (bytes: Uint8Array) => Uint8Array>;
}

const saltLabel = label('quorate/bft/v1');
const macLabel = label('mac');
const noTag = new Uint8Array(tagBytes);

/**
 * Authenticated channels between the members of one epoch. Every frame has an HMAC under a key that only its sender and
 * receiver can derive. So no member or third party can impersonate a member, but a receiver can't prove to others what
 * it was sent.
 *
 * Each MAC key is for one direction, one epoch and one pair of key generations, so a frame can't be reflected or
 * replayed in another epoch. Each node announces its public key, signed with its identity; the private key never leaves
 * the node. Times are in milliseconds of a monotonic clock.
 */
export class Authenticator {
  readonly #options: AuthenticatorOptions;
  readonly #peers: readonly Peer[];
  readonly #cluster: Uint8Array;
  readonly #salt: Uint8Array;
  #own: Keys<OwnGeneration>;
  #seq = 0;

  constructor(options: AuthenticatorOptions) {
    const { hashes, configuration, self, ownKey } = options;
    assert(self < configuration.members.length, 'a node that authenticates is a member');
    this.#options = options;
    this.#own = { current: ownGeneration(ownKey), old: undefined };
    this.#peers = configuration.members.map(() => ({ keys: undefined, window: new ReplayWindow(), tags: new Map() }));
    this.#cluster = clusterTagOf(hashes, configuration.cluster);
    const epoch = new ByteWriter().fixed(saltLabel).text(configuration.cluster).u32(configuration.epoch);
    this.#salt = hashes.sha256(epoch.fixed(digestBytes(configurationDigest(hashes, configuration))).finish());
  }

  /**
   * Returns the announcement of this node's key. Send it before the first frame on a link, and to all members after
   * `rotate`.
   */
  announcement(): Uint8Array {
    const { configuration, self, boot, sign } = this.#options;
    const { generation, publicKey } = this.#own.current;
    const { nodeId } = this.#member(self);
    return encodeAnnouncement({ cluster: configuration.cluster, nodeId, generation, boot, publicKey }, sign);
  }

  /** Switches to a new key of this node. Frames to the old key are accepted for another `oldGenerationMs`. */
  rotate(next: OwnKey, nowMs: number): void {
    assert(next.generation > this.#own.current.generation, "a node's key generations grow");
    this.#own = { current: ownGeneration(next), old: { key: this.#own.current, untilMs: nowMs + oldGenerationMs } };
    for (const { tags } of this.#peers) tags.clear();
  }

  /**
   * Handles a member's announcement. Each generation has one key, and a later generation replaces it. Only new
   * announcements cost a signature check.
   */
  learn(bytes: Uint8Array, nowMs: number): Learned {
    const { verify, configuration, self } = this.#options;
    const signed = decodeAnnouncement(bytes);
    const index = configuration.members.findIndex(({ nodeId }) => nodeId === signed?.announcement.nodeId);
    const member = configuration.members[index];
    const peer = this.#peers[index];
    if (signed === undefined || member === undefined || peer === undefined || index === self) return 'refused';
    const { announcement } = signed;
    if (announcement.cluster !== configuration.cluster) return 'refused';
    const known = peer.keys?.current;
    if (known !== undefined) {
      if (announcement.generation < known.generation || announcement.boot < known.boot) return 'outdated';
      if (announcement.generation === known.generation) return equalBytes(announcement.publicKey, known.publicKey) ? 'known' : 'refused';
    }
    if (!isAnnouncementSigned(signed, verify, member.ed25519PublicKey)) return 'refused';
    // A point of low order would lead to a MAC key that anyone can compute.
    if (this.#own.current.agree(announcement.publicKey) === undefined) return 'refused';
    peer.keys = { current: announcement, old: known && { key: known, untilMs: nowMs + oldGenerationMs } };
    peer.tags.clear();
    return 'new';
  }

  /** True if the member's key is known, so that frames can be sent to it. */
  knows(member: MemberIndex): boolean {
    return this.#peers[member]?.keys !== undefined;
  }

  /** Creates a frame to one member; undefined while its key is unknown. */
  seal(to: MemberIndex, payload: Uint8Array): Uint8Array | undefined {
    const generation = this.#peers[to]?.keys?.current;
    const tagOf = generation && this.#tagger('to', to, this.#own.current, generation);
    if (generation === undefined || tagOf === undefined) return undefined;
    const signed = encodeVoteFrame(this.#header(to, generation.generation), payload);
    return closeFrame(signed, [tagOf(signed)]);
  }

  /**
   * Creates a frame to all members that any of them may forward. It has one tag per member (an authenticator, Castro
   * and Liskov 1999, §2); the tag is zeros for this node and for members with an unknown key. A member that forwards
   * the frame can corrupt the tags of others, but not forge them.
   */
  sealForAll(payload: Uint8Array): Uint8Array {
    const signed = encodeVoteFrame(this.#header(toAll, 0), payload);
    const tags = this.#peers.map(({ keys }, member) => {
      const tagOf = keys && this.#tagger('to', member, this.#own.current, keys.current);
      return tagOf === undefined ? noTag : tagOf(signed);
    });
    return closeFrame(signed, tags);
  }

  /**
   * Checks a frame that arrived over the link of the member `link`. If it returns `ok`, the payload is authentic but
   * not yet parsed.
   */
  open(bytes: Uint8Array, link: MemberIndex, nowMs: number): Opened {
    const frame = decodeVoteFrame(bytes, this.#peers.length);
    if (frame === undefined) return refuse('malformed');
    const { header, payload } = frame;
    const { configuration, self } = this.#options;
    const peer = this.#peers[header.from];
    if (!equalBytes(header.cluster, this.#cluster)) return refuse('other_cluster');
    if (header.epoch !== configuration.epoch) return refuse('other_epoch');
    if (peer === undefined || header.from === self) return refuse('not_a_member');
    if (header.to !== self && header.to !== toAll) return refuse('not_for_me');
    if (header.to === self && header.from !== link) return refuse('wrong_link');
    const refusal = this.#refusalOfTag(frame, peer, nowMs);
    if (refusal !== undefined) return refuse(refusal);
    return peer.window.take(header.boot, header.seq) ? { ok: true, from: header.from, payload } : refuse('replayed');
  }

  #refusalOfTag({ header, signed, tags }: VoteFrame, peer: Peer, nowMs: number): FrameRefusal | undefined {
    const theirs = generationsOf(peer.keys, nowMs).find(({ generation }) => generation === header.fromGeneration);
    // A frame to all members can't name each receiver's key generation, so both are tried.
    const ours = generationsOf(this.#own, nowMs).filter(({ generation }) => header.to === toAll || generation === header.toGeneration);
    if (theirs === undefined || ours.length === 0) return 'unknown_key';
    const tag = tags[header.to === toAll ? this.#options.self : 0] ?? noTag;
    const isRight = ours.some((own) => {
      const tagOf = this.#tagger('from', header.from, own, theirs);
      return tagOf !== undefined && equalTags(tagOf(signed), tag);
    });
    return isRight ? undefined : 'bad_tag';
  }

  #header(to: MemberIndex, toGeneration: number): FrameHeader {
    const { configuration, self, boot } = this.#options;
    const fromGeneration = this.#own.current.generation;
    return { cluster: this.#cluster, epoch: configuration.epoch, from: self, to, fromGeneration, toGeneration, boot, seq: this.#seq++ };
  }

  /**
   * Returns the function that makes tags for frames to or from a member; undefined if no shared secret can be derived
   * from the member's key.
   */
  #tagger(
    direction: 'to' | 'from',
    member: MemberIndex,
    own: OwnGeneration,
    theirs: Generation,
  ): ((bytes: Uint8Array) => Uint8Array) | undefined {
    const { hashes, self } = this.#options;
    const tags = defined(this.#peers[member], 'a key is of a member').tags;
    const name = `${direction} ${own.generation} ${theirs.generation}`;
    const known = tags.get(name);
    if (known !== undefined) return known;
    const secret = own.agree(theirs.publicKey);
    if (secret === undefined) return undefined;
    const us = { ...own, index: self };
    const them = { ...theirs, index: member };
    const key = hashes.hkdf(secret, this.#salt, direction === 'to' ? macInfo(us, them) : macInfo(them, us), tagBytes);
    const tagOf = hashes.hmac(key);
    tags.set(name, tagOf);
    return tagOf;
  }

  #member(index: MemberIndex): EpochConfiguration['members'][number] {
    return defined(this.#options.configuration.members[index], 'a member has its place in the configuration');
  }
}

const ownGeneration = ({ key, generation }: OwnKey): OwnGeneration => ({
  generation,
  publicKey: key.publicKey,
  agree: (publicKey) => key.agree(publicKey),
});

interface Side extends Generation {
  readonly index: MemberIndex;
}

/** Binds a MAC key to its direction, and to the index, generation and public key of both sides. */
const macInfo = (from: Side, to: Side): Uint8Array =>
  new ByteWriter()
    .fixed(macLabel)
    .u16(from.index)
    .u16(to.index)
    .u32(from.generation)
    .u32(to.generation)
    .fixed(from.publicKey)
    .fixed(to.publicKey)
    .finish();

const generationsOf = <T extends Generation>(keys: Keys<T> | undefined, nowMs: number): readonly T[] => {
  if (keys === undefined) return [];
  return keys.old !== undefined && nowMs < keys.old.untilMs ? [keys.current, keys.old.key] : [keys.current];
};

/** Compares in constant time. */
function equalTags(a: Uint8Array, b: Uint8Array): boolean {
  let difference = a.length ^ b.length;
  for (let i = 0; i < a.length; i++) difference |= (a[i] ?? 0) ^ (b[i] ?? 0);
  return difference === 0;
}

const refuse = (refusal: FrameRefusal): Opened => ({ ok: false, refusal });

/**
 * How far behind the sender's newest frame a frame may arrive and still be accepted. Frames may arrive out of order.
 */
export const replayWindow = 1024;

/**
 * Accepts each frame of one sender at most once. It rejects frames from earlier starts of the sender and frames too far
 * behind. It only saves work: processing a frame twice does no harm.
 */
export class ReplayWindow {
  #boot = -1;
  #highest = -1;
  /** The latest accepted sequence number in each slot; the slot is the number modulo the window. */
  readonly #taken = new Float64Array(replayWindow);

  /** Returns true if the frame is new. Call it only after the MAC was verified. */
  take(boot: number, seq: number): boolean {
    if (boot < this.#boot) return false;
    if (boot > this.#boot) {
      this.#boot = boot;
      this.#highest = -1;
      this.#taken.fill(-1);
    }
    const slot = seq % replayWindow;
    if (seq <= this.#highest - replayWindow || this.#taken[slot] === seq) return false;
    this.#taken[slot] = seq;
    this.#highest = Math.max(this.#highest, seq);
    return true;
  }
}
