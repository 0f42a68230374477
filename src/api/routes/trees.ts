import * as z from 'zod';
import { failure, QuorateError } from '../../core/errors.ts';
import { taskId } from '../../core/ids.ts';
import type { NodeService } from '../../node/service.ts';
import { byCreation, type Task, taskStates } from '../../tasks/task.ts';
import { answerParts } from '../answers.ts';
import { route, type Route } from '../route.ts';
import { taskParams, readQuery } from '../schemas.ts';

/** Limits on each side of a task: of the tasks in an answer, and of the edges that are followed for it. */
const [maxTasks, maxEdges] = [1000, 50_000];
const maxListedEdges = 10_000;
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
  edges: z.array(z.object({ from: text, to: text })).describe('all among these tasks: `to` runs after `from`'),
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
      const after = reach(task, (later) => (later.extras?.after ?? []).flatMap((each) => tasks.predecessor(later, each) ?? []));
      const blocks = reach(task, function* (before) {
        for (const edge of tasks.graph.after(before)) yield edge.task;
      });
      const edges = edgesAmong([task, ...[...after.items, ...blocks.items].flatMap((each) => tasks.get(each.id) ?? [])]);
      const isCut = after.isCut || blocks.isCut || edges.length === maxListedEdges;
      return { body: { task: viewOf(task, undefined), after: after.items, blocks: blocks.items, edges, isCut } };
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

function edgesAmong(tasks: readonly Task[]): readonly { readonly from: string; readonly to: string }[] {
  const byId = new Map(tasks.map((task) => [task.id, task]));
  const edges: { from: string; to: string }[] = [];
  for (const task of tasks)
    for (const from of task.extras?.after ?? [])
      if (byCreation(byId.get(from) ?? task, task) < 0 && edges.push({ from, to: task.id }) === maxListedEdges) return edges;
  return edges;
}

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
