import { type Failure, failure } from '../core/errors.ts';
import { agentId, type TaskId } from '../core/ids.ts';
import { indexOfFence } from '../tasks/task.ts';
import type { Command } from './commands.ts';
import { type Holding, isFenced } from './holding.ts';
import type { Machine } from './machine.ts';
import type { Token } from './tokens.ts';

/** Everything in a request that a token can be narrowed to. */
export interface Subject {
  readonly agent?: string | undefined;
  /** The registration of the agent for which the request speaks. */
  readonly generation?: number;
  /** The fence of a heartbeat. That is no command, so `apply` doesn't ask again. */
  readonly fence?: number;
  /** The agent is registered again, which also takes it over from another token. */
  readonly isNew?: boolean;
  /** Undefined for a task of no swarm. */
  readonly swarms?: readonly (string | undefined)[];
  /** Keys, or the prefix of a list. */
  readonly keys?: readonly string[];
  /** Tasks that their agents hold. */
  readonly held?: readonly Holding[];
  /** A task that its submitter changes. */
  readonly task?: TaskId;
}

const swarmsOf = ({ swarms }: { readonly swarms: readonly string[] }): readonly (string | undefined)[] =>
  swarms.length === 0 ? [undefined] : swarms;

export function subjectOf(command: Command): Subject {
  const { op } = command;
  if (op === 'PutKey' || op === 'DeleteKey') return { keys: [command.key] };
  if (op === 'TransactKeys') return { keys: command.changes.map(({ key }) => key) };
  if (op === 'SealSecret' || op === 'DeleteSecret') return { keys: [command.name] };
  if (op === 'RegisterAgent') return { agent: command.agent, isNew: true, swarms: swarmsOf(command) };
  if (op === 'DrainAgent' || op === 'DeregisterAgent') return { agent: command.agent };
  if (op === 'SubmitTask') return { swarms: [command.swarm] };
  if (op === 'CancelTask' || op === 'RetryTask' || op === 'PurgeTask') return { task: command.task };
  if (op === 'ReceiveTasks') return { held: command.tasks };
  return op === 'CompleteTask' || op === 'FailTask' || op === 'ReleaseTask' ? { held: [command] } : {};
}

/**
 * Why a token is not for this, although it has the scope. Nodes ask before they pass a command on, and `apply` asks
 * again: who holds a task or an agent may be news that the node doesn't have yet.
 */
export function refusalBeyond(
  { id, scopes, agents, swarm, keys }: Pick<Token, 'id' | 'scopes'> & Partial<Token>,
  subject: () => Subject,
  { tasks, registry, tokens, index }: Pick<Machine, 'tasks' | 'registry' | 'tokens' | 'index'>,
): Failure | undefined {
  if (scopes.includes('admin')) return undefined;
  const about = subject();
  // Another token may get this generation before the request reaches the leader.
  if (about.generation !== undefined && about.generation > index)
    return failure('unknown_agent', `no agent has the generation ${about.generation}; register it first`);
  // Another token's agent may get this fence in the same way.
  if (about.fence !== undefined && indexOfFence(about.fence) > index)
    return failure('stale_fence', `no task is held under fence ${about.fence}`);
  const refused = (what: string, to: string): Failure => failure('forbidden', `token ${id} is for ${to}, not for ${what}`);
  const holders = (about.held ?? []).map((held) => {
    const task = tasks.get(held.task);
    // This node may not know of the newest assignment yet. No agent can do anything with the fence of another one.
    return task === undefined || isFenced(task, held.fence) ? undefined : task.agent;
  });
  for (const name of [about.agent, ...holders]) {
    if (name === undefined) continue;
    if (agents !== undefined && !matches(agents, name)) return refused(`agent ${name}`, `agents named ${agents}`);
    const agent = registry.get(agentId(name));
    if (swarm !== undefined && agent !== undefined && swarmsOf(agent).some((one) => one !== swarm))
      return refused(`agent ${name}, which is in others, or in none`, `swarm ${swarm}`);
    const owner = about.isNew === true ? id : (agent?.by ?? id);
    if (owner !== id && tokens.get(owner) !== undefined)
      return failure('forbidden', `agent ${name} was registered with token ${owner}; register it again to take it over`);
    // The scheduler knows only the token that registered the agent, and would give it tasks of no swarm.
    if (swarm !== undefined && agent !== undefined && about.isNew !== true && agent.by !== id) {
      // Its node did not ask for tokens yet. With this code, a worker registers again by itself.
      const code = agent.by === undefined ? 'stale_generation' : 'forbidden';
      return failure(code, `agent ${name} was not registered with token ${id}; register it again to take it over`);
    }
  }
  const task = about.task === undefined ? undefined : tasks.get(about.task);
  const swarms = [...(about.swarms ?? []), ...(task === undefined ? [] : [task.swarm])];
  if (swarm !== undefined && swarms.some((name) => name !== swarm)) return refused('others, or none', `swarm ${swarm}`);
  const key = about.keys?.find((name) => keys !== undefined && !name.startsWith(keys));
  return key === undefined ? undefined : refused(JSON.stringify(key), `keys that begin with ${keys}`);
}

/** Whether `*` in the pattern can stand for the rest of the name. Takes linear time, unlike a regular expression. */
export function matches(pattern: string, name: string): boolean {
  const [head = '', ...parts] = pattern.split('*');
  const tail = parts.pop();
  if (tail === undefined) return name === head;
  let at = head.length;
  if (!name.startsWith(head)) return false;
  for (const part of parts) {
    const found = name.indexOf(part, at);
    if (found < 0) return false;
    at = found + part.length;
  }
  return name.length - tail.length >= at && name.endsWith(tail);
}
