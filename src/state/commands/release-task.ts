import { isName } from '../../core/ids.ts';
import { versionWith } from '../../core/state-rules.ts';
import type { Agent } from '../../registry/agent.ts';
import { isOverBudget } from '../../tasks/gates/all.ts';
import { handOverMs, maxReleases, maxResets, maxReturns, releaseCharge } from '../../tasks/limits.ts';
import { agentNamedBy, givenBack, passedOn } from '../../tasks/passing.ts';
import { awaitsReset, beginRest, restAt, type RestRequest, restScopes } from '../../tasks/resting.ts';
import type { StoredTask } from '../../tasks/stored-task.ts';
import { hasBegun, isHeld } from '../../tasks/task.ts';
import { endCancelling, giveBack, remembered } from '../../tasks/transitions.ts';
import { recordUsage } from '../../tasks/usage.ts';
import { maxNameLength, maxNoteLength, maxRestMs } from '../bounds.ts';
import { command } from '../command.ts';
import { failAttempt } from '../failing.ts';
import { type Field, flag, oneOf, optional, since, text, where, whole } from '../field.ts';
import { heldTask, holding, isRefusal } from '../holding.ts';
import { flawOfTags } from '../input-rules.ts';
import { json, shape } from '../json-field.ts';
import { type ApplyContext, refused, taskAccepted, wrongState } from '../apply-context.ts';
import { usageField } from '../work-fields.ts';

const restField: Field<RestRequest> = json(
  8 * maxNoteLength,
  shape({ reason: text(1, maxNoteLength), forMs: optional(whole(0, maxRestMs)), scope: optional(oneOf(restScopes)) }),
);

/**
 * Returns a task to the queue without counting the attempt, for example when the agent is draining. Only a limited
 * number of releases is free, so that a task which every agent returns comes to an end. A task that is being cancelled
 * ends: otherwise it would wait for an agent that no longer has it.
 */
export const releaseTask = command({
  op: 'ReleaseTask',
  number: 14,
  fields: {
    ...holding,
    usage: since(3, usageField),
    /** Set by a node that could not send the task: true if no byte of it went to the agent. */
    unsent: since(3, flag),
    /** A capability that the next agent must have, or `agent:NAME` for one agent. */
    to: since(
      3,
      where(text(1, maxNameLength), (to) => isName(agentNamedBy(to) ?? 'any'), 'agent: must be followed by the name of an agent'),
    ),
    /** False if the agent says that it has not touched the task, which the log may have as running. */
    begun: since(3, flag),
    /** The agent can't work, through no fault of the task. */
    rest: since(6, restField),
  },
  growth: 'little',
  subject: (report) => ({ held: [report] }),
  cell: ({ task }) => ({ name: task }),
  sender: 'member',
  streamScope: 'work',
  steps: 'usual',
  batch: { target: ({ task }) => task },
  check: ({ to, unsent }) => flawOfTags([to]) ?? (unsent === undefined ? undefined : 'only a node can say that a task was not sent'),
  apply(context, release) {
    const task = heldTask(context, release);
    if (isRefusal(task)) return task;
    // The agent has learned of the task in another way, and relies on its lease.
    if (context.version >= versionWith.begunTasksStay && release.unsent !== undefined && hasBegun(task)) return taskAccepted(task);
    const only = task.extras?.to;
    if (only !== undefined && release.to !== undefined && agentNamedBy(release.to) !== only)
      return refused('invalid_argument', `task ${task.id} is for agent ${only} alone, so it can't be passed on; release it without to`);
    const isUntouched = release.begun === false;
    if (isHeld(task.state)) recordUsage(context, task, release.usage ?? (isUntouched || release.rest !== undefined ? {} : undefined), true);
    const isCounted = context.version >= versionWith.attemptsOnceBegun;
    if (task.state === 'cancelling' && isCounted) {
      endCancelling(context, task, 'released');
      return taskAccepted(task);
    }
    if (task.state !== 'assigned' && task.state !== 'running') return wrongState(task);
    const giver = task.agent === undefined ? undefined : context.registry.get(task.agent);
    if (giver !== undefined && release.rest !== undefined) {
      releaseToRest(context, task, giver, release.rest, release.to);
      return taskAccepted(task);
    }
    // An agent that drains or rests gets no other task, so this can't repeat.
    const isDraining = context.version >= versionWith.freeReturns && giver?.state === 'draining';
    const isResting = giver !== undefined && restAt(context, giver, context.ts) !== undefined;
    const isGivenUp = task.state === 'running' && !isUntouched;
    // A patient worker releases a task after each outage that has outlasted its patience.
    const isAfterOutage = giver?.holdMs !== undefined && isGivenUp && release.to === undefined;
    const isFree =
      isAfterOutage ||
      isDraining ||
      isResting ||
      isOverBudget(context, task, context.ts) ||
      (release.unsent === true && task.state === 'assigned');
    const charge = isFree ? 0 : isCounted && task.state === 'running' && !isUntouched ? releaseCharge : 1;
    const isSpared = task.releases + charge <= (isCounted ? maxReturns : maxReleases);
    const needs = release.to === undefined ? (isGivenUp ? givenBack(task, context.version) : {}) : passedOn(task, release.to);
    // It asks for work again at once, and would get the same task until that has no attempt left.
    const avoided =
      context.version >= versionWith.softGiverAvoided && giver?.soft === true && isGivenUp && release.to === undefined
        ? { excluded: remembered(task.excluded, giver.id), exclusionEndsTs: context.ts + handOverMs }
        : {};
    giveBack(context, task, { isSpared, charge, ...needs, ...avoided }, 'released');
    return taskAccepted(task);
  },
});

/**
 * Costs the task nothing, up to `maxResets`. From the second rest in a row, the task loses its place in the queue:
 * if it causes the fault after all, it must not hold up the others.
 */
function releaseToRest(context: ApplyContext, task: StoredTask, giver: Agent, request: RestRequest, to: string | undefined): void {
  const { count } = beginRest(context, giver, task.queue, request);
  if (awaitsReset(request)) {
    const resets = (task.extras?.resets ?? 0) + 1;
    context.tasks.move(task, { extras: { ...task.extras, resets: resets > maxResets ? 0 : resets } });
    if (resets > maxResets) {
      failAttempt(context, task, { error: `the task has waited for ${maxResets} usage limits: ${request.reason}`, retryable: true });
      return;
    }
  }
  const needs = to === undefined ? givenBack(task, context.version) : passedOn(task, to);
  const notBeforeTs = count > 1 ? context.ts : task.notBeforeTs;
  giveBack(context, task, { isSpared: true, charge: 0, notBeforeTs, ...needs }, 'released', request.reason);
}
