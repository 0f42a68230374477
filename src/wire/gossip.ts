import { concatBytes, copyBytes } from '../core/bytes.ts';
import { type NodeId, nodeId } from '../core/ids.ts';
import type { SealedBatch } from '../gossip/batch.ts';
import { bucketCount } from '../gossip/buckets.ts';
import { bootOf, type Dot, maxCounter, vectorOf } from '../gossip/dot.ts';
import type { GossipEntry, Sibling } from '../gossip/entry.ts';
import { gossipLimits } from '../gossip/limits.ts';
import type { BatchMessage, DeltaMessage, DigestMessage, GossipMessage, NeedMessage, Range } from '../gossip/messages.ts';
import { decodeBatch, readKey, readValue } from './gossip-batch.ts';
import { gossipMark, pack, unpack, unpackFrame } from './pack.ts';
import { readReport, type Report, reportFields } from './questions.ts';
import { FieldReader } from './reader.ts';

// Gossip frames. After gossipMark come a version, a kind and the cluster's tag. A batch is forwarded unchanged,
// preceded by the number of links that it has crossed. All other messages are msgpack, with each node's name written
// once.

const version = 1;
const kinds = ['batch', 'digest', 'need', 'delta'] as const;
export const gossipHeadBytes = 7;
const signatureBytes = 64;
const maxNames = 2 * gossipLimits.vectorNodes;
const maxDots = 4 * gossipLimits.vectorNodes;

interface GossipFrame {
  readonly message: GossipMessage;
  /** Number of links that a batch has crossed; 0 for other messages. */
  readonly hops: number;
}

export const isGossipFrame = (frame: Uint8Array): boolean => frame[0] === gossipMark;

/** True for a digest, or a request for missing writes. */
export function isGossipQuestion(frame: Uint8Array): boolean {
  const kind = kinds[frame[2] ?? kinds.length];
  return isGossipFrame(frame) && (kind === 'digest' || kind === 'need');
}

/** True for a frame of another release, which is normal while the cluster is being upgraded. */
export const isOfOtherVersion = (frame: Uint8Array): boolean => isGossipFrame(frame) && frame[1] !== version;

/** Written without a `DataView`, which would move the bytes out of the heap. */
const head = (clusterTag: number, kind: GossipMessage['type']): Uint8Array =>
  Uint8Array.of(gossipMark, version, kinds.indexOf(kind), clusterTag, clusterTag >>> 8, clusterTag >>> 16, clusterTag >>> 24);

/** @param hops number of links that the batch will have crossed on arrival, up to 255. */
export const encodeBatchFrame = (clusterTag: number, { bytes, signature }: SealedBatch, hops: number): Uint8Array =>
  concatBytes([head(clusterTag, 'batch'), Uint8Array.of(hops), signature, bytes]);

export function encodeGossip(clusterTag: number, message: Exclude<GossipMessage, BatchMessage>): Uint8Array {
  return concatBytes([head(clusterTag, message.type), pack(fieldsOf(message))]);
}

function fieldsOf(message: Exclude<GossipMessage, BatchMessage>): readonly unknown[] {
  const names = new Map<NodeId, number>();
  const place = (node: NodeId): number => {
    if (!names.has(node)) names.set(node, names.size);
    return names.get(node) ?? 0;
  };
  const dots = (list: readonly Dot[]) => list.map(({ node, counter }) => [place(node), counter]);
  const fields = ((): readonly unknown[] => {
    switch (message.type) {
      case 'digest':
        return [dots(message.have), message.buckets, message.epoch, message.isAnswer];
      case 'need':
        return [dots(message.have)];
      case 'delta': {
        const siblings = (entry: GossipEntry) =>
          entry.siblings.map((s) => [place(s.dot.node), s.dot.counter, s.stamp, s.generation, s.role === 'owner', s.value ?? null]);
        const entries = message.entries.map(([key, entry]) => [key, dots(entry.vector), siblings(entry)]);
        const ranges = message.ranges.map(({ node, after, upTo }) => [place(node), after, upTo]);
        return [ranges, entries, message.whole, message.isPart];
      }
    }
  })();
  return [[...names.keys()], ...fields];
}

/**
 * Decodes an untrusted frame. Returns `undefined` if it is malformed, of another version or of another cluster. Bytes
 * that outlive the frame's buffer are copied.
 */
