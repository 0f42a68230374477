import type { AgentId, TaskId } from '../core/ids.ts';
import type { Agent } from '../registry/agent.ts';
import { isAtWork } from './avoidance.ts';
import { maxTakerLookups } from './limits.ts';
import { raceOf } from './races.ts';
import { isWaiting, logbookOf, namedAgentOf, type Task } from './task.ts';
import type { RoundFacts } from './workers.ts';

/**
 * Spreads the runners of a race with `agree` over different agents, during one round of the scheduler. An agent with
 * two of the capabilities would otherwise be paid for two answers that count as one. This is best effort: if no other
 * agent is at work, the same agent gets both runners, so that the race goes on to its next capability.
 */
export class RunnerSpread {
  readonly #facts: RoundFacts;
  /** The agents that this round has chosen for children. */
  readonly #chosen = new Map<TaskId, AgentId>();

  constructor(facts: RoundFacts) {
    this.#facts = facts;
  }

  onChosen(task: Task, agent: AgentId): void {
    if (task.extras?.parent !== undefined) this.#chosen.set(task.id, agent);
  }

  /** Whether the agent answers for another runner of the task's race, and one of the `takers` doesn't. */
  avoids(task: Task, agent: Agent, takers: () => Iterable<AgentId>): boolean {
    const { work } = this.#facts;
    const race = raceOf(work, task);
    if (race?.extras?.agree === undefined || namedAgentOf(task) === agent.id) return false;
    const taken = new Set(race.extras.runners?.filter((id) => id !== task.id).map((id) => this.#agentFor(race, id)));
    if (!taken.has(agent.id)) return false;
    const others = [...takers()].flatMap((id) => (taken.has(id) ? [] : (work.registry.get(id) ?? [])));
    // The task may in turn avoid an agent that has failed it, and would then never start.
    return others.some((other) => !task.excluded.includes(other.id) && isAtWork(this.#facts, other));
  }

  /** The agent that has answered for a runner, works on it, or is the only one that can. */
  #agentFor(race: Task, id: TaskId): AgentId | undefined {
    const { work, inFlight } = this.#facts;
    const end = logbookOf(race).ends.find((each) => each.id === id);
    if (end !== undefined) return end.state === 'succeeded' ? end.agent : undefined;
    const runner = work.tasks.get(id);
    if (runner === undefined || !isWaiting(runner.state)) return runner?.agent;
    const [first, second] = work.registry.able(runner.requires, runner.swarm, { lookups: maxTakerLookups });
    return this.#chosen.get(id) ?? inFlight.get(id) ?? (second === undefined ? first : undefined);
  }
}
