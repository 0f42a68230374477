import { copyBytes } from '../core/bytes.ts';
import type { NodeId } from '../core/ids.ts';
import { maxBoot } from '../gossip/dot.ts';
import type { Advert } from '../partition/advert.ts';
import { pack, unpack } from './pack.ts';
import { FieldReader } from './reader.ts';

const advertVersion = 1;
export const advertSignatureBytes = 64;

/** The members in an order that all nodes share. Adverts refer to members by their position in it. */
export interface Places {
  readonly members: readonly NodeId[];
  /** A hash of the list. Frames of nodes with another list are dropped; the lists differ only for a moment. */
  readonly check: number;
}

export function placesOf(members: readonly NodeId[]): Places {
  const sorted = members.toSorted((a, b) => (a < b ? -1 : Number(a !== b)));
  let check = 0x811c9dc5;
  // FNV-1a. It detects nodes with different lists, but not malice.
  for (const character of sorted.join()) check = Math.imul(check ^ character.charCodeAt(0), 0x01000193) >>> 0;
  return { members: sorted, check };
}

/** The signed bytes of an advert. The prefix keeps them distinct from everything else that a node signs. */
export const signedAdvert = (clusterTag: number, places: Places, advert: Omit<Advert, 'signature'>): Uint8Array =>
  pack(['quorate/row/v1', clusterTag, places.check, ...unsignedFields(advert, places)]);

/**
 * A single signed advert, as the gossip carries it. With up to 1,024 members it is well below the limit of 512 bytes
 * for a value.
 */
export const encodeAdvert = (places: Places, advert: Advert): Uint8Array =>
  pack([advertVersion, places.check, ...advertFields(advert, places)]);

/** Decodes an untrusted advert, or returns why it was rejected. The caller must verify the signature. */
export function decodeAdvert(places: Places, bytes: Uint8Array): Advert | 'malformed' | 'version' | 'members' {
  const r = new FieldReader(unpack(bytes));
  const version = r.int();
  if (version !== advertVersion) return version === 0 ? 'malformed' : 'version';
  if (r.int() !== places.check) return 'members';
  const advert = readAdvert(r, places);
  return advert !== undefined && r.ok ? advert : 'malformed';
}

export const advertFields = (advert: Advert, places: Places): readonly unknown[] => [...unsignedFields(advert, places), advert.signature];

function unsignedFields(
  { node, boot, seq, heard, term, leader, commitIndex, electable, healing, score }: Omit<Advert, 'signature'>,
  { members }: Places,
): readonly unknown[] {
  const bits = new Uint8Array(Math.ceil(members.length / 8));
  let next = 0;
  for (const peer of heard) {
    // Adverts name the members in their order.
    const place = members[next] === peer ? next : members.indexOf(peer);
    next = place + 1;
    if (place >= 0) bits[place >> 3] = (bits[place >> 3] ?? 0) | (1 << (place & 7));
  }
  const led = leader === undefined ? -1 : members.indexOf(leader);
  return [members.indexOf(node), boot, seq, bits, term, led < 0 ? null : led, commitIndex, electable, healing, score];
}

export function readAdvert(r: FieldReader, { members }: Places): Advert | undefined {
  const node = members[r.int(0, members.length - 1)];
  const boot = r.int(0, maxBoot);
  const seq = r.int();
  const bits = r.bytes(Math.ceil(members.length / 8));
  const heard = members.filter((_, place) => ((bits[place >> 3] ?? 0) & (1 << (place & 7))) !== 0);
  const term = r.int();
  const leader = r.optional(() => members[r.int(0, members.length - 1)]);
  const commitIndex = r.int();
  const electable = r.boolean();
  const healing = r.boolean();
  const score = r.int(0, 8);
  const signature = copyBytes(r.bytes(advertSignatureBytes));
  return node && { node, boot, seq, heard, term, leader, commitIndex, electable, healing, score, signature };
}
