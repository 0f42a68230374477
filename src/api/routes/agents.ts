import {
  agentAnswer,
  agentChangeAnswer,
  agentsAnswer,
  drainedAnswer,
  heartbeatAnswer,
  registeredAnswer,
  valuesAnswer,
} from '../../contract/answers/agents.ts';
import { claimAnswer } from '../../contract/answers/claims.ts';
import { broadcastAnswer, swarmsAnswer } from '../../contract/answers/swarms.ts';
import {
  agentBody,
  agentsQuery,
  claimBody,
  deregisterQuery,
  drainBody,
  heartbeatBody,
  idParams,
  swarmDrainBody,
  valuesBody,
} from '../../contract/requests/agents.ts';
import { noQuery, readQuery } from '../../contract/requests/general.ts';
import { broadcastBody, swarmParams, swarmsQuery } from '../../contract/requests/swarms.ts';
import { failure, QuorateError } from '../../core/errors.ts';
import { type AgentId, agentId, taskId as taskIdOf } from '../../core/ids.ts';
import type { Interruption, NodeService } from '../../node/service.ts';
import { seatView } from '../../node/work/seat-views.ts';
import { registrationLength } from '../../registry/agent.ts';
import { claimed as handedOf, type HandedTask } from '../../replica/work/claims.ts';
import { heartbeatMsOf } from '../../replica/work/liveness.ts';
import type { CommandOf } from '../../state/commands.ts';
import { handedLength } from '../../tasks/handed-texts.ts';
import { indexOfFence, isHeld } from '../../tasks/task.ts';
import { agentNotFound } from '../agent-not-found.ts';
import { knowRegistration } from '../callers.ts';
import { removedNode } from '../problem.ts';
import { beginningOf } from '../repeats/first-copy.ts';
import { requestDigest } from '../repeats/idempotency-cache.ts';
import { indexHeader, jsonText, type Ok, resultOf, route, type Route, type Sent, type Submit } from '../route.ts';
import { agentView, fitting, handedView } from '../views.ts';

/** Members after which a page of swarms ends, because each is looked up. */
const maxCounted = 100_000;

/** After so long, a confirmation that tasks are the agent's may no longer hold: half of the shortest time to live. */
const lateMs = 500;
/** How long a request that can do without a leader waits for one. */
const catchUpMs = 1000;
/** Limit of the types of which an answer says what was learned. */
const maxLearned = 100;
/** Agents of a swarm that are drained in one batch. */
const drainedAtOnce = 1000;

/** Upper bound of a task's bytes in the answer to a claim, without its payload. */
const itemBytes = 1024;

const answerBytes = (tasks: readonly HandedTask[]): number =>
  tasks.reduce((sum, task) => sum + Buffer.byteLength(task.payload) + 3 * (handedLength(task) - task.payload.length) + itemBytes, 0);

