import { type Failure, failure } from '../core/errors.ts';
import { type AgentId, agentId, isName } from '../core/ids.ts';
import { upgradeKeys } from '../core/permit.ts';
import { versionWith } from '../core/state-rules.ts';
import { matches } from '../core/text.ts';
import { indexOfFence } from '../tasks/task.ts';
import type { ApplyContext } from './apply-context.ts';
import { type SingleCommand, subjectOf } from './commands.ts';
import { type Holding, isFenced } from './holding.ts';
import { scheduleOfTask } from './schedules.ts';
import { type Subject, swarmsOf, writesUpgrade } from './subject.ts';
import { mayRead, type Token } from './tokens.ts';

type Tables = Pick<
  ApplyContext,
  'tasks' | 'batches' | 'registry' | 'tokens' | 'queues' | 'seats' | 'schedules' | 'reservations' | 'index' | 'version'
>;

/** The agent that holds the task under this fence, or has held it to its end. */
function holderOf(held: Holding, tasks: Tables['tasks']): AgentId | undefined {
  const task = tasks.get(held.task);
  return task === undefined || isFenced(task, held.fence) ? undefined : task.agent;
}

/** A rejection as its token may see it. Without `read`, a worker learns the state of its own tasks only. */
export function shownTo(token: Token, command: SingleCommand, why: Failure, { tasks, registry, version }: Tables): Failure {
  const state = why.data?.['state'];
  if (version < versionWith.hiddenTasks || state === undefined || mayRead(token)) return why;
  // The agent is told which gates keep it from a pending task.
  if (command.op === 'TakeTask') return state === 'pending' ? why : failure(why.code, 'the task is not pending');
  const isOwn = (subjectOf(command).held ?? []).every((held) => {
    const holder = holderOf(held, tasks);
    // Once the holder has left, any token may use its fence, and register its name.
    const agent = holder === undefined ? undefined : registry.get(holder);
    return agent?.by === token.id && agent.generation === tasks.get(held.task)?.generation;
  });
  return isOwn ? why : failure(why.code, 'the task is no longer held under this fence');
}

/**
 * Why a token is not for this, although it has the scope. Nodes ask before they pass a command on, and `apply` asks
 * again: who holds a task or an agent may be news that the node doesn't have yet.
 */
export function refusalBeyond(
  { id, scopes, agents, swarm, keys }: Pick<Token, 'id' | 'scopes'> & Partial<Token>,
  subject: () => Subject,
  { tasks, batches, registry, tokens, queues, seats, schedules, reservations, index, version }: Tables,
): Failure | undefined {
  if (scopes.includes('admin')) return undefined;
  const about = subject();
  if (about.scope !== undefined && !scopes.includes(about.scope))
    return failure('forbidden', `this also needs the scope ${about.scope}; token ${id} has ${scopes.join(', ')}`, { scope: about.scope });
  // Another token may get this generation before the request reaches the leader.
  if (about.generation !== undefined && about.generation > index)
    return failure('unknown_agent', `no agent has the generation ${about.generation}; register it first`);
  // Another token's agent may get this fence in the same way.
  if (about.fence !== undefined && indexOfFence(about.fence) > index)
    return failure('stale_fence', `no task is held under fence ${about.fence}`);
  const refused = (what: string, to: string): Failure => failure('forbidden', `token ${id} is for ${to}, not for ${what}`);
  // This node may not know of the newest assignment yet. No agent can do anything with the fence of another one.
  const holders = (about.held ?? []).map((held) => holderOf(held, tasks));
  const mayAnswer = version < versionWith.approvals || scopes.includes('approve');
  const noPerson = (): Failure =>
    failure('forbidden', `the capability person needs the scope approve; token ${id} has ${scopes.join(', ')}`, { scope: 'approve' });
  if (about.isPerson === true && !mayAnswer) return noPerson();
  if (about.sender !== undefined && registry.get(about.sender)?.by !== id)
    return failure('forbidden', `token ${id} has not registered agent ${about.sender}, so it can't send in that name; leave out from`);
  const reserver = about.reservation === undefined ? undefined : reservations.get(about.reservation)?.agent;
  for (const name of [about.agent, about.group === undefined ? undefined : seats.get(about.group)?.holder, reserver, ...holders]) {
    if (name === undefined) continue;
    if (agents !== undefined && !matches(agents, name)) return refused(`agent ${name}`, `agents named ${agents}`);
    const agent = registry.get(agentId(name));
    if (swarm !== undefined && agent !== undefined && swarmsOf(agent).some((one) => one !== swarm))
      return refused(`agent ${name}, which is in others, or in none`, `swarm ${swarm}`);
    const isFree = version < versionWith.noTakeover || agent?.state === 'down';
    const owner = about.isNew === true && isFree ? id : (agent?.by ?? id);
    if (owner !== id && tokens.get(owner) !== undefined) {
      const next = isFree ? 'register it again to take it over' : 'choose another name, or wait until it is down or that token is revoked';
      return failure('forbidden', `agent ${name} was registered with token ${owner}; ${next}`);
    }
    // An agent outlasts the token that registered it.
    if (!mayAnswer && about.isNew !== true && agent?.by !== id && agent?.capabilities.includes('person') === true) return noPerson();
    // The scheduler knows only the token that registered the agent, and would give it tasks of no swarm.
    if (swarm !== undefined && agent !== undefined && about.isNew !== true && agent.by !== id) {
      // Its node did not ask for tokens yet. With this code, a worker registers again by itself.
      const code = agent.by === undefined ? 'stale_generation' : 'forbidden';
      return failure(code, `agent ${name} was not registered with token ${id}; register it again to take it over`);
    }
  }
  if (swarm !== undefined) {
    const named = [...(about.tasks ?? []).map((task) => tasks.get(task)), batches.get(about.batch)].flatMap((each) => each ?? []);
    if ([...(about.swarms ?? []), ...named.map((task) => task.swarm)].some((name) => name !== swarm))
      return refused('others, or none', `swarm ${swarm}`);
    if (about.account?.startsWith(`${swarm}/`) === false) return refused(`account ${about.account}`, `accounts that begin with ${swarm}/`);
    const recipient = about.recipient !== undefined && isName(about.recipient) ? registry.get(agentId(about.recipient)) : undefined;
    if (recipient?.swarms.includes(swarm) === false)
      return refused(`agent ${recipient.id}, which is in others, or in none`, `swarm ${swarm}`);
    const queue = about.queues?.find((name) => name !== undefined && queues.get(name)?.settings.swarm !== swarm);
    if (queue !== undefined) return refused(`queue ${queue}, which is for another, or for none`, `swarm ${swarm}`);
  }
  // A schedule leaves out a date whose id is taken.
  const dated = about.submitted?.find((task) => version >= versionWith.protectedNames && schedules.has(scheduleOfTask(task) ?? ''));
  if (dated !== undefined) return failure('forbidden', `the id ${dated} belongs to a schedule; choose another`, { scope: 'admin' });
  // The permit stops autopilot, and lets nodes restart.
  if (version >= versionWith.protectedNames && writesUpgrade(about))
    return failure('forbidden', `keys that begin with ${upgradeKeys} need the scope admin; token ${id} has ${scopes.join(', ')}`, {
      scope: 'admin',
    });
  const key = about.keys?.find((name) => keys !== undefined && !name.startsWith(keys));
  return key === undefined ? undefined : refused(JSON.stringify(key), `keys that begin with ${keys}`);
}
