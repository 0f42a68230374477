import { outputAnswer } from '../../contract/answers/task-output.ts';
import { outputQuery } from '../../contract/requests/task-output.ts';
import { taskParams } from '../../contract/requests/tasks.ts';
import { failure, QuorateError } from '../../core/errors.ts';
import { taskId } from '../../core/ids.ts';
import type { NodeService } from '../../node/service.ts';
import { noOutput, offsetAfter, textOfPiece } from '../../wire/output.ts';
import { route, type Route } from '../route.ts';

export const taskOutputRoute = (node: NodeService): Route =>
  route({
    method: 'GET',
    path: '/v1/tasks/:id/output',
    needs: 'read',
    summary: "The last 64 KiB of the output of a task's newest attempt. Volatile: it is only in the memory of one node",
    params: taskParams,
    query: outputQuery,
    answers: { 200: outputAnswer },
    handle: async ({ params: { id }, query, by, read, signal }) => {
      await read(query.consistency);
      const task = node.state().tasks.get(taskId(id));
      if (task === undefined) throw new QuorateError(failure('unknown_task', `there is no task ${id}`));
      // Read before the output: a client that sees the end of a task must also get its last words.
      const { state, fence } = task;
      const from = (query.fence ?? fence) === fence ? query.from : 0;
      const found = fence === 0 ? noOutput : await node.readOutput(fence, from, { signal, by });
      const piece = found.bytes.length === 0 ? { ...noOutput, offset: from } : found;
      return { body: { id, state, fence, offset: piece.offset, end: offsetAfter(piece), text: textOfPiece(piece) } };
    },
  });
