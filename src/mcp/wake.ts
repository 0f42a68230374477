import * as z from 'zod';
import { claimedAnswer } from '../contract/answers/claims.ts';
import { pickFields } from '../contract/lenient.ts';
import { isTemporary } from '../core/retry.ts';
import { Asker, hasCode, type McpCluster, rest, unless } from './cluster.ts';
import { markRead, unreadOf } from './inbox.ts';
import { agentPath, type Holdings, holdingsOf } from './standing.ts';

/** Longest delay of a message. Work comes at once. */
const lookMs = 2000;

const claimSchema = z.object({ items: z.array(pickFields(claimedAnswer, 'taskId', 'type')) });

/**
 * Waits until an idle agent has a message or work, and tells it. The work is claimed, so one piece wakes one agent.
 * Returns false if the agent has no session, or when the signal aborts.
 */
export async function awaitNews(cluster: McpCluster, name: string, signal: AbortSignal, tell: (line: string) => void): Promise<boolean> {
  const ask = new Asker(cluster, signal);
  let isKnown = false;
  while (!signal.aborted) {
    try {
      const agent = await holdingsOf(ask, name).catch(unless('unknown_agent'));
      if (agent?.state !== 'up') return false;
      isKnown = true;
      if (await look(ask, name, agent, tell)) return true;
    } catch (error) {
      if (!signal.aborted && !(isKnown && (isTemporary(error, 'outage') || hasCode(error, 'stale_generation')))) throw error;
      await rest(lookMs, signal);
    }
  }
  return false;
}

async function look(ask: Asker, name: string, agent: Holdings, tell: (line: string) => void): Promise<boolean> {
  const { items } = await unreadOf(ask, name);
  for (const { number, from, text } of items) tell(`Message ${number} from ${from}: ${JSON.stringify(text)}`);
  const last = items.at(-1);
  if (last !== undefined) return markRead(ask, name, last.number).then(() => true);
  // The session knows of the work that it holds, and has chosen to stop.
  if (agent.items.length > 0) return rest(lookMs, ask.signal).then(() => false);
  const request = { body: { generation: agent.generation, waitMs: lookMs }, timeoutMs: lookMs + 10_000, signal: ask.signal };
  const [task] = claimSchema.parse(await ask.cluster.request('POST', `${agentPath(name)}/claims`, request)).items;
  if (task !== undefined) tell(`Work ${task.taskId} (${task.type}) is yours: take_work returns it.`);
  return task !== undefined;
}
