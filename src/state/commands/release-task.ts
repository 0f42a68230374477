import { maxReleases, maxReturns, releaseCharge } from '../../tasks/limits.ts';
import { isHeld } from '../../tasks/task.ts';
import { endCancelling, giveBack } from '../../tasks/transitions.ts';
import { recordUsage } from '../../tasks/usage.ts';
import { command } from '../command.ts';
import { flag, since } from '../field.ts';
import { heldTask, holding, isRefusal } from '../holding.ts';
import { taskAccepted, wrongState } from '../machine.ts';
import { usageField } from '../work-fields.ts';

/**
 * Returns a task to the queue without counting the attempt, for example when the agent is draining. Only a limited
 * number of releases is free, so that a task which every agent returns comes to an end. A task that is being cancelled
 * ends: otherwise it would wait for an agent that no longer has it.
 */
export const releaseTask = command({
  op: 'ReleaseTask',
  number: 14,
  /** `unsent`: the task's node says that no byte of it went to the agent. */
  fields: { ...holding, usage: since(3, usageField), unsent: since(3, flag) },
  apply(machine, release) {
    const task = heldTask(machine, release);
    if (isRefusal(task)) return task;
    if (isHeld(task.state)) recordUsage(machine, task, release.usage, true);
    const isCounted = machine.version >= 2;
    if (task.state === 'cancelling' && isCounted) {
      endCancelling(machine, task, 'released');
      return taskAccepted(task);
    }
    if (task.state !== 'assigned' && task.state !== 'running') return wrongState(task);
    // A draining agent gets no other task, so this can't repeat.
    const isDraining = machine.version >= 3 && task.agent !== undefined && machine.registry.get(task.agent)?.state === 'draining';
    const isFree = isDraining || (release.unsent === true && task.state === 'assigned');
    const charge = isFree ? 0 : isCounted && task.state === 'running' ? releaseCharge : 1;
    const isSpared = task.releases + charge <= (isCounted ? maxReturns : maxReleases);
    giveBack(machine, task, { isSpared, charge }, 'released');
    return taskAccepted(task);
  },
});
