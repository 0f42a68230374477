import { flowAnswer, treeAnswer, treeTitleLength } from '../../contract/answers/trees.ts';
import { readQuery } from '../../contract/requests/general.ts';
import { taskParams } from '../../contract/requests/tasks.ts';
import type { ViewOf } from '../../contract/view.ts';
import { failure, QuorateError } from '../../core/errors.ts';
import { taskId } from '../../core/ids.ts';
import type { NodeService } from '../../node/service.ts';
import { byCreation, type Task } from '../../tasks/task.ts';
import { findTask } from '../find-task.ts';
import type { FamilyMember } from '../follow/family-member.ts';
import { Family } from '../follow/family.ts';
import { attemptsView, FlowSearch, maxFlowTasks } from '../past/flow.ts';
import { TaskRecords } from '../past/task-records.ts';
import { route, type Route } from '../route.ts';
import { dateOf } from '../views.ts';

/** Limit of the tasks in an answer, on each side of a task. */
const maxTasks = 1000;
/** Limit of the edges that are followed for each side. */
const maxEdges = 50_000;
const maxListedEdges = 10_000;

/** The graph around a task, in one request: a chain of 1,000 tasks would otherwise take 1,000, one after another. */
export const treeRoutes = (node: NodeService): Route[] => [
  route({
    method: 'GET',
    path: '/v1/tasks/:id/tree',
    cell: 'byName',
    needs: 'read',
    summary: `Up to ${maxTasks} predecessors of a task, as many tasks that wait for it, and as many descendants`,
    params: taskParams,
    query: readQuery,
    answers: { 200: treeAnswer },
    handle: async ({ params: { id }, query: { consistency }, by, read, signal, turn }) => {
      await read(consistency);
      const { tasks } = node.state();
      const task = tasks.get(taskId(id));
      if (task === undefined) throw new QuorateError(failure('unknown_task', `there is no task ${id}`));
      const after = reach(task, (later) => (later.extras?.after ?? []).flatMap((each) => tasks.predecessor(later, each) ?? []));
      const blocks = reach(task, function* (before) {
        for (const edge of tasks.graph.after(before)) yield edge.task;
      });
      const edges = edgesAmong([task, ...[...after.items, ...blocks.items].flatMap((each) => tasks.get(each.id) ?? [])]);
      const own = viewOf(task, undefined);
      const family = new Family(node, new TaskRecords(node, { signal, by, turn }), task);
      await family.refresh(maxTasks + 1).finally(() => family.close());
      const [, ...descendants] = family.members;
      const children = descendants.slice(0, maxTasks).map(childView);
      const isCut = after.isCut || blocks.isCut || edges.length === maxListedEdges || descendants.length > maxTasks;
      return { body: { task: own, after: after.items, blocks: blocks.items, children, edges, isCut } };
    },
  }),
  route({
    method: 'GET',
    path: '/v1/tasks/:id/flow',
    cell: 'byName',
    needs: 'read',
    summary: `Up to ${maxFlowTasks} tasks that are tied to this one in any way, also archived ones, with their attempts`,
    params: taskParams,
    query: readQuery,
    answers: { 200: flowAnswer },
    handle: async ({ params: { id }, query: { consistency }, by, read, signal, turn }) => {
      await read(consistency);
      const { task: root } = await findTask(node, id, { signal, by });
      const records = new TaskRecords(node, { signal, by, turn });
      const flow = await new FlowSearch(node.state().tasks, records).around(root);
      const tasks: ViewOf<typeof flowAnswer>['tasks'][number][] = [];
      for (const task of flow.tasks) {
        const times = { createdAt: dateOf(task.createdTs), endedAt: dateOf(task.endedTs) };
        tasks.push({ ...viewOf(task, undefined), ...times, attempts: await attemptsView(task, records) });
      }
      const edges = edgesAmong(flow.tasks);
      return { body: { tasks, edges, missing: flow.missing, isCut: flow.isCut || edges.length === maxListedEdges, gaps: records.gaps } };
    },
  }),
];

const viewOf = ({ id, type, state, agent, extras }: Task, via: Task | undefined) => ({
  id,
  type,
  state,
  agent,
  title: shortTitle(extras?.title),
  via: via?.id,
});

const childView = ({ id, type, state, changes, title, parent, name }: FamilyMember) => ({
  id,
  type,
  state,
  agent: changes.at(-1)?.agent,
  title: shortTitle(title),
  via: parent?.id,
  name,
});

const shortTitle = (title: string | undefined): string | undefined =>
  title &&
  Array.from(title.slice(0, 2 * treeTitleLength))
    .slice(0, treeTitleLength)
    .join('');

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
