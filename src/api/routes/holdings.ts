import type * as z from 'zod';
import { holdingsAnswer } from '../../contract/answers/claims.ts';
import { holdingsQuery, idParams } from '../../contract/requests/agents.ts';
import { agentId, taskId } from '../../core/ids.ts';
import { withoutBuiltIn } from '../../core/steps.ts';
import type { NodeService } from '../../node/service.ts';
import type { Agent } from '../../registry/agent.ts';
import { claimed, handedWeight } from '../../replica/work/claims.ts';
import { isPassedOver } from '../../tasks/avoidance.ts';
import { isAble, isAgentClosed } from '../../tasks/gates/agent.ts';
import { closedGates } from '../../tasks/gates/all.ts';
import { maxTakerLookups } from '../../tasks/limits.ts';
import { ownNeedsOf, unnamed } from '../../tasks/passing.ts';
import { leaseMsAt } from '../../tasks/soft-leases.ts';
import type { Task } from '../../tasks/task.ts';
import { agentNotFound } from '../agent-not-found.ts';
import { route, type Route } from '../route.ts';
import { fitting, handedView, pageByName } from '../views.ts';

/** Limit of the tasks in an answer. */
const maxItems = 256;

/** For an agent that keeps no state, or has lost the answer to a claim. It needs no right to read other tasks. */
export const holdingsRoute = (node: NodeService, startMs = performance.now()): Route =>
  route({
    method: 'GET',
    path: '/v1/agents/:id/tasks',
    cell: 'findAgent',
    needs: 'work',
    summary: `The registration of an agent, and a page of up to ${maxItems} tasks that it holds, as its claims returned them`,
    params: idParams,
    query: holdingsQuery,
    answers: { 200: holdingsAnswer },
    handle: async ({ params: { id }, query: { task: asked, after, ready: isAsked, cursor: from, ...given }, read, check }) => {
      await read(given.consistency);
      check({ agent: id });
      const { registry, tasks, messages, index: now } = node.state();
      const agent = registry.get(agentId(id));
      if (agent === undefined) throw agentNotFound(id, given.consistency);
      const { generation, state, capabilities, swarms } = agent;
      // A task that its node has yet to deliver may still go back to the queue.
      const held = [...tasks.assignedTo(agent.id)].filter(({ via }) => via === undefined);
      const page = pageByName(held, (task) => task.id, { limit: maxItems, cursor: from });
      const handedOf = (task: Task) => claimed(task, node.logTs(), node.state());
      const items = fitting(page.items, (task) => handedWeight(handedOf(task))).map((task) => ({
        ...handedView(node.traced(handedOf(task))),
        title: task.extras?.title,
        error: task.error,
        progress: node.progressOf(task.id)?.progress,
        needs: withoutBuiltIn(ownNeedsOf(task)),
        swarm: task.swarm,
      }));
      const cursor = items.length < page.items.length ? page.items[items.length - 1]?.id : page.cursor;
      const task = asked === undefined ? undefined : tasks.get(taskId(asked));
      const last = task?.history.findLast((step) => step.state === 'assigned');
      const fence = last?.agent === id && last.index > generation ? task?.fence : undefined;
      const registration = { generation, state, capabilities: withoutBuiltIn(capabilities), swarms };
      const ready = isAsked && readyFor(node, agent, performance.now() - startMs);
      const { numbers, dropped } = messages.mailboxOf(agent.id);
      return {
        body: {
          ...registration,
          index: now,
          items,
          cursor,
          fence,
          ready,
          hasMail: numbers.length + dropped > 0,
          news: after === undefined ? undefined : newsOf(node, agent, after),
        },
      };
    },
  });

/** Limit of the pending tasks, and of the held ones, that are searched for `ready`. */
const maxSearched = 10_000;

/** `upMs` is the silence of an agent that this node has not heard since it started. */
function readyFor(node: NodeService, agent: Agent, upMs: number): string | undefined {
  const state = node.state();
  const ts = node.logTs();
  const { registry, tasks, queues } = state;
  const { items } = tasks.list({ state: 'pending', type: undefined, agent: undefined }, 0, maxSearched);
  const budget = { lookups: maxTakerLookups };
  const isAvoided = ({ id }: Task): boolean => {
    const task = tasks.record(id);
    return task !== undefined && isPassedOver(task, agent, ts, () => registry.able(task.requires, task.swarm, budget));
  };
  const open = items.find((task) => isAble(state, task, agent) && closedGates(state, task, agent, ts).length === 0 && !isAvoided(task));
  if (open !== undefined) return open.id;
  // A soft lease ends only when someone claims. Only the leader knows it, so the holder's silence stands for it.
  const isAbandoned = (task: Task): boolean => {
    const holder = task.agent === undefined ? undefined : registry.get(task.agent);
    if (holder === undefined || (holder.soft !== true && holder.holdMs === undefined)) return false;
    if (task.state === 'cancelling' || queues.of(task).pause !== undefined) return false;
    const silenceMs = Math.min(upMs, node.agent(holder.id)?.lastSeenMs ?? upMs);
    return silenceMs > Math.max(holder.ttlMs, holder.holdMs ?? leaseMsAt(holder, task.leaseMs));
  };
  let looked = 0;
  for (const task of tasks.held()) {
    if (++looked > maxSearched) break;
    if (isAble(state, task, agent) && isAbandoned(task) && !isAgentClosed(state, task.with(unnamed(task, state.version)), agent, ts, false))
      return task.id;
  }
  return undefined;
}

/** Limit of the pending tasks, and of the held ones, that are looked at. */
const maxLooked = 100;

function newsOf(node: NodeService, agent: Agent, after: number): z.infer<typeof holdingsAnswer>['news'] {
  const { id } = agent;
  const state = node.state();
  const { tasks, messages } = state;
  const own = node.eventsAfter(after).filter((event) => 'agent' in event && event.agent === id);
  const begun = own.find((event) => event.kind === 'task' && event.state === 'running' && event.progress === undefined);
  const told = own.find((event) => event.kind === 'message');
  const mayGetOne = (some: Iterable<Task>): boolean => {
    let looked = 0;
    for (const task of some) if (++looked > maxLooked || isAble(state, task, agent)) return true;
    return false;
  };
  const pending = tasks.list({ state: 'pending', type: undefined, agent: undefined }, 0, maxLooked + 1).items;
  return {
    began: begun?.kind === 'task' ? begun.task : undefined,
    message: told?.number,
    unread: messages.unreadOf(id).length,
    // Only the leader knows whether the lease of a held task has run out.
    mayGetWork: mayGetOne(pending) || mayGetOne(tasks.held()),
    lastSeenMs: node.agent(id)?.lastSeenMs,
  };
}
