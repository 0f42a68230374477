import { registeredAnswer } from '../../src/contract/answers/agents.ts';
import { claimAnswer } from '../../src/contract/answers/claims.ts';

export interface PlainAgentPorts {
  /** Sends a request to the agent's node. Returns undefined unless it has succeeded in time. */
  readonly send: (method: 'PUT' | 'POST', path: string, body: object) => Promise<unknown>;
  /** Works on a task for `maxMs` at most. */
  readonly work: (task: string, fence: number, maxMs: number) => Promise<void>;
  readonly pause: (ms: number) => Promise<void>;
  readonly now: () => number;
}

/** How long after sending a heartbeat the agent may work: less than its time to live and than every lease. */
const safeMs = 1500;

/**
 * An agent without the client library, as a script with curl would be. It begins a task as soon as it has the answer to
 * its claim. After any failure it starts over under a new name, and the cluster takes its task back.
 */
export async function runPlainAgent(ports: PlainAgentPorts): Promise<never> {
  for (let life = 0; ; life++) {
    const agent = `/v1/agents/plain-${life}`;
    const answer = await ports.send('PUT', agent, { capabilities: ['people'], ttlMs: 3000 });
    if (answer !== undefined) while (await workOnce(ports, agent, registeredAnswer.parse(answer).generation));
    await ports.pause(500);
  }
}

/** False after a failure. */
async function workOnce({ send, work, now }: PlainAgentPorts, agent: string, generation: number): Promise<boolean> {
  const untilMs = now() + safeMs;
  if ((await send('POST', `${agent}/heartbeat`, { generation })) === undefined) return false;
  const answer = await send('POST', `${agent}/claims`, { generation, waitMs: 500 });
  if (answer === undefined) return false;
  const [task] = claimAnswer.parse(answer).items;
  if (task === undefined) return true;
  if (now() >= untilMs) return false;
  await work(task.taskId, task.fence, untilMs - now());
  return (await send('POST', `/v1/tasks/${task.taskId}/complete`, { fence: task.fence, result: 'done' })) !== undefined;
}
