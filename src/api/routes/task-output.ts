import { outputAnswer } from '../../contract/answers/task-output.ts';
import { outputQuery } from '../../contract/requests/task-output.ts';
import { taskParams } from '../../contract/requests/tasks.ts';
import type { ViewOf } from '../../contract/view.ts';
import type { NodeService } from '../../node/service.ts';
import { maxOutputBytes, maxOutputHeadBytes } from '../../state/bounds.ts';
import type { HistoryRecord } from '../../tasks/history-records.ts';
import { isHeld, type Task } from '../../tasks/task.ts';
import { AttemptOutput } from '../../wire/attempt-output.ts';
import { offsetAfter, type OutputPiece, textOfPiece } from '../../wire/output.ts';
import { TaskRecords } from '../past/task-records.ts';
import { findWork } from '../races.ts';
import { route, type Route } from '../route.ts';

/** A read's questions, enough for all that nodes may have. An agent that goes on writing must not prolong it. */
const maxQuestions = maxOutputHeadBytes / maxOutputBytes + 8;

export const taskOutputRoute = (node: NodeService): Route =>
  route({
    method: 'GET',
    path: '/v1/tasks/:id/output',
    cell: 'byName',
    needs: 'read',
    summary: 'The output of an attempt: its first 4 MiB and its last 64 KiB',
    params: taskParams,
    query: outputQuery,
    answers: { 200: outputAnswer },
    handle: async ({ params: { id }, query, by, read, signal, keep, turn }) => {
      await read(query.consistency);
      const { task, isArchived } = await findWork(node, id, { signal, by });
      // Read before the output: a client that sees the end of a task must also get its last words.
      const { state, fence: newest } = task;
      const records = new TaskRecords(node, { signal, by, turn });
      const fence = (await records.fenceOf(task, query)) ?? newest;
      const from = (query.fence ?? fence) === fence ? query.from : 0;
      const reading = new OutputReading(fence, from, keep);
      const ask = (offset: number) => node.readOutput(fence, offset, { signal, by });
      // A client that follows a running attempt asks often, and the history rarely has anything for it.
      const isFollowing = from > 0 && fence === newest && isHeld(state);
      if (isFollowing) await reading.addRecent(ask);
      if (fence > 0 && !(isFollowing && reading.isWhole)) {
        await reading.addStored(records, task);
        await reading.addRecent(ask);
      }
      const isNewRun = fence > 0 && fence !== query.fence && query.attemptFence === undefined;
      const runs = isNewRun ? await records.runsBefore(task, fence) : [];
      const earlierRuns = runs.length === 0 ? undefined : runs;
      await turn();
      return { body: { id, state, fence, ...reading.view(), earlierRuns, archived: isArchived || undefined, gaps: records.gaps } };
    },
  });

/** Puts together the output of one attempt from an offset on. */
class OutputReading {
  readonly #output = new AttemptOutput();
  readonly #fence: number;
  readonly #from: number;
  readonly #keep: (bytes: number) => void;

  constructor(fence: number, from: number, keep: (bytes: number) => void) {
    this.#fence = fence;
    this.#from = from;
    this.#keep = keep;
  }

  get isWhole(): boolean {
    return this.#output.firstMissing(this.#from) === this.#output.end;
  }

  /** Adds what the history has. */
  async addStored(records: TaskRecords, task: Task): Promise<void> {
    const where = (each: HistoryRecord): boolean =>
      each.kind === 'output' && each.fence === this.#fence && each.offset + each.length > this.#from;
    await records.of(task, { full: true, where }, (record) => {
      if (record.kind === 'output') this.#output.add(record);
      return 'next';
    });
    this.#keep(this.#output.size);
  }

  /** Adds what it lacks from the memory of nodes, piece by piece. */
  async addRecent(ask: (offset: number) => Promise<readonly OutputPiece[]>): Promise<void> {
    for (let [offset, left] = [this.#from, maxQuestions]; left > 0; left--) {
      const [pieces, before] = [await ask(this.#output.firstMissing(offset)), this.#output.size];
      for (const piece of pieces) this.#output.add(piece);
      this.#keep(this.#output.size - before);
      const ends = pieces.filter(({ bytes }) => bytes.length > 0).map(offsetAfter);
      if (ends.length === 0) return;
      offset = Math.min(...ends);
    }
  }

  view(): Pick<ViewOf<typeof outputAnswer>, 'offset' | 'end' | 'text' | 'earlier'> {
    const parts = this.#output
      .piecesFrom(this.#from)
      .map((each) => ({ offset: each.offset, end: offsetAfter(each), text: textOfPiece(each) }));
    const last = parts.pop() ?? { offset: this.#from, end: this.#from, text: '' };
    return { ...last, earlier: parts.length === 0 ? undefined : parts };
  }
}
