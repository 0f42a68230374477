import { commandCapability, modelCapability, promptsCapability } from '../core/instructions.ts';
import { claimsType, repositoryAmong, repositoryCapability } from '../core/source.ts';
import { withoutBuiltIn } from '../core/steps.ts';
import type { Agent } from '../registry/agent.ts';
import { servesQueue } from './gates/agent.ts';
import type { GateTables } from './gates/gate.ts';
import { sourcePlaceOf } from './sources.ts';
import type { StoredSource } from './task-options.ts';
import type { Task } from './task.ts';

// A worker that takes all types gives any task some result: `wc -w` counts the words of a request for a change, and a
// coding worker makes a branch for a count of words. So such a worker gets no task that is meant for another kind of
// worker. Only the leader applies this rule, because only it knows the types that agents ask for.

/** A `coding` worker makes changes. A `command` gets only the payload on stdin. */
export type WorkerKind = 'coding' | 'command' | 'other';

export function workerKindOf({ capabilities }: Agent): WorkerKind {
  if (repositoryAmong(capabilities) !== undefined) return 'coding';
  return capabilities.includes(commandCapability) ? 'command' : 'other';
}

/** An agent that could take a task. */
export interface Taker {
  readonly agent: Agent;
  /** Whether it has named the task's type or queue. */
  readonly hasNamed: boolean;
}

const choosesAgents = ({ requires, swarm }: Task): boolean => swarm !== undefined || withoutBuiltIn(requires).length > 0;

/** Whether the task has a prompt, and leaves the choice of its worker to the cluster. */
export const isOpenPrompt = (task: Task): boolean => task.requires.includes(promptsCapability) && !choosesAgents(task);

/** The task's source, if a worker of that repository would take the task, now or once it is back. */
export function servedSourceOf(tables: GateTables, task: Task): StoredSource | undefined {
  const { source } = sourcePlaceOf(tables, task);
  if (source === undefined) return undefined;
  const { registry } = tables;
  const workers = [...registry.query({ all: [repositoryCapability(source)], any: [], none: [], swarm: undefined }, undefined)];
  const wouldTake = (agent: Agent): boolean =>
    registry.satisfies(agent.id, task.requires, task.swarm) && servesQueue(agent, task.queue) && claimsType(agent.labels, task.type);
  const isServed = workers.length === 0 ? source.hadWorkers === true && !choosesAgents(task) : workers.some(wouldTake);
  return isServed ? source : undefined;
}

/** The kinds of workers that get the task only if they have named its type or queue. */
export function unsuitedKindsFor(tables: GateTables, task: Task, takers: readonly Taker[]): ReadonlySet<WorkerKind> {
  const coding = takers.filter(({ agent }) => workerKindOf(agent) === 'coding');
  const others = takers.filter(({ agent }) => workerKindOf(agent) !== 'coding');
  const isNamedByOther = others.some(({ hasNamed }) => hasNamed);
  const isChange = coding.some(({ hasNamed }) => hasNamed) || (!isNamedByOther && servedSourceOf(tables, task) !== undefined);
  if (isChange) return new Set<WorkerKind>(isNamedByOther ? ['coding', 'command', 'other'] : ['command', 'other']);
  // A soft agent may never ask for the task.
  const readers = isOpenPrompt(task) ? others.filter(({ agent }) => workerKindOf(agent) === 'other' && agent.soft !== true) : [];
  const hasModel = readers.some(({ agent }) => agent.capabilities.includes(modelCapability));
  // A coding worker would bind it to a repository that has no worker.
  const isFromElsewhere = others.some(({ agent }) => workerKindOf(agent) === 'other') && sourcePlaceOf(tables, task).source !== undefined;
  const kinds = new Set<WorkerKind>();
  if (isNamedByOther || hasModel || isFromElsewhere) kinds.add('coding');
  // A command answers anything, so it gets no task that a coding worker would take for a change.
  if (readers.length > 0 || (coding.length > 0 && !kinds.has('coding'))) kinds.add('command');
  return kinds;
}
