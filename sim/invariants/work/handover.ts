import type { AgentId, TaskId } from '../../../src/core/ids.ts';
import { stepsCapability } from '../../../src/core/steps.ts';
import type { CommandOf } from '../../../src/state/commands.ts';
import { defaultSettings } from '../../../src/tasks/queues.ts';
import { isHeld } from '../../../src/tasks/task.ts';
import { type QueueModel, type ModelledAgent, type QueuedTask, isRest } from '../../model/queue-model.ts';
import { firstFlaw, unless, type WorkInvariant } from './work-invariant.ts';

// The invariants of work that changes hands, each from the section of docs/guide that it names.

const isAble = ({ registration }: Pick<ModelledAgent, 'registration'>, { requires, swarm, queue }: QueuedTask['terms']): boolean =>
  (registration.queues?.includes(queue) ?? true) &&
  requires.every((need) => registration.capabilities.includes(need)) &&
  (swarm === undefined || registration.swarms.includes(swarm));

/** After these, a checkpoint with `stay` passes its task to the same agent. */
const staysAfter: ReadonlySet<unknown> = new Set(['waiting', 'failed', 'agent_down', 'agent_gone', 'agent_replaced']);

/**
 * A task starts only at an agent of its swarm and queue with all that it requires, also what a release has added.
 * If it was passed to an agent that could take it, it starts there ("Which task is next").
 */
export function onlyAbleAgents(): WorkInvariant {
  const passedTo = new Map<TaskId, string>();
  /** Each task with each agent that it has left. After a failure there, it needn't stay. */
  const visits = new Set<string>();
  /** The agents whose token is for one swarm. They can't take a task that is of none. */
  const confined = new Set<AgentId>();
  return {
    name: 'only-able-agents',
    onCommand(_queueModel, command) {
      if (command.op === 'ReleaseTask' && command.to !== undefined) passedTo.set(command.task, command.to);
      if (command.op === 'RetryTask' || command.op === 'RewindTask') passedTo.delete(command.task);
      return undefined;
    },
    onEvent({ stepModel, tasks }, event, command) {
      if (event.kind === 'task' && !tasks.has(event.task)) passedTo.delete(event.task);
      if (event.kind !== 'task' || event.ran === undefined) return undefined;
      const visit = `${event.task} ${event.ran.agent}`;
      const isGivenUp = isRest(command) || tasks.get(event.task)?.attempt.hasBegun === true;
      const isReleased = command.op === 'ReleaseTask' && command.to === undefined && command.begun !== false && isGivenUp;
      if (stepModel.of(event.task)?.checkpoint?.stay === true) {
        if (event.reason === 'failed' && visits.has(visit)) passedTo.delete(event.task);
        else if (staysAfter.has(event.reason) || isReleased) passedTo.set(event.task, `agent:${event.ran.agent}`);
      }
      if (event.state !== 'succeeded') visits.add(visit);
      return undefined;
    },
    onStart({ agents, seats, rests }, { task: { id, terms, stepState }, ts }, agent) {
      const to = passedTo.get(id);
      const isName = to?.startsWith('agent:') === true;
      const needs = to === undefined || isName ? terms : { ...terms, requires: [...terms.requires, to] };
      if (!isAble(agent, needs)) return `it requires ${needs.requires.join(' and ')}, in ${needs.swarm ?? 'any swarm'}`;
      if (isName) passedTo.delete(id);
      const named = agents.values().find(({ registration }) => to === `agent:${registration.agent}`);
      if (named?.state !== 'up' || named === agent || !isAble(named, needs)) return undefined;
      if (ts < rests.of(named.registration).latestTs) return undefined;
      const { agent: name, role, group = '', capabilities } = named.registration;
      if (stepState.hasWritten && !capabilities.includes(stepsCapability)) return undefined;
      if (terms.swarm === undefined && confined.has(name)) return undefined;
      return unless(role !== undefined && seats.get(group)?.holder !== name, () => `it was passed to ${name}`);
    },
    afterCommand({ agents }, { registry, tokens }) {
      confined.clear();
      for (const id of agents.keys()) {
        const by = registry.get(id)?.by;
        if (by !== undefined && tokens.get(by)?.swarm !== undefined) confined.add(id);
      }
      return undefined;
    },
  };
}

