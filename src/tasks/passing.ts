import { versionWith } from '../core/state-rules.ts';
import { signatureOf, signatureWith } from './signature.ts';
import type { StoredTask } from './stored-task.ts';
import { namedAgentOf, type Task } from './task.ts';

const agentPrefix = 'agent:';

/** The agent that the `to` of a release names, if it names no capability. */
export const agentNamedBy = (to: string): string | undefined => (to.startsWith(agentPrefix) ? to.slice(agentPrefix.length) : undefined);

/** The task's requirements without what a release has added. */
export function ownNeedsOf({ requires, extras }: Task): readonly string[] {
  const before = extras?.passedTo;
  return requires.filter((name) => before === undefined || !('capability' in before) || name !== before.capability);
}

/** The task's needs with `to` in place of what an earlier release has added. */
export function passedOn(task: StoredTask, to: string | undefined): Pick<StoredTask, 'requires' | 'extras' | 'signature'> {
  const before = task.extras?.passedTo;
  const own = ownNeedsOf(task);
  const agent = to === undefined ? undefined : agentNamedBy(to);
  const passedTo = agent !== undefined ? { agent } : to === undefined || own.includes(to) ? undefined : { capability: to };
  const extras = (passedTo ?? before) === undefined ? task.extras : { ...task.extras, passedTo };
  const changed = { requires: passedTo?.capability === undefined ? own : [...own, passedTo.capability], extras };
  const isSame = own.length === task.requires.length && passedTo?.capability === undefined;
  return { ...changed, signature: isSame ? signatureWith(task, extras) : signatureOf(task.with(changed)) };
}

export const passedToAgent = (task: StoredTask, agent: string): ReturnType<typeof passedOn> => passedOn(task, `${agentPrefix}${agent}`);

/** The changes that open a task to all again, once the agent to which it was passed has lost it or given it back. */
export const unnamed = (task: StoredTask, version: number): Partial<ReturnType<typeof passedOn>> =>
  version < versionWith.passedTasksReopen || namedAgentOf(task) === undefined ? {} : passedOn(task, undefined);

/** The changes that pass a held task to its own agent, if its checkpoint asks for that. */
export const staying = (task: StoredTask): ReturnType<typeof passedOn> | undefined =>
  task.extras?.logbook?.checkpoint?.stay === true ? passedOn(task, `${agentPrefix}${task.agent}`) : undefined;

/** The changes for a task that its agent gives back to no one in particular. */
export const givenBack = (task: StoredTask, version: number): ReturnType<typeof unnamed> => staying(task) ?? unnamed(task, version);

/** `staying` after a failure. A second one at the same agent opens the task to all: that agent may be broken. */
export const stayingOnce = (task: StoredTask): ReturnType<typeof staying> => {
  const stay = staying(task);
  return stay !== undefined && task.excluded.some((id) => id === task.agent) ? passedOn(task, undefined) : stay;
};
