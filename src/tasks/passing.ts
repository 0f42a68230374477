import { signatureOf } from './signature.ts';
import { namedAgentOf, type StoredTask, type Task } from './task.ts';

const agentPrefix = 'agent:';

/** The agent that the `to` of a release names, if it names no capability. */
export const agentNamedBy = (to: string): string | undefined => (to.startsWith(agentPrefix) ? to.slice(agentPrefix.length) : undefined);

/** The task's needs with `to` in place of what an earlier release has added. */
export function passedOn(task: Task, to: string | undefined): Pick<StoredTask, 'requires' | 'extras' | 'signature'> {
  const before = task.extras?.passedTo;
  const own = task.requires.filter((name) => before === undefined || !('capability' in before) || name !== before.capability);
  const agent = to === undefined ? undefined : agentNamedBy(to);
  const passedTo = agent !== undefined ? { agent } : to === undefined || own.includes(to) ? undefined : { capability: to };
  const extras = (passedTo ?? before) === undefined ? task.extras : { ...task.extras, passedTo };
  const changed = { requires: passedTo?.capability === undefined ? own : [...own, passedTo.capability], extras };
  return { ...changed, signature: signatureOf({ ...task, ...changed }) };
}

/** The changes that open a task to all again, once the agent to which it was passed has lost it or given it back. */
export const unnamed = (task: Task, version: number): Partial<ReturnType<typeof passedOn>> =>
  version < 4 || namedAgentOf(task) === undefined ? {} : passedOn(task, undefined);