/** A task with `to` starts only at that agent, whatever became of its earlier attempts (docs/guide/agents.md). */
export const onlyTheAddressee: WorkInvariant = {
  name: 'only-the-addressee',
  onStart: (_queueModel, { task: { options } }, { registration: { agent } }) =>
    unless((options.to ?? agent) === agent, () => `it is for ${options.to} alone`),
};

type Checkpoint = Pick<CommandOf<'CheckpointTask'>, 'seq' | 'ref'>;

/** Only the holder of a task or seat records a checkpoint. The newest one stays for the next holder ("Groups"). */
export function checkpointsStay(): WorkInvariant {
  const ofTasks = new WeakMap<QueuedTask, Checkpoint>();
  const ofSeats = new Map<string, Checkpoint>();
  const refusal = (next: Checkpoint & { readonly fence: number }, fence: number | undefined, last: Checkpoint | undefined) => {
    if (next.fence !== fence) return `checkpoint ${next.ref} has fence ${next.fence}, and the holder ${fence}`;
    return unless(last === undefined || next.seq > last.seq || next.ref === last.ref, () => `${next.ref} replaces ${last?.ref}`);
  };
  const difference = (what: string, kept: Checkpoint | undefined, last: Checkpoint | undefined): string | undefined =>
    unless(kept?.ref === last?.ref, () => `${what} has the checkpoint ${kept?.ref}, and the newest is ${last?.ref}`);
  return {
    name: 'checkpoints-stay',
    onCommand({ tasks, seats }, command) {
      const task = command.op === 'CheckpointTask' ? tasks.get(command.task) : undefined;
      if (command.op === 'CheckpointTask' && task !== undefined) {
        const last = ofTasks.get(task);
        ofTasks.set(task, command);
        return refusal(command, isHeld(task.last.state) ? task.last.fence : undefined, last);
      }
      if (command.op !== 'CheckpointSeat') return undefined;
      const last = ofSeats.get(command.group);
      ofSeats.set(command.group, command);
      return refusal(command, seats.get(command.group)?.fence, last);
    },
    onState: ({ live }, { tasks, seats }) =>
      firstFlaw(live, (task) => difference(task.id, tasks.get(task.id)?.checkpoint, ofTasks.get(task))) ??
      firstFlaw(ofSeats, ([group, last]) => difference(group, seats.get(group)?.checkpoint, last)),
  };
}

/**
 * A silent soft agent keeps a task that nothing else could use, and isn't marked down ("Which task is next").
 *
 * A leader decides that by what it has applied. So only attempts with a checkpoint count: the simulated agents send one
 * after the leader has told them of the start.
 */
export function thinkersAreLeftAlone(): WorkInvariant {
  const begun = new Set<number>();
  /** Also those that have left: one may have asked just before. */
  const everyone = new Map<AgentId, Pick<ModelledAgent, 'registration'>>();
  const mayBeWanted = (queueModel: QueueModel, { options, queue, terms, last }: QueuedTask): boolean =>
    options.key !== undefined ||
    queueModel.queue(queue).settings !== defaultSettings ||
    [...everyone].some(([id, other]) => id !== last.agent && isAble(other, terms));
  return {
    name: 'thinkers-are-left-alone',
    onCommand(_queueModel, command) {
      if (command.op === 'RegisterAgent') everyone.set(command.agent, { registration: command });
      if (command.op === 'CheckpointTask') begun.add(command.fence);
      return undefined;
    },
    onEvent(queueModel, event, { op }) {
      const task = event.kind === 'task' && (op === 'ExpireLeases' || op === 'AgentsDown') ? queueModel.tasks.get(event.task) : undefined;
      if (task?.last.state !== 'running' || task.last.agent === undefined || !begun.has(task.last.fence)) return undefined;
      const holder = queueModel.agents.get(task.last.agent);
      const isRight =
        holder?.registration.soft !== true ||
        (event.kind === 'task' && event.reason === 'drained') ||
        (op === 'ExpireLeases' && mayBeWanted(queueModel, task));
      return unless(isRight, () => `${op} took ${task.id} from ${task.last.agent}, which is soft`);
    },
  };
}