export const agentRoutes = (node: NodeService): Route[] => [
  route({
    method: 'GET',
    path: '/v1/agents',
    cell: 'listAgents',
    needs: 'read',
    summary: 'Agents with all capabilities of `all`, at least one of `any` and none of `none`, ordered by id',
    query: agentsQuery,
    answers: { 200: agentsAnswer },
    handle: async ({ query: { consistency, all, any, none, swarm, status, where, search, limit, cursor }, read, signal }) => {
      // Values need no leader, so neither does a query for them.
      await read(consistency ?? (where === undefined || (await catchesUp(node, signal)) ? 'linearizable' : 'local'));
      const page = node.agents({ all, any, none, swarm, status, where, search }, limit, cursor);
      const items = fitting(page.items, ({ agent }) => registrationLength(agent));
      const next = items.length < page.items.length ? items.at(-1)?.agent.id : page.cursor;
      return { body: { items: items.map((view) => agentView(node, view)), cursor: next } };
    },
  }),
  route({
    method: 'PUT',
    path: '/v1/agents/:id',
    cell: 'byGroupInBody',
    needs: 'work',
    summary: 'Register an agent, or register it again with the next generation',
    params: idParams,
    query: noQuery,
    body: agentBody,
    answers: { 200: registeredAnswer },
    handle: async ({ params: { id }, body, idempotencyKey, submit }) => {
      const command = {
        op: 'RegisterAgent',
        ...body,
        agent: agentId(id),
        role: body.role,
        group: body.group,
        node: node.status().name,
      } as const;
      const { index, value } = resultOf(await submit(command, idempotencyKey));
      const generation = value.kind === 'agent' ? value.generation : index;
      const seat = body.group === undefined ? undefined : node.state().seats.get(body.group);
      const registered = { id, generation, index, heartbeatMs: heartbeatMsOf(body.ttlMs) };
      // A later registration of the name may hold it by now.
      const isOwn = seat?.holder !== id || seat.generation === generation;
      return { headers: indexHeader(index), body: { ...registered, seat: seat && isOwn ? seatView(agentId(id), seat) : undefined } };
    },
  }),
  route({
    method: 'GET',
    path: '/v1/agents/:id',
    cell: 'joinAgent',
    needs: 'read',
    summary: 'One agent',
    params: idParams,
    query: readQuery,
    answers: { 200: agentAnswer },
    handle: async ({ params: { id }, query: { consistency }, read }) => {
      await read(consistency);
      const view = node.agent(agentId(id));
      if (view === undefined) throw agentNotFound(id, consistency);
      const learned = node.learning.typesOf(view.agent.id, maxLearned).map(({ type, factor, attempts }) => ({ type, factor, attempts }));
      const clocks = node.valueClocks(view.agent.id);
      const details = { learned: learned.length === 0 ? undefined : learned, clocks: clocks.length === 0 ? undefined : clocks };
      return { body: { ...agentView(node, view), ...details } };
    },
  }),
  route({
    method: 'DELETE',
    path: '/v1/agents/:id',
    cell: 'findRegistrations',
    needs: 'work',
    summary:
      'Deregister an agent; its running tasks are requeued if they have attempts left. With `generation`, only if it has not registered again since',
    params: idParams,
    query: deregisterQuery,
    answers: { 200: agentChangeAnswer },
    handle: async ({ params: { id }, query: { generation }, idempotencyKey, submit }) => {
      const { index } = resultOf(await submit({ op: 'DeregisterAgent', agent: agentId(id), generation }, idempotencyKey));
      return { headers: indexHeader(index), body: { id, index } };
    },
  }),
  route({
    method: 'POST',
    path: '/v1/agents/:id/drain',
    cell: 'findRegistrations',
    needs: 'work',
    summary: 'Give the agent no new tasks; it may finish what it holds. With `generation`, only if it has not registered again since',
    params: idParams,
    query: noQuery,
    body: drainBody,
    answers: { 200: agentChangeAnswer },
    handle: async ({ params: { id }, body: { generation, withinMs }, idempotencyKey, submit }) => {
      const { index } = resultOf(await submit({ op: 'DrainAgent', agent: agentId(id), generation, withinMs }, idempotencyKey));
      return { headers: indexHeader(index), body: { id, index } };
    },
  }),
  route({
    method: 'POST',
    path: '/v1/agents/:id/wake',
    cell: { all: 'write' },
    needs: 'work',
    summary: 'End the rest of the agent, and that of its whole account',
    params: idParams,
    query: noQuery,
    answers: { 200: agentChangeAnswer },
    handle: async ({ params: { id }, idempotencyKey, submit }) => {
      const { index } = resultOf(await submit({ op: 'WakeAgent', agent: agentId(id) }, idempotencyKey));
      return { headers: indexHeader(index), body: { id, index } };
    },
  }),
  route({
    method: 'POST',
    path: '/v1/agents/:id/heartbeat',
    cell: 'findAgent',
    needs: 'work',
    // The agent would lose its tasks meanwhile.
    awaitsReplay: false,
    summary: 'Report that the agent is alive, with its status and load',
    params: idParams,
    query: noQuery,
    body: heartbeatBody,
    answers: { 200: heartbeatAnswer },
    handle: async ({ params: { id }, body: { generation, ...report }, check, signal }) => {
      await knowRegistration(node, generation);
      check({ agent: id, generation });
      return { body: await node.heartbeat(agentId(id), generation, report, { signal }) };
    },
  }),
  route({
    method: 'POST',
    path: '/v1/agents/:id/values',
    cell: 'findRegistrations',
    needs: 'work',
    summary: 'Publish small values of the agent by gossip; needs no leader',
    params: idParams,
    query: noQuery,
    body: valuesBody,
    answers: { 200: valuesAnswer },
    handle: async ({ params: { id }, body: { generation: given, values }, check, signal }) => {
      if (given !== undefined) await knowRegistration(node, given);
      else if (!(await catchesUp(node, signal)) && (node.state().registry.get(agentId(id))?.state ?? 'down') === 'down') {
        // The agent may have registered across a split, or in entries that this node must apply again.
        check({ agent: id });
        throw new QuorateError(failure('no_leader', `no leader answers, so this node can't know whether agent ${id} is registered`));
      }
      const generation = given ?? node.state().registry.get(agentId(id))?.generation ?? 0;
      check({ agent: id, generation });
      return { body: { id, generation, values: node.publish(agentId(id), generation, values) } };
    },
  }),
  route({
    method: 'POST',
    path: '/v1/agents/:id/claims',
    cell: 'findAgent',
    needs: 'work',
    summary: 'Claim tasks; waits up to waitMs for them',
    isWait: true,
    params: idParams,
    query: noQuery,
    body: claimBody,
    answers: { 200: claimAnswer },
    handle: async ({
      params: { id },
      body: { generation, max, waitMs, types, task: wanted, start },
      by,
      check,
      submit,
      turn,
      reserve,
      signal,
    }) => {
      const agent = agentId(id);
      const arrivedMs = node.now();
      await knowRegistration(node, generation);
      check({ agent, generation });
      if (wanted !== undefined) check({ agent, tasks: [taskIdOf(wanted)] });
      const claim =
        wanted === undefined
          ? node.claim({ agent, generation, max, waitMs, types }, { signal })
          : take(node, by, { agent, generation, task: taskIdOf(wanted) });
      const claimed = await claim.catch((error: unknown) => {
        if (signal.aborted) node.onConnectionLost(agent, generation);
        throw error;
      });
      const fences = claimed.map(({ fence }) => fence);
      const takeBack = (): void => (wanted === undefined ? node.takeBack(agent, fences, false) : node.release(claimed, false));
      // Before the log has that they arrived: after that, each return brings a task closer to its end.
      if (!reserve(answerBytes(claimed))) {
        takeBack();
        throw new QuorateError(failure('overloaded', 'too many responses are waiting to be read by clients; retry later'));
      }
      // The receipt renews the leases, so the agent can tell from this whether the answer has come too late.
      const leasedAfterMs = start ? undefined : Math.floor(node.now() - arrivedMs);
      const items = await received(node, claimed, submit, takeBack);
      const onEnded = (sent: Sent): void => {
        if (sent !== 'all') return node.release(items, sent === 'part');
        // Renews the leases for the agent, which may never send a heartbeat. Otherwise no attempt would begin.
        if (start) for (const { taskId, fence } of items) node.taskHeartbeat(taskId, fence, {}).catch(() => {});
        return undefined;
      };
      // Thousands of agents may get tasks together.
      await turn().catch((error: unknown) => {
        onEnded('nothing');
        throw error;
      });
      // As text, because the payloads take many times as much memory as objects.
      const answerWith = (tasks: readonly HandedTask[]): Ok<typeof claimAnswer> => ({
        onEnded,
        again,
        body: jsonText({ items: tasks.map(handedView), leasedAfterMs }),
      });
      // Without this, a repeat would give the agent a task that it has finished, or that another one has.
      const again = async (turnOfRepeat: () => Promise<void>): Promise<Ok<typeof claimAnswer> | undefined> => {
        // A node that is cut off or was frozen doesn't know what became of them.
        if (items.length > 0) await node.readPoint('linearizable');
        await turnOfRepeat();
        const { tasks } = node.state();
        const kept = items.filter(({ taskId, fence }) => {
          const task = tasks.get(taskId);
          return task?.fence === fence && isHeld(task.state);
        });
        if (kept.length === 0) return undefined;
        return kept.length === items.length ? first : answerWith(kept);
      };
      const first = answerWith(items);
      return first;
    },
  }),
  route({
    method: 'GET',
    path: '/v1/swarms',
    cell: { all: 'list', by: 'name', sum: ['agents', 'up'] },
    needs: 'read',
    summary: 'Swarms, with the number of their agents and of those that are not down, ordered by name',
    query: swarmsQuery,
    answers: { 200: swarmsAnswer },
    handle: async ({ query: { consistency, limit, cursor = '' }, read }) => {
      await read(consistency);
      const { registry } = node.state();
      const items = [];
      let counted = 0;
      for (const name of registry.swarmsAfter(cursor)) {
        if (items.length === limit || counted >= maxCounted) return { body: { items, cursor: items.at(-1)?.name } };
        const agents = [...registry.inSwarm(name)];
        counted += agents.length;
        items.push({ name, agents: agents.length, up: agents.filter((agent) => registry.get(agent)?.state !== 'down').length });
      }
      return { body: { items } };
    },
  }),
  route({
    method: 'POST',
    path: '/v1/swarms/:name/broadcast',
    cell: { all: 'write', sum: ['delivered', 'reachable'] },
    needs: 'submit',
    summary: 'Send a message to all agents of a swarm, in the commands of their next heartbeat; best effort',
    params: swarmParams,
    query: noQuery,
    body: broadcastBody,
    answers: { 200: broadcastAnswer },
    handle: async ({ params: { name }, body: { message }, idempotencyKey, by, check, signal }) => {
      check({ swarms: [name] });
      if (node.isRemoved) throw new QuorateError(removedNode);
      const key = idempotencyKey && requestDigest([idempotencyKey, name, message]);
      return { body: await node.broadcast(name, message, { signal, by }, key) };
    },
  }),
  route({
    method: 'POST',
    path: '/v1/swarms/:name/drain',
    cell: { all: 'write', sum: ['agents'] },
    needs: 'work',
    summary: 'Drain all agents of a swarm',
    params: swarmParams,
    query: noQuery,
    body: swarmDrainBody,
    answers: { 200: drainedAnswer },
    handle: async ({ params: { name }, body: { withinMs }, idempotencyKey, check, submit, turn, signal }) => {
      check({ swarms: [name] });
      const begun = await beginningOf(node, ['drain', name, withinMs], { idempotencyKey, submit, signal });
      // Thousands of requests may get their read point together.
      await turn();
      const { registry, seats } = node.state();
      const members = [...registry.inSwarm(name)].toSorted().flatMap((agent) => registry.get(agent) ?? []);
      const all = members.flatMap(({ id, state, generation }) => (state === 'down' || generation > begun ? [] : { agent: id, generation }));
      for (const { agent } of all) check({ agent });
      const agents: AgentId[] = [];
      let index = begun;
      const drain = async ({ agent, generation }: (typeof all)[number]): Promise<void> => {
        // One that has left or was replaced meanwhile is rejected.
        const result = await submit({ op: 'DrainAgent', agent, generation, withinMs });
        if (result.ok) agents.push(agent);
        index = Math.max(index, result.index);
      };
      // Holders of seats drain last. Otherwise all heirs that the leader names could be about to drain too.
      const holders = new Set(members.flatMap(({ group }) => (group === undefined ? [] : (seats.get(group)?.holder ?? []))));
      for (const some of [all.filter(({ agent }) => !holders.has(agent)), all.filter(({ agent }) => holders.has(agent))])
        while (some.length > 0) await Promise.all(some.splice(0, drainedAtOnce).map(drain));
      return { headers: indexHeader(index), body: { agents: agents.toSorted(), index } };
    },
  }),
];

