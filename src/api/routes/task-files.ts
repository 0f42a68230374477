import { attachedAnswer } from '../../contract/answers/task-output.ts';
import { attachQuery, attemptQuery, fileBody, fileParams } from '../../contract/requests/task-output.ts';
import { bytesType, emptyBytes } from '../../core/bytes.ts';
import { taskId } from '../../core/ids.ts';
import type { NodeService } from '../../node/service.ts';
import { fileBounds } from '../../state/bounds.ts';
import { readFile, digestOfFile } from '../past/read-file.ts';
import { TaskRecords } from '../past/task-records.ts';
import { findWork, refuseRace } from '../races.ts';
import { indexHeader, resultOf, route, type Route } from '../route.ts';

export const taskFileRoutes = (node: NodeService): Route[] => [
  route({
    method: 'PUT',
    path: '/v1/tasks/:id/files/:name',
    cell: 'byName',
    needs: 'work',
    summary: 'Attach a file to an attempt, as the holder of the task; a repeat has no effect',
    params: fileParams,
    query: attachQuery,
    body: fileBody,
    maxUploadBytes: fileBounds.bytes,
    answers: { 200: attachedAnswer },
    handle: async ({ params: { id, name }, query: { fence }, body = emptyBytes, submit }) => {
      const file = { op: 'AttachFile', task: taskId(id), fence, name, size: body.length, sha256: digestOfFile(body) } as const;
      // One piece at a time, so that the commands of others get in between.
      for (let offset = 0; ; offset += fileBounds.pieceBytes) {
        const bytes = body.subarray(offset, offset + fileBounds.pieceBytes);
        const { index } = resultOf(await submit({ ...file, offset, bytes }));
        if (offset + bytes.length === file.size)
          return { headers: indexHeader(index), body: { name, bytes: file.size, sha256: file.sha256 } };
      }
    },
  }),
  route({
    method: 'GET',
    path: '/v1/tasks/:id/files/:name',
    cell: 'byName',
    needs: 'read',
    summary: 'Download a file, by default of the newest attempt that has one with this name',
    params: fileParams,
    query: attemptQuery,
    answers: { 200: bytesType },
    handle: async ({ params: { id, name }, query, by, read, signal, turn }) => {
      await read(query.consistency);
      const { task } = await findWork(node, id, { signal, by });
      refuseRace(task);
      const records = new TaskRecords(node, { signal, by, turn });
      const body = await readFile(records, task, name, await records.fenceOf(task, query));
      // No name has a character that needs an escape.
      return { headers: { 'content-disposition': `attachment; filename="${name}"` }, body };
    },
  }),
];
