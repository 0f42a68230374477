import { AgingMap } from '../../core/aging-map.ts';
import type { Clock, Timers } from '../../core/clock.ts';
import { type Answer, failure } from '../../core/errors.ts';
import type { NodeId } from '../../core/ids.ts';
import { Budgets } from '../../intake/budgets.ts';
import { Room } from '../../intake/room.ts';
import { maxOutputBytes } from '../../state/bounds.ts';
import { decodeOutput, encodeOutput, offsetAfter, joined, noOutput, type OutputPiece, pieceOf, restOf } from '../../wire/output.ts';

interface OutputPorts {
  readonly clusterTag: number;
  /** The other members that this node hears. */
  readonly heard: () => readonly NodeId[];
  readonly send: (to: NodeId, frame: Uint8Array) => void;
  readonly clock: Clock;
  readonly timers: Pick<Timers, 'after'>;
}

/** Output that an agent sends. Without `offset`, it follows what this node has. */
export interface WrittenOutput {
  readonly offset?: number | undefined;
  readonly text: string;
}

interface Open {
  readonly unanswered: Set<NodeId>;
  piece: OutputPiece;
  /** Size of the largest answer. */
  answeredBytes: number;
  readonly end: () => void;
}

interface Read {
  readonly fence: number;
  readonly from: number;
  readonly by: string | undefined;
  readonly done: (answer: Answer<OutputPiece>) => void;
}

/** Limit of the output that a node keeps. Each attempt also counts as `attemptBytes`. */
const [maxTotalBytes, attemptBytes] = [32 * 1024 * 1024, 512];
/** Limit of reads that wait for the answers of nodes. One token may have half. */
const maxOpen = 512;
/** Time for nodes to answer. */
const patienceMs = 1000;
/** Limit of the answers to one node, because a question is much smaller than its answer. */
const bytesPerSecond = 8 * 1024 * 1024;
/** Price of an answer with so many bytes of output. */
const priceOf = (bytes: number): number => 1024 + bytes;
const maxPrice = priceOf(maxOutputBytes);

/**
 * The last output of attempts, by their fences. It stays in the memory of the node that got it, until newer output
 * needs the room. A read asks all other nodes in one hop, and joins what they have.
 */
export class TaskOutputs {
  readonly #ports: OutputPorts;
  readonly #kept = new AgingMap<number, OutputPiece>();
  #totalBytes = 0;
  readonly #answers: Budgets<NodeId>;
  readonly #open = new Map<number, Open>();
  readonly #room = new Room<string | undefined>(maxOpen, Infinity);
  /**
   * The answers of the last second, and the largest possible ones to open reads, by token. Other nodes ignore questions
   * beyond their limit, whichever token has used it up. So a read waits in `#unasked` until its token has room here.
   */
  readonly #spent = new Room<string | undefined>(Infinity, bytesPerSecond);
  readonly #unasked = new Set<Read>();
  #last: number;

  constructor(ports: OutputPorts) {
    this.#ports = ports;
    this.#answers = new Budgets(ports.clock, bytesPerSecond);
    // Late answers to an earlier process must match no question.
    this.#last = ports.clock.unixMs() * 1000;
  }

  write(fence: number, { offset, text }: WrittenOutput): void {
    const before = this.#kept.get(fence) ?? noOutput;
    const piece = joined(before, pieceOf(offset ?? offsetAfter(before), text));
    this.#drop(fence);
    this.#kept.set(fence, piece);
    this.#totalBytes += attemptBytes + piece.bytes.length;
    while (this.#totalBytes > maxTotalBytes) this.#drop(this.#kept.oldest ?? fence);
  }

  /** Calls back with the output from an offset on, when all nodes have answered or the time is up. `by`: a token. */
  read(fence: number, from: number, done: (answer: Answer<OutputPiece>) => void, by?: string): void {
    if (this.#ports.heard().length === 0) return done({ ok: true, value: this.#restOf(fence, from) });
    if (!this.#room.take(by, 0))
      return done({ ok: false, failure: failure('overloaded', 'too many reads of output are waiting at this node; try again later') });
    this.#unasked.add({ fence, from, by, done });
    return this.#askMore();
  }

  #askMore(): void {
    for (const read of this.#unasked) {
      if (!this.#spent.take(read.by, maxPrice)) continue;
      this.#unasked.delete(read);
      this.#ask(read);
    }
  }

  #ask({ fence, from, by, done }: Read): void {
    const { clusterTag, heard, send, timers } = this.#ports;
    const [id, nodes] = [++this.#last, heard()];
    const end = (): void => {
      if (!this.#open.delete(id)) return;
      cancel();
      this.#room.free(by, 0);
      done({ ok: true, value: open.piece });
      this.#pay(by, priceOf(open.answeredBytes));
    };
    const cancel = timers.after(patienceMs, end);
    const open: Open = { unanswered: new Set(nodes), piece: this.#restOf(fence, from), answeredBytes: 0, end };
    this.#open.set(id, open);
    const frame = encodeOutput(clusterTag, { kind: 'ask', id, fence, from });
    for (const node of nodes) send(node, frame);
  }

  /** Frees what a read has not used at once, and its price after a second. */
  #pay(by: string | undefined, price: number): void {
    this.#spent.free(by, maxPrice - price, 0);
    this.#ports.timers.after(1000, () => {
      this.#spent.free(by, price);
      this.#askMore();
    });
    this.#askMore();
  }

  onFrame(from: NodeId, bytes: Uint8Array): void {
    const { clusterTag, send } = this.#ports;
    const frame = decodeOutput(clusterTag, bytes);
    if (frame?.kind === 'ask') {
      const piece = this.#restOf(frame.fence, frame.from);
      const answer = (): void => send(from, encodeOutput(clusterTag, { kind: 'piece', id: frame.id, ...piece }));
      this.#answers.serve(from, priceOf(piece.bytes.length), answer);
    } else if (frame !== undefined) {
      const open = this.#open.get(frame.id);
      if (open?.unanswered.delete(from) !== true) return;
      open.piece = joined(open.piece, frame);
      open.answeredBytes = Math.max(open.answeredBytes, frame.bytes.length);
      if (open.unanswered.size === 0) open.end();
    }
  }

  #restOf(fence: number, from: number): OutputPiece {
    return restOf(this.#kept.get(fence) ?? noOutput, from);
  }

  #drop(fence: number): void {
    const piece = this.#kept.get(fence);
    if (piece !== undefined && this.#kept.delete(fence)) this.#totalBytes -= attemptBytes + piece.bytes.length;
  }
}
