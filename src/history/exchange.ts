import type { NodeId } from '../core/ids.ts';
import { type Routine, runRoutine } from '../storage/routine.ts';
import { type Block, decodeBlock, encodeBlock, type RecordStretch } from '../wire/history-block.ts';
import {
  decodeHistoryFrame,
  encodeHistoryFrame,
  type HistoryCoverage,
  type HistoryFrame,
  type HistoryQuestion,
  type HistoryReply,
} from '../wire/history.ts';
import { coverageAt, lastBlockIn } from './coverage.ts';
import type { HistoryWriter } from './history-writer.ts';
import type { HistoryContext } from './ports.ts';

/** The questions and answers between the histories of two nodes. */
export class HistoryExchange {
  readonly #context: HistoryContext;
  readonly #historyWriter: Pick<HistoryWriter, 'opened'>;
  #nextId = 0;
  readonly #asked = new Map<number, { readonly peer: NodeId; readonly end: (reply: HistoryReply) => void }>();
  /** Peers for which a block is being read, or waits. Each gets one at a time. */
  readonly #serving = new Set<NodeId>();

  constructor(context: HistoryContext, historyWriter: Pick<HistoryWriter, 'opened'>) {
    this.#context = context;
    this.#historyWriter = historyWriter;
  }

  /** The coverage of each member that is heard and answers in time. */
  *survey(): Routine<Map<NodeId, HistoryCoverage>> {
    const peers = this.#context.heard();
    const found = new Map<NodeId, HistoryCoverage>();
    let left = peers.length;
    if (left === 0) return found;
    yield (resume) => {
      const take = (peer: NodeId, reply: HistoryReply): void => {
        if (reply.kind === 'coverage') found.set(peer, reply);
        if (--left === 0) resume();
      };
      for (const peer of peers) this.#ask(peer, { kind: 'survey' }, this.#context.limits.surveyMs, (reply) => take(peer, reply));
    };
    return found;
  }

  /** The peer's records at the end of a stretch; undefined if it sends none. */
  *fetch(peer: NodeId, { from, to }: RecordStretch): Routine<Block | undefined> {
    let block: Block | undefined;
    yield (resume) =>
      this.#ask(peer, { kind: 'fetch', from, to }, this.#context.limits.fetchMs, (reply) => {
        block = reply.kind === 'block' ? blockIn(reply.bytes) : undefined;
        resume();
      });
    return block?.to === to && block.from >= from ? block : undefined;
  }

  onFrame(from: NodeId, bytes: Uint8Array): void {
    const frame = decodeHistoryFrame(this.#context.clusterTag, bytes);
    if (frame === undefined) return;
    if (frame.kind === 'survey' || frame.kind === 'fetch')
      runRoutine(this.#answer(from, frame), (outcome) =>
        this.#send(from, { id: frame.id, ...('value' in outcome ? outcome.value : none) }),
      );
    else if (this.#asked.get(frame.id)?.peer === from) this.#asked.get(frame.id)?.end(frame);
  }

  /** Ends the open questions, and with them their timers. */
  stop(): void {
    for (const { end } of this.#asked.values()) end(none);
  }

  *#answer(peer: NodeId, question: HistoryQuestion): Routine<HistoryReply> {
    const { isSound, timers, limits } = this.#context;
    yield* this.#historyWriter.opened();
    if (!isSound()) return none;
    if (question.kind === 'survey') return { kind: 'coverage', ...coverageAt(this.#context) };
    if (this.#serving.has(peer)) return none;
    this.#serving.add(peer);
    try {
      const block = yield* lastBlockIn(this.#context, question);
      if (block === undefined) return none;
      const bytes = encodeBlock(block);
      yield (resume) => void timers.after((1000 * bytes.length) / limits.copiedBytesPerSecond, resume);
      return { kind: 'block', bytes };
    } finally {
      this.#serving.delete(peer);
    }
  }

  #ask(peer: NodeId, question: HistoryQuestion, withinMs: number, done: (reply: HistoryReply) => void): void {
    const id = this.#nextId++;
    const end = (reply: HistoryReply): void => {
      cancel();
      this.#asked.delete(id);
      done(reply);
    };
    const cancel = this.#context.timers.after(withinMs, () => end(none));
    this.#asked.set(id, { peer, end });
    this.#send(peer, { id, ...question });
  }

  #send(to: NodeId, frame: HistoryFrame): void {
    this.#context.send(to, encodeHistoryFrame(this.#context.clusterTag, frame));
  }
}

const none = { kind: 'none' } as const;

function blockIn(bytes: Uint8Array): Block | undefined {
  try {
    return decodeBlock(bytes);
  } catch {
    return undefined;
  }
}
