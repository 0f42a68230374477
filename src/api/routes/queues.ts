import { queueAnswer, queueDeletionAnswer, queuesAnswer } from '../../contract/answers/queues.ts';
import { routesAnswer, routeTestAnswer } from '../../contract/answers/routes.ts';
import { noQuery, readQuery, searchedPagesQuery } from '../../contract/requests/general.ts';
import { queueBody, queueParams } from '../../contract/requests/queues.ts';
import { routesBody, routeTestBody } from '../../contract/requests/routes.ts';
import type { ViewOf } from '../../contract/view.ts';
import { failure, QuorateError } from '../../core/errors.ts';
import type { NodeService } from '../../node/service.ts';
import { routeOf } from '../../state/admission.ts';
import { defaultAgingMs } from '../../tasks/aging.ts';
import { burstOf, type Rate } from '../../tasks/bucket.ts';
import { accountsOf, periodEndTs } from '../../tasks/gates/budget.ts';
import { queueReasonsOf } from '../../tasks/gates/explain.ts';
import type { Queue } from '../../tasks/queues.ts';
import { keepMsOf } from '../../tasks/retention.ts';
import { excessOf } from '../../tasks/rule.ts';
import { budgetWarnings } from '../../tasks/usage.ts';
import { indexHeader, resultOf, route, type Route } from '../route.ts';
import { dateOf, pageByName } from '../views.ts';

/** Limit of the dead tasks that the deletion of their queue names. */
const maxNamedDead = 10;

/** The fields of a queue of which each cell has a part. */
const queueCounts = ['waiting', 'running', 'tasks', 'spent', 'closed'];

/** Queues, and the rules that choose among them. */
export const queueRoutes = (node: NodeService): Route[] => [
  route({
    method: 'GET',
    path: '/v1/queues',
    cell: { all: 'list', by: 'name', sum: queueCounts },
    needs: 'read',
    summary: 'Queues, ordered by name',
    query: searchedPagesQuery,
    answers: { 200: queuesAnswer },
    handle: async ({ query, read }) => {
      await read(query.consistency);
      const { items, cursor } = pageByName(node.state().queues.values(), ({ name }) => name, query);
      return { body: { items: items.map((queue) => queueView(node, queue)), cursor } };
    },
  }),
  route({
    method: 'GET',
    path: '/v1/queues/:name',
    cell: { all: 'read', sum: queueCounts },
    needs: 'read',
    summary: 'The settings of a queue, its tasks in numbers, and its closed gates',
    params: queueParams,
    query: readQuery,
    answers: { 200: queueAnswer },
    handle: async ({ params: { name }, query: { consistency }, read }) => {
      await read(consistency);
      return { body: queueView(node, queueNamed(node, name)) };
    },
  }),
  route({
    method: 'PUT',
    path: '/v1/queues/:name',
    cell: { all: 'write', sum: queueCounts },
    needs: 'admin',
    summary: 'Create a queue, or change the settings that the body names; null gives one its default again',
    params: queueParams,
    query: noQuery,
    body: queueBody,
    answers: { 200: queueAnswer },
    handle: async ({ params: { name }, body: { paused, budget, ...settings }, idempotencyKey, submit }) => {
      const { perMs, ...units } = budget ?? {};
      const patch = JSON.stringify({ ...settings, budget: budget && { perMs, units } });
      const { by: who, reason } = typeof paused === 'object' ? paused : {};
      const { index } = resultOf(await submit({ op: 'PutQueue', queue: name, patch, paused: paused && true, who, reason }, idempotencyKey));
      return { headers: indexHeader(index), body: queueView(node, queueNamed(node, name)) };
    },
  }),
  route({
    method: 'DELETE',
    path: '/v1/queues/:name',
    cell: { all: 'write' },
    needs: 'admin',
    summary: 'Delete a queue that has no unfinished tasks, and that no rule or schedule names',
    params: queueParams,
    query: noQuery,
    answers: { 200: queueDeletionAnswer },
    handle: async ({ params: { name }, idempotencyKey, submit }) => {
      const { index } = resultOf(await submit({ op: 'DeleteQueue', queue: name }, idempotencyKey));
      const { dead } = node.state().tasks.of(name);
      const newest: string[] = [];
      for (const { id } of dead.newestFirst()) if (newest.push(id) === maxNamedDead) break;
      return { headers: indexHeader(index), body: { index, dead: dead.size === 0 ? undefined : { count: dead.size, newest } } };
    },
  }),
  route({
    method: 'GET',
    path: '/v1/routes',
    cell: 'first',
    needs: 'read',
    summary: 'The rules that choose the queue of a task',
    query: readQuery,
    answers: { 200: routesAnswer },
    handle: async ({ query: { consistency }, read }) => {
      await read(consistency);
      const { rules, version } = node.state().rules;
      return { body: { rules, version } };
    },
  }),
  route({
    method: 'PUT',
    path: '/v1/routes',
    cell: { all: 'write' },
    needs: 'admin',
    summary: 'Replace all rules; with `ifVersion`, only if that is still their version',
    query: noQuery,
    body: routesBody,
    answers: { 200: routesAnswer },
    handle: async ({ body, idempotencyKey, submit }) => {
      const rules = body.rules.map((rule) => ({ ...rule, by: rule.by }));
      const excess = excessOf(rules);
      if (excess !== undefined) throw new QuorateError(failure('invalid_argument', excess, { path: 'rules', in: 'body' }));
      const { index } = resultOf(await submit({ op: 'PutRoutes', rules, ifVersion: body.ifVersion }, idempotencyKey));
      return { headers: indexHeader(index), body: { rules, version: index } };
    },
  }),
  route({
    method: 'POST',
    path: '/v1/routes/test',
    cell: 'own',
    needs: 'read',
    summary: 'The queue that a task with these labels would get, and the rule that chooses it',
    query: readQuery,
    body: routeTestBody,
    answers: { 200: routeTestAnswer },
    handle: async ({ query: { consistency }, body: { id = '', labels, key, ...task }, read }) => {
      await read(consistency);
      const type = task.type ?? labels['type'] ?? '';
      const swarm = task.swarm ?? labels['swarm'];
      const { queue, rule } = routeOf(node.state(), { task: id, type, swarm, options: { labels, key } });
      return { body: { queue, rule: rule ?? null } };
    },
  }),
];

