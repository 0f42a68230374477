import type { NodeService } from '../../node/service.ts';
import { maxOutputBytes, maxOutputHeadBytes } from '../../state/bounds.ts';
import type { HistoryRecord } from '../../tasks/history-records.ts';
import { AttemptOutput } from '../../wire/attempt-output.ts';
import { offsetAfter } from '../../wire/output.ts';
import type { ReadBounds, RecordedTask, TaskRecords } from './task-records.ts';

/** A read's questions, enough for all that nodes may have. An agent that goes on writing must not prolong it. */
const maxQuestions = maxOutputHeadBytes / maxOutputBytes + 8;

interface OutputSources {
  readonly node: Pick<NodeService, 'readOutput'>;
  readonly records: TaskRecords;
  readonly bounds: ReadBounds;
  /** Counts the bytes that a reading holds. */
  readonly keep: (bytes: number) => void;
}

/** Puts together the output of one run of a task from an offset on, from the history and the memory of nodes. */
export class OutputReading {
  readonly output = new AttemptOutput();
  readonly #sources: OutputSources;
  readonly #fence: number;
  readonly #from: number;

  constructor(sources: OutputSources, fence: number, from: number) {
    this.#sources = sources;
    this.#fence = fence;
    this.#from = from;
  }

  /** @param isRepeated the run goes on, and was read a moment ago. The history rarely has anything for such a read. */
  async read(task: RecordedTask, isRepeated: boolean): Promise<void> {
    if (isRepeated) await this.#addRecent();
    if (isRepeated && this.output.firstMissing(this.#from) >= this.output.end) return;
    await this.#addStored(task);
    await this.#addRecent();
  }

  async #addStored(task: RecordedTask): Promise<void> {
    const where = (each: HistoryRecord): boolean =>
      each.kind === 'output' && each.fence === this.#fence && each.offset + each.length > this.#from;
    await this.#sources.records.of(task, { full: true, where }, (record) => {
      if (record.kind === 'output') this.output.add(record);
      return 'next';
    });
    this.#sources.keep(this.output.size);
  }

  /** Adds what it lacks from the memory of nodes, piece by piece. */
  async #addRecent(): Promise<void> {
    const { node, bounds, keep } = this.#sources;
    let offset = this.#from;
    for (let left = maxQuestions; left > 0; left--) {
      const pieces = await node.readOutput(this.#fence, this.output.firstMissing(offset), bounds);
      const before = this.output.size;
      for (const piece of pieces) this.output.add(piece);
      keep(this.output.size - before);
      const ends = pieces.filter(({ bytes }) => bytes.length > 0).map(offsetAfter);
      if (ends.length === 0) return;
      offset = Math.min(...ends);
    }
  }
}
