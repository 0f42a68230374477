import type { Agent } from '../../../src/registry/agent.ts';
import type { ClusterState } from '../../../src/state/state.ts';
import { isBackup } from '../../../src/tasks/gates/agent.ts';
import { closedGates } from '../../../src/tasks/gates/all.ts';
import { schedule } from '../../../src/tasks/scheduler.ts';
import type { Task } from '../../../src/tasks/task.ts';
import { readyTasks } from '../tables/scheduler-model.ts';
import { firstFlaw, unless, type WorkInvariant } from './work-invariant.ts';

// The scheduler's choices. The log can't show them wrong, because a leader chooses by claims and assignments in flight
// that are not in it. So these invariants ask the scheduler themselves, about a copy of the state.

/** The scheduler's first choice if these agents ask for a task. */
function choiceAmong(state: ClusterState, agents: readonly Agent[]): { readonly task: Task; readonly agent: Agent } | undefined {
  const demand = new Map(agents.map(({ id }) => [id, { slots: 1, types: undefined }]));
  const [first] = schedule(state, demand, state.ts, new Map(), 1);
  const task = first && state.tasks.get(first.task);
  const agent = first && state.registry.get(first.agent);
  return task && agent && { task, agent };
}

/** True if nothing at all speaks against this assignment. */
const isFree = (state: ClusterState, task: Task, agent: Agent): boolean =>
  task.state === 'pending' &&
  (task.deadlineTs ?? Infinity) > state.ts &&
  !task.excluded.includes(agent.id) &&
  agent.load < agent.concurrency &&
  !isBackup(state, agent) &&
  closedGates(state, task, agent, state.ts, true).length === 0;

/**
 * Within a queue, priority decides, and then the time since which a task is due (docs/guide/queues.md, "Which task is
 * next"). A scheduler without a memory has seen no task overtaken, so none has gained priority.
 */
export const urgentWorkFirst: WorkInvariant = {
  name: 'urgent-work-first',
  onCopy(queueModel, state) {
    const urgencyOf = ({ id }: Task): number => queueModel.tasks.get(id)?.terms.priority ?? 0;
    const ready = readyTasks(state);
    return firstFlaw(state.registry.all(), (agent) => {
      const task = choiceAmong(state, [agent])?.task;
      // The trials of an outage have an order of their own.
      if (task === undefined || queueModel.queue(task.queue).streak.trialTs !== undefined) return undefined;
      return firstFlaw(ready, (other) => {
        const isBefore = (urgencyOf(other) - urgencyOf(task) || task.notBeforeTs - other.notBeforeTs) > 0;
        return unless(other.queue !== task.queue || !isBefore || !isFree(state, other, agent), () => `${task.id} goes before ${other.id}`);
      });
    });
  },
};

const figures: Readonly<Record<string, (agent: Agent) => number>> = {
  'least-connections': ({ load }) => load,
  'least-used': ({ load, concurrency }) => load / concurrency,
};

/** A race with `agree` spreads its runners over agents, because the answers of one agent count as one. */
function agentsOfOtherRunners({ tasks }: ClusterState, task: Task): readonly (string | undefined)[] {
  const parent = task.extras?.parent;
  const race = parent && tasks.get(parent.id)?.extras;
  if (race?.agree === undefined) return [];
  return (race.runners ?? []).map((id) => {
    const end = race.logbook?.ends.find((each) => each.id === id);
    if (end === undefined) return tasks.get(id)?.agent;
    return end.state === 'succeeded' ? end.agent : undefined;
  });
}

/** The strategies that need no memory choose the agent with the lowest figure (docs/reference/scheduling.md). */
export const strategiesAreFollowed: WorkInvariant = {
  name: 'strategies-are-followed',
  onCopy(queueModel, state) {
    const agents = [...state.registry.all()];
    const choice = choiceAmong(state, agents);
    const figureOf = choice && figures[queueModel.queue(choice.task.queue).settings.strategy];
    if (choice === undefined || figureOf === undefined) return undefined;
    const { task, agent } = choice;
    const avoided = agentsOfOtherRunners(state, task);
    return firstFlaw(agents, (other) =>
      unless(
        figureOf(other) >= figureOf(agent) || !isFree(state, task, other) || avoided.includes(other.id),
        () => `${task.id} goes to ${agent.id}, and not to ${other.id}`,
      ),
    );
  },
};