export function queueNamed(node: Pick<NodeService, 'state'>, name: string): Queue {
  const queue = node.state().queues.get(name);
  if (queue === undefined) throw new QuorateError(failure('not_found', `there is no queue ${name}`));
  return queue;
}

const rateView = (rate: Rate | undefined) => rate && { ...rate, burst: burstOf(rate) };

function queueView(node: NodeService, queue: Queue): ViewOf<typeof queueAnswer> {
  const state = node.state();
  const ts = node.logTs();
  const { name, settings, pause, level } = queue;
  const { budget } = settings;
  const { waiting, held, byState } = state.tasks.of(name);
  const warnings = budgetWarnings(state, queue);
  const accounts = accountsOf(queue, ts);
  const units = Object.fromEntries(accounts.map(({ unit, limit, reserve }) => [unit, { limit: limit / 1e6, reserve: reserve / 1e6 }]));
  return {
    name,
    paused: pause !== undefined,
    pause: pause && { by: pause.by, reason: pause.reason, at: dateOf(pause.ts) },
    ...settings,
    keepMs: keepMsOf(state, name),
    history: settings.history ?? 'all',
    agingMs: settings.agingMs ?? defaultAgingMs,
    warnings: warnings.length === 0 ? undefined : warnings,
    rate: rateView(settings.rate),
    intake: rateView(settings.intake),
    budget: budget && Object.assign(units, { perMs: budget.perMs }),
    spent: budget && Object.fromEntries(accounts.map(({ unit, spent }) => [unit, spent / 1e6])),
    periodEndsAt: budget && dateOf(periodEndTs(budget, ts)),
    waiting,
    running: held,
    tasks: Object.fromEntries([...byState].filter(([, count]) => count > 0)),
    level,
    closed: queueReasonsOf(state, queue, ts),
  };
}
