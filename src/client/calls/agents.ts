import type { AgentValues, ValueChanges } from '../../core/agent-values.ts';
import { defaultTtlMs } from '../../state/bounds.ts';
import { type ClaimedRun, tasksOf } from '../../wire/claimed-runs.ts';
import { ofKind } from '../answers.ts';
import { agentNamed, checkAgent, checkGeneration, checkValues, inPath, isJudge } from '../arguments.ts';
import type {
  AgentQuery,
  AgentRecord,
  NewAgent,
  AgentReport,
  CallOptions,
  ClaimedTask,
  ClaimOptions,
  ClusterStatus,
  DrainOptions,
  HeartbeatAnswer,
  ReadOptions,
  RegisteredOptions,
  WriteOptions,
} from '../types.ts';
import { labelQuery } from './history.ts';
import type { Requester } from './requester.ts';

type Registered = { generation: number; heartbeatMs: number };
type Left = { index: number };
/** Sends a heartbeat, possibly in one message with those of other agents. */
type SendBeat = (beat: [id: string, generation: number, report: AgentReport], options: CallOptions) => Promise<HeartbeatAnswer>;

export const agentCalls = (via: Requester, sendBeat: SendBeat) => ({
  /**
   * Registers the agent. If the name was registered before, requests of its earlier holders are rejected from then
   * on.
   */
  register: (agent: NewAgent, options: WriteOptions = {}): Promise<Registered> => register(via, agent, options),
  heartbeat: (id: string, generation: number, report: AgentReport = {}, options: CallOptions = {}): Promise<HeartbeatAnswer> =>
    sendBeat([id, generation, report], { ...options, cell: options.cell ?? via.cells.cellOfAgent(id) }),
  /**
   * Publishes small values of the agent by gossip, without a leader, and returns all that it has. Null removes a
   * value. Without `generation`, the values are for the latest registration.
   */
  publish: async (id: string, values: ValueChanges, { generation, ...options }: RegisteredOptions = {}): Promise<AgentValues> => {
    checkGeneration(generation);
    checkValues(values);
    const path = `/v1/agents/${inPath(id)}/values`;
    const answer = await via.send<{ values: AgentValues }>('POST', path, { generation, values }, options, { cell: options.cell });
    return answer.values;
  },
  /**
   * Waits up to `waitMs` (an hour at most) for tasks, only of these types if any are given. Aborting the signal
   * withdraws the claim at the node; tasks assigned just before are still returned.
   */
  claim: async (id: string, generation: number, wanted: ClaimOptions = {}, options: CallOptions = {}): Promise<readonly ClaimedTask[]> => {
    const { max = 1, waitMs = 0, types = null, maxText = null } = wanted;
    const limits = { signal: options.signal, cell: options.cell, timeoutMs: waitMs + (options.timeoutMs ?? via.timeoutMs) };
    return tasksOf(await via.request<ClaimedRun<ClaimedTask>[]>('claim', [id, generation, max, waitMs, types, maxText, 'runs'], limits));
  },
  /**
   * Calls `listener` when messages wait for the agent, until the returned function is called. The next heartbeat
   * fetches them.
   */
  onCalled: (id: string, listener: (inherited: unknown) => void): (() => void) => {
    const hear = (agent: unknown, inherited: unknown): void => {
      if (agent === id) listener(inherited);
    };
    via.cells.onCall.add(hear);
    return () => void via.cells.onCall.delete(hear);
  },
  /**
   * Drains the agent: it gets no new tasks and may finish those it holds. With `generation`, fails with
   * `stale_generation` if the name was registered again since.
   */
  drain: (id: string, options: DrainOptions = {}): Promise<Left> => leave(via, 'DrainAgent', id, options),
  /** Removes the agent. Its tasks are requeued. `generation` as in `drain`. */
  deregister: (id: string, options: RegisteredOptions = {}): Promise<Left> => leave(via, 'DeregisterAgent', id, options),
  /** Marks the agent down at once, so that its tasks move. Call it only if none of the agent's work still runs. */
  reportCrash: async (id: string, generation: number, options: WriteOptions = {}): Promise<{ index: number }> => {
    checkGeneration(generation);
    const { index } = await via.write({ op: 'DeregisterAgent', agent: agentNamed(id), generation, crashed: true }, options);
    return { index };
  },
  /** Ends the rest of the agent, and that of its whole account. */
  wake: (id: string, options: WriteOptions = {}): Promise<{ index: number }> =>
    via.send('POST', `/v1/agents/${inPath(id)}/wake`, undefined, options),
  get: (id: string, options: ReadOptions = {}): Promise<AgentRecord> => via.get(`/v1/agents/${inPath(id)}`, options),
  /** All agents that match, fetched page by page. */
  list: (query: AgentQuery = {}, options: ReadOptions = {}): AsyncGenerator<AgentRecord> => {
    const [all, any, none] = [query.all, query.any, query.none].map((names) => names?.join(','));
    return via.list('/v1/agents', options, { ...query, all, any, none, where: labelQuery(query.where) });
  },
});

async function register(via: Requester, agent: NewAgent, options: WriteOptions): Promise<Registered> {
  checkAgent(agent);
  if (isJudge(agent)) via.cells.keepToGiven();
  const ttlMs = agent.ttlMs ?? defaultTtlMs;
  const { name } = await via.request<ClusterStatus>('status', [], options);
  const { value } = await via.write(
    {
      op: 'RegisterAgent',
      agent: agentNamed(agent.id),
      capabilities: agent.capabilities ?? [],
      swarms: agent.swarms ?? [],
      concurrency: agent.concurrency ?? 1,
      weight: agent.weight ?? 1,
      labels: agent.labels ?? {},
      ttlMs,
      role: agent.role,
      group: agent.group,
      node: name,
      ahead: agent.ahead,
      soft: agent.soft || undefined,
      resumes: agent.resumes,
      queues: agent.queues,
      account: agent.account,
      holdMs: agent.holdMs,
    },
    options,
  );
  return { generation: ofKind(value, 'agent').generation, heartbeatMs: Math.floor(ttlMs / 2) };
}

async function leave(
  via: Requester,
  op: 'DrainAgent' | 'DeregisterAgent',
  id: string,
  { generation, withinMs, ...options }: DrainOptions,
): Promise<Left> {
  const agent = agentNamed(id);
  checkGeneration(generation);
  // Without a generation it is for all cells, which a node asks in turn.
  if (generation === undefined && (await via.cells.discover({ timeoutMs: options.timeoutMs ?? via.timeoutMs, signal: options.signal }))) {
    return await (op === 'DrainAgent'
      ? via.send<Left>('POST', `/v1/agents/${agent}/drain`, { withinMs }, options)
      : via.send<Left>('DELETE', `/v1/agents/${agent}`, undefined, options));
  }
  const { index } = await via.write(op === 'DrainAgent' ? { op, agent, generation, withinMs } : { op, agent, generation }, options);
  return { index };
}
