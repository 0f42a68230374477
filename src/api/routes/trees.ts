import * as z from 'zod';
import { failure, QuorateError } from '../../core/errors.ts';
import { taskId } from '../../core/ids.ts';
import type { NodeService } from '../../node/service.ts';
import { type Task, taskStates } from '../../tasks/task.ts';
import { answerParts } from '../answers.ts';
import { route, type Route } from '../route.ts';
import { taskParams, readQuery } from '../schemas.ts';

/** Limits on each side of a task: of the tasks in an answer, and of the edges that are followed for it. */
const [maxTasks, maxEdges] = [1000, 50_000];
/** Characters of a title in an answer. */
const maxTitleLength = 80;

const text = z.string();
const treeTask = answerParts.named(
  'TreeTask',
  z.object({
    id: text,
    type: text,
    state: z.enum(taskStates),
    agent: text.optional(),
    title: text.optional().describe(`its first ${maxTitleLength} characters`),
    via: text.optional().describe('its neighbour on a shortest path to the task of the request'),
  }),
);
const treeAnswer = z.object({
  task: treeTask,
  after: z.array(treeTask).describe('its predecessors and theirs, the nearest first'),
  blocks: z.array(treeTask).describe('the tasks that still wait for it, directly or through others, the nearest first'),
  isCut: z.boolean().describe('there may be more'),
});

/** The graph around a task, in one request: a chain of 1,000 tasks would otherwise take 1,000, one after another. */
export const treeRoutes = (node: NodeService): Route[] => [
  route({
    method: 'GET',
    path: '/v1/tasks/:id/tree',
    needs: 'read',
    summary: `Up to ${maxTasks} predecessors of a task, and as many tasks that wait for it`,
    params: taskParams,
    query: readQuery,
    answers: { 200: treeAnswer },
    handle: async ({ params: { id }, query: { consistency }, read }) => {
      await read(consistency);
      const { tasks } = node.state();
      const task = tasks.get(taskId(id));
      if (task === undefined) throw new QuorateError(failure('unknown_task', `there is no task ${id}`));
      const after = reach(task, ({ extras }) => (extras?.after ?? []).flatMap((each) => tasks.get(each) ?? []));
      const blocks = reach(task, function* (before) {
        for (const edge of tasks.graph.after(before)) yield edge.task;
      });
      return { body: { task: viewOf(task, undefined), after: after.items, blocks: blocks.items, isCut: after.isCut || blocks.isCut } };
    },
  }),
];

const viewOf = ({ id, type, state, agent, extras }: Task, via: Task | undefined) => ({
  id,
  type,
  state,
  agent,
  title:
    extras?.title &&
    Array.from(extras.title.slice(0, 2 * maxTitleLength))
      .slice(0, maxTitleLength)
      .join(''),
  via: via?.id,
});

/** Walks the graph in one direction, breadth first. */
function reach(root: Task, neighboursOf: (task: Task) => Iterable<Task>) {
  const seen = new Set([root]);
  const items: ReturnType<typeof viewOf>[] = [];
  let edges = 0;
  for (const via of seen)
    for (const task of neighboursOf(via)) {
      if (++edges > maxEdges) return { items, isCut: true };
      if (seen.has(task)) continue;
      if (items.length === maxTasks) return { items, isCut: true };
      seen.add(task);
      items.push(viewOf(task, via));
    }
  return { items, isCut: false };
}
