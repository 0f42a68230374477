import { outputAnswer } from '../../contract/answers/task-output.ts';
import { outputQuery } from '../../contract/requests/task-output.ts';
import { taskParams } from '../../contract/requests/tasks.ts';
import type { ViewOf } from '../../contract/view.ts';
import type { NodeService } from '../../node/service.ts';
import { isHeld } from '../../tasks/task.ts';
import type { AttemptOutput } from '../../wire/attempt-output.ts';
import { offsetAfter, textOfPiece } from '../../wire/output.ts';
import { OutputReading } from '../past/output-reading.ts';
import { TaskRecords } from '../past/task-records.ts';
import { findWork } from '../races.ts';
import { route, type Route } from '../route.ts';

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
      const bounds = { signal, by, turn };
      const records = new TaskRecords(node, bounds);
      const fence = (await records.fenceOf(task, query)) ?? newest;
      const from = (query.fence ?? fence) === fence ? query.from : 0;
      const reading = new OutputReading({ node, records, bounds, keep }, fence, from);
      if (fence > 0) await reading.read(task, from > 0 && fence === newest && isHeld(state));
      const isNewRun = fence > 0 && fence !== query.fence && query.attemptFence === undefined;
      const runs = isNewRun ? await records.runsBefore(task, fence) : [];
      const earlierRuns = runs.length === 0 ? undefined : runs;
      await turn();
      return {
        body: { id, state, fence, ...viewOf(reading.output, from), earlierRuns, archived: isArchived || undefined, gaps: records.gaps },
      };
    },
  });

function viewOf(output: AttemptOutput, from: number): Pick<ViewOf<typeof outputAnswer>, 'offset' | 'end' | 'text' | 'earlier'> {
  const parts = output.piecesFrom(from).map((each) => ({ offset: each.offset, end: offsetAfter(each), text: textOfPiece(each) }));
  const last = parts.pop() ?? { offset: from, end: from, text: '' };
  return { ...last, earlier: parts.length === 0 ? undefined : parts };
}
