import { type Answer, failure } from '../../core/errors.ts';
import type { NodeId } from '../../core/ids.ts';
import type { Clock, Timers } from '../../core/time.ts';
import { Budgets } from '../../intake/budgets.ts';
import { SharedCapacity } from '../../intake/shared-capacity.ts';
import { maxOutputBytes } from '../../state/bounds.ts';
import { decodeOutput, encodeOutput, type OutputPiece } from '../../wire/output.ts';
import type { OutputKeeper } from './output-keeper.ts';

interface OutputPorts {
  readonly clusterTag: number;
  readonly own: Pick<OutputKeeper, 'pieceFrom'>;
  /** The other members that this node hears. */
  readonly heard: () => readonly NodeId[];
  readonly send: (to: NodeId, frame: Uint8Array) => void;
  readonly clock: Clock;
  readonly timers: Pick<Timers, 'after'>;
}

interface Open {
  readonly unanswered: Set<NodeId>;
  readonly pieces: OutputPiece[];
  /** Size of the largest answer. */
  answeredBytes: number;
  readonly end: () => void;
}

interface Read {
  readonly fence: number;
  readonly from: number;
  readonly by: string | undefined;
  readonly done: (answer: Answer<readonly OutputPiece[]>) => void;
}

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
 * Reads the output that nodes have in memory, which the history may not have yet. A read asks all other nodes in one
 * hop, because an agent may have sent its output to any.
 */
export class TaskOutputs {
  readonly #ports: OutputPorts;
  readonly #answers: Budgets<NodeId>;
  readonly #open = new Map<number, Open>();
  readonly #room = new SharedCapacity<string | undefined>(maxOpen, Infinity);
  /**
   * The answers of the last second, and the largest possible ones to open reads, by token. Other nodes ignore questions
   * beyond their limit, whichever token has used it up. So a read waits in `#unasked` until its token has room here.
   */
  readonly #spent = new SharedCapacity<string | undefined>(Infinity, bytesPerSecond);
  readonly #unasked = new Set<Read>();
  #last: number;

  constructor(ports: OutputPorts) {
    this.#ports = ports;
    this.#answers = new Budgets(ports.clock, bytesPerSecond);
    // Late answers to an earlier process must match no question.
    this.#last = ports.clock.unixMs() * 1000;
  }

  /** Calls back with each node's next piece, when all have answered or the time is up. `by`: a token. */
  read(fence: number, from: number, done: Read['done'], by?: string): void {
    if (this.#ports.heard().length === 0) return done({ ok: true, value: [this.#ports.own.pieceFrom(fence, from)] });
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
    const { clusterTag, own, heard, send, timers } = this.#ports;
    const id = ++this.#last;
    const nodes = heard();
    const end = (): void => {
      if (!this.#open.delete(id)) return;
      cancel();
      this.#room.free(by, 0);
      done({ ok: true, value: open.pieces });
      this.#pay(by, priceOf(open.answeredBytes));
    };
    const cancel = timers.after(patienceMs, end);
    const open: Open = { unanswered: new Set(nodes), pieces: [own.pieceFrom(fence, from)], answeredBytes: 0, end };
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
    const { clusterTag, own, send } = this.#ports;
    const frame = decodeOutput(clusterTag, bytes);
    if (frame?.kind === 'ask') {
      const piece = own.pieceFrom(frame.fence, frame.from);
      const answer = (): void => send(from, encodeOutput(clusterTag, { kind: 'piece', id: frame.id, ...piece }));
      this.#answers.serve(from, priceOf(piece.bytes.length), answer);
    } else if (frame !== undefined) {
      const open = this.#open.get(frame.id);
      if (open?.unanswered.delete(from) !== true) return;
      open.pieces.push(frame);
      open.answeredBytes = Math.max(open.answeredBytes, frame.bytes.length);
      if (open.unanswered.size === 0) open.end();
    }
  }
}
