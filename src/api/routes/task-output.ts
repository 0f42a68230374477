import * as z from 'zod';
import { failure, QuorateError } from '../../core/errors.ts';
import { taskId } from '../../core/ids.ts';
import type { NodeService } from '../../node/service.ts';
import { taskStates } from '../../tasks/task.ts';
import { offsetAfter, noOutput, textOfPiece } from '../../wire/output.ts';
import { route, type Route } from '../route.ts';
import { taskParams, readQuery } from '../schemas.ts';

const whole = z.coerce.number().int().min(0).max(Number.MAX_SAFE_INTEGER);

const outputQuery = readQuery.extend({
  from: whole.default(0).describe('the `end` of an earlier answer'),
  fence: whole.optional().describe('the `fence` of that answer; if the task has another one now, `from` is ignored'),
});

const outputAnswer = z.object({
  id: z.string(),
  state: z.enum(taskStates),
  fence: z.int().describe('of the newest attempt; 0 before the first'),
  offset: z.int().describe("bytes of the attempt's output before `text`"),
  end: z.int().describe('the same after `text`'),
  text: z.string(),
});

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
