import {
  type endAnswer,
  endsAnswer,
  endsQuery,
  eraseBody,
  erasedAnswer,
  historyFileQuery,
  historySettingsAnswer,
  historySettingsBody,
  taskHistoryAnswer,
} from '../../contract/history.ts';
import { noQuery, readQuery } from '../../contract/requests/general.ts';
import { taskParams } from '../../contract/requests/tasks.ts';
import type { ViewOf } from '../../contract/view.ts';
import { taskId } from '../../core/ids.ts';
import { hasInstructions, type Instructions, instructionsLength } from '../../core/instructions.ts';
import { type EndScan, type EndVisitor, type RecordVisitor, type Sequel, sequelOf } from '../../history/queries.ts';
import { positionsIn } from '../../history/stretches.ts';
import type { NodeService, TokenBounds } from '../../node/service.ts';
import type { CommandOf } from '../../state/commands.ts';
import { attemptIn, type HistoryRecord } from '../../tasks/history-records.ts';
import { maxErasedAtOnce } from '../../tasks/history-table.ts';
import { instructionsOf } from '../../tasks/instructions.ts';
import { errorLength, isTerminal, needsLength, type Task } from '../../tasks/task.ts';
import { absenceOfTask } from '../find-task.ts';
import { attemptView, endView, gapsView, wholeEndView } from '../history-views.ts';
import { indexHeader, resultOf, route, type Route } from '../route.ts';
import { dateOf, instructionsView, maxPageText, weightOfTask } from '../views.ts';

type Past = ViewOf<typeof taskHistoryAnswer>;

export const historyRoutes = (node: NodeService): Route[] => [
  route({
    method: 'GET',
    path: '/v1/history',
    cell: 'listTasksByEnd',
    needs: 'read',
    summary: 'The ends of tasks, in the order of their times; a task that was retried has several',
    query: endsQuery,
    answers: { 200: endsAnswer },
    handle: async ({ query: { consistency, limit, ...scan }, read, signal, by }) => {
      await read(consistency);
      return { body: await pageOfEnds(node, scan, limit, { signal, by }) };
    },
  }),
  route({
    method: 'GET',
    path: '/v1/history/tasks/:id',
    cell: 'byName',
    needs: 'read',
    summary: 'Every end, attempt and file of the tasks with this id',
    params: taskParams,
    query: readQuery,
    answers: { 200: taskHistoryAnswer },
    handle: async ({ params: { id }, query: { consistency }, read, signal, by }) => {
      await read(consistency);
      return { body: await pastOf(node, id, { signal, by }) };
    },
  }),
  route({
    method: 'GET',
    path: '/v1/history/settings',
    cell: 'own',
    needs: 'read',
    summary: "The history's settings, and its status at this node",
    query: readQuery,
    answers: { 200: historySettingsAnswer },
    handle: async ({ query: { consistency }, read, signal, by }) => {
      await read(consistency);
      return { body: await settingsOf(node, { signal, by }) };
    },
  }),
  route({
    method: 'PUT',
    path: '/v1/history/settings',
    cell: { all: 'write' },
    needs: 'admin',
    summary: 'Change the given settings of the history',
    query: noQuery,
    body: historySettingsBody,
    answers: { 200: historySettingsAnswer },
    handle: async ({ body: { keepMs, floorTs }, idempotencyKey, submit, signal, by }) => {
      const { index } = resultOf(await submit({ op: 'PutHistory', keepMs, floorTs }, idempotencyKey));
      return { headers: indexHeader(index), body: await settingsOf(node, { signal, by }) };
    },
  }),
  route({
    method: 'POST',
    path: '/v1/history/erase',
    cell: 'eraseHistory',
    needs: 'admin',
    summary: 'Erase ended tasks from the state, the history and the disks; all of them or none',
    query: noQuery,
    body: eraseBody,
    answers: { 200: erasedAnswer },
    handle: async ({ body, idempotencyKey, submit, read, signal, by }) => {
      const ids = [...new Set(body.ids)].map((id) => ({ task: taskId(id) }));
      await read('linearizable');
      // They come first, because only the records of their races name them.
      const runners = await runnersAmong(node, ids, { signal, by });
      for (let at = 0; at < runners.length; at += maxErasedAtOnce)
        resultOf(await submit({ op: 'EraseTasks', ids: runners.slice(at, at + maxErasedAtOnce) }));
      const { index } = resultOf(await submit({ op: 'EraseTasks', ids }, idempotencyKey));
      return { headers: indexHeader(index), body: { erased: ids.length, index } };
    },
  }),
  route({
    method: 'GET',
    path: '/v1/history/file',
    cell: 'own',
    needs: 'admin',
    summary: 'The history up to a snapshot, as a checksummed file',
    isStream: true,
    query: historyFileQuery,
    answers: { 200: 'application/octet-stream' },
    handle: async ({ query, read, signal, by }) => {
      await read('linearizable');
      return {
        contentType: 'application/octet-stream',
        body: await node.history.file(query, { signal, by }),
      };
    },
  }),
];

type Erased = CommandOf<'EraseTasks'>['ids'];