/** Waits until this node has all that the cluster has committed. False if no leader confirms that soon. */
const catchesUp = (node: NodeService, signal: Interruption): Promise<boolean> =>
  node.readPoint('linearizable', { signal, timeoutMs: catchUpMs }).then(
    () => true,
    () => false,
  );

/** Assigns one task to the agent, out of turn. Waits for the log also if the client has gone, to return the task. */
async function take(node: NodeService, by: string | undefined, wanted: Omit<CommandOf<'TakeTask'>, 'op'>): Promise<readonly HandedTask[]> {
  const { index } = resultOf(await node.submit({ op: 'TakeTask', ...wanted }, { by }));
  const { tasks } = node.state();
  const task = tasks.get(wanted.task);
  return task === undefined || indexOfFence(task.fence) !== index ? [] : [node.traced(handedOf(task, node.logTs(), node.state()))];
}

/**
 * Logs that the tasks are the agent's, and returns them; none if one has gone back to the queue. The agent begins once
 * it has the answer. Without this, the leader would give them to another one if this node is lost or was frozen.
 */
async function received(
  node: NodeService,
  items: readonly HandedTask[],
  submit: Submit,
  takeBack: () => void,
): Promise<readonly HandedTask[]> {
  if (items.length === 0) return items;
  const tasks = items.map(({ taskId: task, fence }) => ({ task, fence }));
  const release = (): void => node.release(items, false);
  const confirm = async (onRefused: () => void): Promise<boolean> => {
    const { ok } = await submit({ op: 'ReceiveTasks', tasks }).catch((error: unknown) => {
      // For example, the token was revoked while the claim waited.
      if (error instanceof QuorateError && error.isDefinite) onRefused();
      else release();
      throw error;
    });
    if (!ok) onRefused();
    return ok;
  };
  const sentMs = node.now();
  if (!(await confirm(takeBack))) return [];
  // If it took long, this node may have been frozen, and others may have the tasks by now.
  return node.now() - sentMs < lateMs || (await confirm(release)) ? items : [];
}