export function decodeGossip(clusterTag: number, frame: Uint8Array): GossipFrame | undefined {
  if (frame.length <= gossipHeadBytes || frame[0] !== gossipMark || frame[1] !== version) return undefined;
  const view = new DataView(frame.buffer, frame.byteOffset, frame.byteLength);
  if (view.getUint32(3, true) !== clusterTag) return undefined;
  const kind = kinds[frame[2] ?? kinds.length];
  const content = frame.subarray(gossipHeadBytes);
  if (kind === 'batch') {
    // Copied as a whole, because the batch may be forwarded with its signed bytes.
    const own = copyBytes(content);
    const batch = decodeBatch(clusterTag, own.subarray(1 + signatureBytes), own.subarray(1, 1 + signatureBytes));
    return batch === undefined ? undefined : { message: { type: kind, batch }, hops: own[0] ?? 0 };
  }
  const reader = new FieldReader(unpackFrame(content));
  const message = readMessage(kind, reader);
  return message !== undefined && reader.ok ? { message, hops: 0 } : undefined;
}

function readMessage(
  kind: DigestMessage['type'] | NeedMessage['type'] | DeltaMessage['type'] | undefined,
  r: FieldReader,
): GossipMessage | undefined {
  const names = r.names(maxNames, nodeId);
  const node = (reader: FieldReader): NodeId => {
    const name = names[reader.int(0, maxNames)];
    if (name === undefined) reader.reject();
    return name ?? anyNode;
  };
  const dot = (reader: FieldReader): Dot => ({ node: node(reader), counter: reader.int(1, maxCounter) });
  switch (kind) {
    case 'digest':
      return { type: kind, have: r.list(maxDots, dot), buckets: readBuckets(r), epoch: r.int(), isAnswer: r.boolean() };
    case 'need':
      return { type: kind, have: readPlaces(r, node) };
    case 'delta': {
      const ranges = r.list(maxDots, (range) => readRange(range, node));
      let dots: number = gossipLimits.deltaDots;
      const entries = r.list(gossipLimits.bucketEntries, (e): readonly [string, GossipEntry] => {
        const key = readKey(e);
        const entry = readEntry(e, dot, dots);
        dots -= entry.vector.length;
        return [key, entry];
      });
      return { type: kind, ranges, entries, whole: r.int(0, 2 ** bucketCount - 1), isPart: r.boolean() };
    }
    case undefined:
      return undefined;
  }
}

/** If a node has nothing of a stream, the counter is the one before the stream's first. */
const readPlaces = (r: FieldReader, node: (reader: FieldReader) => NodeId): Dot[] =>
  r.list(maxDots, (place) => ({ node: node(place), counter: place.int(0, maxCounter) }));

function readRange(r: FieldReader, node: (reader: FieldReader) => NodeId): Range {
  const of = node(r);
  const after = r.int(0, maxCounter);
  const upTo = r.int(1, maxCounter);
  if (after > upTo || bootOf(after) !== bootOf(upTo)) r.reject();
  return { node: of, after, upTo };
}

function readBuckets(reader: FieldReader): readonly number[] {
  const value = reader.any();
  const isHalf = (half: unknown): half is number => typeof half === 'number' && Number.isInteger(half);
  if (Array.isArray(value) && value.length === 2 * bucketCount && value.every(isHalf)) return value;
  reader.reject();
  return [];
}

function readEntry(r: FieldReader, dot: (reader: FieldReader) => Dot, maxVector: number): GossipEntry {
  const vector = vectorOf(r.list(Math.min(gossipLimits.vectorNodes, maxVector), dot));
  const siblings = r.list(
    gossipLimits.siblings,
    (s): Sibling => ({ dot: dot(s), stamp: s.int(), generation: s.int(), role: s.boolean() ? 'owner' : 'observer', value: readValue(s) }),
  );
  // Each node occurs once in a vector and has one value per key, which the vector covers.
  const isOnce = (nodes: readonly NodeId[]): boolean => new Set(nodes).size === nodes.length;
  const isSound = isOnce(vector.map(({ node }) => node)) && isOnce(siblings.map((s) => s.dot.node)) && siblings.length > 0;
  if (!isSound || !siblings.every((s) => vector.some((held) => held.node === s.dot.node && held.counter >= s.dot.counter))) r.reject();
  return { vector, siblings };
}

const anyNode = nodeId('none');

// Values of the gossip keys for agents. Those for nodes are adverts (`adverts.ts`).

/** States that an agent was heard, with its last report, which may be older. */
export interface AgentWord {
  readonly said: { readonly report: Report; readonly ageMs: number } | undefined;
}

export const encodeAgentWord = ({ said }: AgentWord): Uint8Array =>
  pack(said === undefined ? [] : [said.ageMs, ...reportFields(said.report)]);

/** Returns `undefined` if the bytes are malformed. */
export function decodeAgentWord(bytes: Uint8Array): AgentWord | undefined {
  const fields = unpack(bytes);
  if (Array.isArray(fields) && fields.length === 0) return { said: undefined };
  const reader = new FieldReader(fields);
  const said = { ageMs: reader.int(), report: readReport(reader) };
  return reader.ok ? { said } : undefined;
}