/** All runners that the races among these tasks have had, which hold copies of their payloads and results. */
async function runnersAmong(node: NodeService, ids: Erased, bounds: TokenBounds): Promise<Erased> {
  const known = ids.flatMap(({ task }) => node.state().tasks.get(task) ?? []);
  // The erasure will be refused as a whole.
  if (known.some(({ state }) => !isTerminal(state))) return [];
  const runners = new Set(known.flatMap(({ extras }) => extras?.runners ?? []));
  const take: RecordVisitor = (record) => {
    if (record.kind === 'end') for (const runner of record.task.extras?.runners ?? []) runners.add(runner);
    return 'next';
  };
  for (const { task } of ids)
    await node.history.lookup({ key: task, order: 'newest', full: true, where: ({ kind }) => kind === 'end' }, take, bounds);
  return Array.from(runners, (task) => ({ task }));
}

/** About the characters of an item's small fields. */
const itemText = 1000;

const weightOfEnd = (task: Task, full: boolean): number => itemText + (full ? weightOfTask(task) + errorLength(task) : needsLength(task));

async function pageOfEnds(node: NodeService, scan: EndScan, limit: number, bounds: TokenBounds): Promise<ViewOf<typeof endsAnswer>> {
  const items: ViewOf<typeof endAnswer>[] = [];
  let weight = 0;
  let last = 0;
  const take: EndVisitor = (end, sequel) => {
    const instructions = scan.full ? batchInstructions(node, end.task) : undefined;
    weight += weightOfEnd(end.task, scan.full) + instructionsLength(instructions);
    if (weight > maxPageText && items.length > 0) return 'stop';
    last = end.position;
    // With cells, a merged page may end after any item.
    items.push(
      Object.assign(endView(node, end, sequel, scan.full), instructionsView(instructions), { position: node.cells && String(last) }),
    );
    return items.length < limit ? 'next' : 'stop';
  };
  const { cursor, gaps } = await node.history.scan(scan, take, bounds);
  return { items, cursor: (weight > maxPageText ? last : cursor)?.toString(), gaps: gapsView(gaps) };
}

/** The last piece of a file stands for it. */
const isListed = (record: HistoryRecord): boolean => record.kind !== 'output' && (record.kind !== 'file' || record.sha256 !== undefined);

/** The prompt and schema that a batch keeps for its row. The replay of an export needs them; summaries lack them. */
const batchInstructions = (node: NodeService, task: Task): Instructions | undefined =>
  hasInstructions(task.extras) ? undefined : instructionsOf(node.state(), task);

async function pastOf(node: NodeService, id: string, bounds: TokenBounds): Promise<Past> {
  const ends: Past['ends'][number][] = [];
  const attempts: Past['attempts'][number][] = [];
  const files: Past['files'][number][] = [];
  const sequels = new Map<number, Sequel>();
  let weight = 0;
  const take: RecordVisitor = (record) => {
    const attempt = attemptIn(record);
    if (attempt !== undefined) attempts.unshift(attemptView(record, attempt));
    const instructions = record.kind === 'end' ? batchInstructions(node, record.task) : undefined;
    if (record.kind === 'retried') sequels.set(record.endedTs, sequelOf(record, sequels.get(record.endedTs)));
    else if (record.kind === 'end')
      ends.unshift({ ...wholeEndView(node, record, sequels.get(record.ts)), ...instructionsView(instructions) });
    else if (record.kind === 'file' && record.sha256 !== undefined) {
      const { createdIndex, fence, name, offset, length, sha256, ts } = record;
      files.unshift({ createdIndex, fence, name, bytes: offset + length, sha256, attachedAt: dateOf(ts) });
    }
    weight +=
      (record.kind === 'end' ? weightOfEnd(record.task, true) + instructionsLength(instructions) : itemText) +
      (attempt?.error?.length ?? 0) +
      (attempt?.stack?.length ?? 0);
    return weight < maxPageText ? 'next' : 'stop';
  };
  const { cursor, gaps } = await node.history.lookup({ key: id, order: 'newest', full: true, where: isListed }, take, bounds);
  if (ends.length + attempts.length + files.length === 0 && node.state().tasks.get(taskId(id)) === undefined)
    throw absenceOfTask(node, id, gaps);
  return { id, ends, attempts, files, isCut: cursor === undefined ? undefined : true, gaps: gapsView(gaps) };
}

async function settingsOf(node: NodeService, bounds: TokenBounds): Promise<ViewOf<typeof historySettingsAnswer>> {
  const { covered, gaps, cutTs, ...rest } = await node.history.report(bounds);
  const { keepMs, floorTs, fromIndex, erasures } = node.state().history;
  const status = {
    node: node.status().name,
    ...rest,
    records: positionsIn(covered),
    oldestAt: dateOf(covered[0]?.firstTs),
    newestAt: dateOf(covered.at(-1)?.lastTs),
    gaps: gapsView(gaps) ?? [],
    missingRecords: positionsIn(gaps),
    cutAt: dateOf(cutTs),
  };
  return { keepMs, floorTs, fromIndex, erasures: erasures.size, status };
}
