import { sha256 } from '@noble/hashes/sha2.js';
import type { RaftLogView } from '../src/raft/raft-log.ts';

/**
 * One event of a run. The meaning of `x` and `y` depends on the kind (`cut`: x is the peer; `term`, `leader`: x is the
 * term).
 */
export interface Mark {
  readonly atUs: number;
  readonly node: number;
  readonly kind: string;
  readonly x: number;
  readonly y: number;
}

/** Callbacks for every event, as text or as data. */
export interface Listeners {
  readonly onLine?: ((line: string) => void) | undefined;
  readonly onMark?: ((mark: Mark) => void) | undefined;
  /** Called with a node's log after each event at that node. It may only read the log. */
  readonly onLog?: ((node: number, atUs: number, log: RaftLogView) => void) | undefined;
  /** Called with every step of a node's Raft, as a line of JSON (tla-trace.ts). */
  readonly onTla?: ((line: string) => void) | undefined;
}

/**
 * Hashes all events of a run: two runs are equal exactly if their hashes are. Events go through a cheap rolling hash of
 * 64 bits; SHA-256 covers only its final value and the number of events.
 */
export class Trace {
  #a = 0x811c9dc5;
  #b = 0x9e3779b9;
  #count = 0;
  readonly #listeners: Listeners;
  readonly #nowUs: () => number;

  constructor(nowUs: () => number, listeners: Listeners = {}) {
    this.#nowUs = nowUs;
    this.#listeners = listeners;
  }

  get count(): number {
    return this.#count;
  }

  event(kind: string, node: number, x = 0, y = 0): void {
    this.#count++;
    this.#mix(this.#nowUs());
    for (let i = 0; i < kind.length; i++) this.#mix(kind.charCodeAt(i));
    this.#mix(node);
    this.#mix(x);
    this.#mix(y);
    this.#listeners.onMark?.({ atUs: this.#nowUs(), node, kind, x, y });
    this.note(node, () => (kind === 'frame' ? `frame of ${y} bytes from n${x + 1}` : `${kind} ${x} ${y}`));
  }

  /** A line for people about what a node does. The hash doesn't cover it. */
  note(node: number, text: () => string): void {
    this.#listeners.onLine?.(`${(this.#nowUs() / 1000).toFixed(3).padStart(10)} ms  n${node + 1}  ${text()}`);
  }

  /** Shows a node's log to the listener. The hash doesn't cover it. */
  log(node: number, log: RaftLogView): void {
    this.#listeners.onLog?.(node, this.#nowUs(), log);
  }

  bytes(bytes: Uint8Array): void {
    this.#mix(bytes.length);
    for (let i = 0; i < bytes.length; i += 7) this.#mix(bytes[i] ?? 0);
  }

  hash(): string {
    const final = new Uint8Array(12);
    const view = new DataView(final.buffer);
    view.setUint32(0, this.#a >>> 0);
    view.setUint32(4, this.#b >>> 0);
    view.setUint32(8, this.#count >>> 0);
    return Array.from(sha256(final).subarray(0, 16), (byte) => byte.toString(16).padStart(2, '0')).join('');
  }

  #mix(value: number): void {
    const low = value | 0;
    const high = Math.floor(value / 2 ** 32) | 0;
    this.#a = Math.imul(this.#a ^ low, 0x01000193) ^ high;
    this.#b = (Math.imul(this.#b ^ low, 0x85ebca6b) + (this.#a >>> 13)) | 0;
  }
}
