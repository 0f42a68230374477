import { AgingMap } from '../core/aging-map.ts';
import type { Clock, Timers } from '../core/clock.ts';
import { type Answer, failure } from '../core/errors.ts';
import type { NodeId } from '../core/ids.ts';
import { Budgets } from '../intake/budgets.ts';
import { Room } from '../intake/room.ts';
import { decodeOutput, encodeOutput, offsetAfter, joined, noOutput, type OutputPiece, pieceOf, restOf } from '../wire/output.ts';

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
  readonly end: () => void;
}

/** Limit of the output that a node keeps. Each attempt also counts as `attemptBytes`. */
const [maxTotalBytes, attemptBytes] = [32 * 1024 * 1024, 512];
/** Limit of reads that wait for the answers of nodes. One token may have half. */
const maxOpen = 512;
/** Time for nodes to answer. */
const patienceMs = 1000;
/** Limit of the answers to one node, because a question is much smaller than its answer. */
const kibibytesPerSecond = 8192;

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
  #last: number;

  constructor(ports: OutputPorts) {
    this.#ports = ports;
    this.#answers = new Budgets(ports.clock, kibibytesPerSecond);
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
    const { clusterTag, heard, send, timers } = this.#ports;
    const [nodes, own] = [heard(), this.#restOf(fence, from)];
    if (nodes.length === 0) return done({ ok: true, value: own });
    if (!this.#room.take(by, 0))
      return done({ ok: false, failure: failure('overloaded', 'too many reads of output are waiting at this node; try again later') });
    const id = ++this.#last;
    const end = (): void => {
      cancel();
      if (this.#open.delete(id)) this.#room.free(by, 0);
      done({ ok: true, value: open.piece });
    };
    const cancel = timers.after(patienceMs, end);
    const open: Open = { unanswered: new Set(nodes), piece: own, end };
    this.#open.set(id, open);
    const frame = encodeOutput(clusterTag, { kind: 'ask', id, fence, from });
    for (const node of nodes) send(node, frame);
    return undefined;
  }

  onFrame(from: NodeId, bytes: Uint8Array): void {
    const { clusterTag, send } = this.#ports;
    const frame = decodeOutput(clusterTag, bytes);
    if (frame?.kind === 'ask') {
      const piece = this.#restOf(frame.fence, frame.from);
      const answer = (): void => send(from, encodeOutput(clusterTag, { kind: 'piece', id: frame.id, ...piece }));
      this.#answers.serve(from, 1 + piece.bytes.length / 1024, answer);
    } else if (frame !== undefined) {
      const open = this.#open.get(frame.id);
      if (open?.unanswered.delete(from) !== true) return;
      open.piece = joined(open.piece, frame);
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
