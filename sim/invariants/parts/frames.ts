import type { Advert } from '../../../src/partition/advert.ts';
import { decodeFrame, type Frame } from '../../../src/wire/frames.ts';
import { decodePartitionFrame, type PartitionFrame } from '../../../src/wire/partition.ts';
import { type Places, placesOf } from '../../../src/wire/adverts.ts';
import { hold } from '../../violation.ts';
import { differenceOf } from '../difference.ts';

const slots = 2 ** 14;
/** After so many frames of Raft, only every seventh is looked at. */
const firstRaftFrames = 2048;

/**
 * A frame that a node has encoded is accepted, and decodes to what was sent, also once its buffer is reused. To decode
 * all twice would be slow. So a frame is checked if a field has a sort of value for the 1st, 16th or 256th time.
 */
export class FramesAreReadAsSent {
  /** By a hash of the field and the sort of its value. */
  readonly #counts = new Uint32Array(slots);
  #raftFrames = 0;

  ofReplica(clusterTag: number, frame: Frame, bytes: Uint8Array): void {
    if (frame.kind === 'raft' && ++this.#raftFrames > firstRaftFrames && this.#raftFrames % 7 !== 0) return;
    // A node's open questions have further fields, which stay with it.
    const sent = frame.kind === 'ask' ? { ...frame, questions: frame.questions.map(({ id, question }) => ({ id, question })) } : frame;
    if (!this.#isDue(sent, 1)) return;
    const expected = sent.kind === 'raft' && sent.shortage === 0 ? { ...sent, shortage: undefined } : sent;
    check(expected, bytes, (copy) => decodeFrame(clusterTag, copy));
  }

  ofWatch(clusterTag: number, places: Places, frame: PartitionFrame, bytes: Uint8Array): void {
    if (this.#isDue(frame, 2)) check(asTold(frame, places), bytes, (copy) => decodePartitionFrame(clusterTag, places, copy));
  }

  #isDue(value: unknown, field: number): boolean {
    if (typeof value !== 'object' || value === null || value instanceof Uint8Array) return this.#count(field, sortOf(value));
    let isDue = false;
    if (Array.isArray(value)) {
      for (const item of value) isDue = this.#isDue(item, mixed(field, 0)) || isDue;
      return this.#count(field, sortOf(value.length)) || isDue;
    }
    let next = field;
    for (const key in value) {
      const part: unknown = Reflect.get(value, key);
      const name = (key === 'kind' || key === 'type') && typeof part === 'string' ? part : key;
      next = mixed(next, 256 * name.length + name.charCodeAt(0));
      isDue = this.#isDue(part, next) || isDue;
    }
    return isDue;
  }

  #count(field: number, sort: number): boolean {
    const slot = mixed(field, sort) & (slots - 1);
    const count = (this.#counts[slot] ?? 0) + 1;
    this.#counts[slot] = count;
    return count === 1 || count === 16 || count === 256;
  }
}

const mixed = (hash: number, more: number): number => Math.imul(hash + more, 0x9e3779b1) >>> 8;

/** In base 8. */
const digitsOf = (size: number): number => Math.ceil((32 - Math.clz32(Math.min(size, 2 ** 31))) / 3);

/** Tells apart absent, true, false, negative, fractional, and sizes by their digits. */
function sortOf(value: unknown): number {
  if (typeof value === 'number') return value < 0 ? 33 : Number.isInteger(value) ? digitsOf(value) : 34;
  if (typeof value === 'string' || value instanceof Uint8Array) return digitsOf(value.length);
  return typeof value === 'boolean' ? 35 + Number(value) : 37;
}

function check(sent: Frame | PartitionFrame, bytes: Uint8Array, decode: (bytes: Uint8Array) => object | string): void {
  const buffer = Buffer.from(bytes);
  const read = decode(buffer);
  // Forwarded commands are views of their frame, and the leader copies those that it takes.
  if (sent.kind !== 'forward') buffer.fill(0);
  const flaw = typeof read === 'string' ? ` is refused: ${read}` : differenceOf(read, sent);
  hold(flaw === undefined, 'frames-are-read-as-sent', () => `the frame ${sent.kind}${flaw}`);
}

/** Adverts name only members, heads have no term, and times are whole milliseconds. */
function asTold(frame: PartitionFrame, places: Places): PartitionFrame {
  if (frame.kind === 'adverts') return { ...frame, adverts: frame.adverts.map((advert) => among(places, advert)) };
  if (frame.kind === 'own') return { ...frame, advert: among(placesOf(frame.members), frame.advert) };
  if (frame.kind !== 'heal') return frame;
  const { message } = frame;
  if (message.type === 'Summary') {
    const { index, chain } = message.summary.head;
    return { ...frame, message: { ...message, summary: { ...message.summary, head: { index, chain } } } };
  }
  if (message.type === 'Mended') return { ...frame, message: { ...message, forMs: whole(message.forMs) } };
  if (message.type !== 'Settled') return frame;
  const report = { ...message.report };
  for (const time of ['start', 'detectedMs', 'healedMs', 'durationMs'] as const) report[time] = whole(report[time]);
  return { ...frame, message: { ...message, report } };
}

const whole = (ms: number): number => Math.max(0, Math.round(ms));

const among = ({ members }: Places, advert: Advert): Advert => ({
  ...advert,
  heard: members.filter((node) => advert.heard.includes(node)),
  leader: members.find((node) => node === advert.leader),
});
