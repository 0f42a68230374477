import { assert, defined } from '../../src/core/assert.ts';
import { agentId, type AgentId, nodeId } from '../../src/core/ids.ts';
import { SeededRandom } from '../../src/core/random.ts';
import type { Agent } from '../../src/registry/agent.ts';
import { Liveness } from '../../src/replica/work/liveness.ts';
import { routeOf } from '../../src/state/admission.ts';
import { type FreeAgent, Pool } from '../../src/tasks/pool.ts';
import { defaultSettings } from '../../src/tasks/queues.ts';
import type { Routed, Rule } from '../../src/tasks/rule.ts';
import { strategies, type StrategyName } from '../../src/tasks/strategies/all.ts';
import type { Strategy } from '../../src/tasks/strategies/strategy.ts';
import { BareLeader, registrationOf } from './bare-leader.ts';

// Steps of the production code that `quorate bench` repeats and times. Each checks its result.

/** Does something once, and returns the number of operations that this was. */
export type Step = () => number;

/** A leader whose agents have 1, 2, 4 or 8 slots and have reported different figures. */
function leaderWith(agents: number, strategy: StrategyName): BareLeader {
  const leader = new BareLeader();
  const random = new SeededRandom(1);
  leader.setQueue('default', { strategy });
  for (let i = 0; i < agents; i++) {
    const agent = leader.register(`agent-${i}`, { concurrency: 2 ** (i % 4) });
    leader.reports.set(agent, { load: random.below(10), latencyMs: random.below(2000), successRate: 1 - random.below(20) / 100 });
  }
  return leader;
}

/** Choices from one pool. Each takes an agent out, counts the task and puts the agent back. No agent is ever full. */
export function poolChoices(agents: number, name: StrategyName): Step {
  const leader = leaderWith(agents, name);
  const { memory, state } = leader;
  const strategy: Strategy = strategies[name];
  const task = defined(state.tasks.get(leader.submit()), 'a submitted task is known');
  const knowledge = { weights: defaultSettings.weights, learning: memory.learning, reportOf: memory.reportOf };
  const pools = [new Pool(strategy)];
  for (const agent of state.registry.all()) pools[0]?.add({ agent, load: 0, free: 2 ** 30, given: memory.ofAgent(agent.id) });
  const score = strategy.score && ((member: FreeAgent): number => strategy.score?.(member, task, knowledge) ?? 0);
  const accepts = (): boolean => true;
  const onChosen = ({ given }: FreeAgent): void => void (given.turn = ++memory.choices);
  return () => {
    for (let i = 0; i < 1000; i++) assert(Pool.choose(pools, accepts, score, onChosen) !== undefined, 'an agent is free');
    return 1000;
  };
}

/** Whole rounds of the scheduler, each for so many tasks. A round builds its pools from all agents that ask. */
export function schedulerRounds(agents: number, strategy: StrategyName, tasks: number): Step {
  const leader = leaderWith(agents, strategy);
  for (let i = 0; i < tasks; i++) leader.submit();
  return () => {
    assert(leader.choose().length === tasks, 'every task finds an agent');
    return tasks;
  };
}

/** Decisions by 256 rules, of which 32 have a regular expression and 112 a glob. Only the last rule fits. */
export function routeDecisions(isCached: boolean): Step {
  const leader = new BareLeader();
  const whenOf = (i: number): Rule['when'] => {
    if (i % 8 === 7) return { path: { re: `/v[12]/(search|ask)-${i}/.*` } };
    return i % 8 < 3 || i % 16 === 3 ? { type: `render-${i}-*`, tenant: 'acme' } : { tenant: `tenant-${i}` };
  };
  const rules = Array.from({ length: 256 }, (_, i) => ({ id: `rule-${i}`, when: whenOf(i), to: 'default', by: undefined }));
  leader.apply({ op: 'PutRoutes', rules, ifVersion: undefined });
  let count = 0;
  return () => {
    const path = `/v2/search-255/${isCached ? count++ % 100 : count++}`;
    const task: Routed = { task: 't', type: 'render-page', swarm: undefined, options: { labels: { tenant: 'acme', path } } };
    assert(routeOf(leader.state, task).rule === 'rule-255', 'the last rule fits');
    return 1;
  };
}

/**
 * A node's registry, and its record of when each agent was heard. Each agent is in one of 100 swarms, and has one of 4
 * regions, one of 10 skills and one of 50 models as capabilities.
 */
export class FullRegistry {
  readonly #leader = new BareLeader();
  readonly #liveness = new Liveness(nodeId('n1'), 0);
  readonly #random = new SeededRandom(1);
  readonly #size: number;

  constructor(size: number) {
    this.#size = size;
    for (let i = 0; i < size; i++) {
      const capabilities = [this.#oneOf('region', 4), this.#oneOf('skill', 10), this.#oneOf('model', 50)];
      const events = this.#leader.apply({ ...registrationOf(idOf(i)), capabilities, swarms: [this.#oneOf('swarm', 100)] });
      this.#liveness.onEvents(events, undefined, 0, () => 0);
    }
  }

  /** Looks up a random agent by an id that is a new text, as that of a request is. */
  readonly lookUp: Step = () => {
    assert(this.#leader.state.registry.get(idOf(this.#random.below(this.#size))) !== undefined, 'the agent is registered');
    return 1;
  };

  /** Finds the first 100 agents with a random region and skill, which one in 40 has. */
  readonly query: Step = () => {
    const all = [this.#oneOf('region', 4), this.#oneOf('skill', 10)];
    const found: Agent[] = [];
    for (const agent of this.#leader.state.registry.query({ all, any: [], none: [], swarm: undefined }, undefined))
      if (found.push(agent) === 100) break;
    assert(found.length === 100, 'a page of agents matches');
    return 1;
  };

  #oneOf(kind: string, count: number): string {
    return `${kind}-${this.#random.below(count)}`;
  }
}

const idOf = (i: number): AgentId => agentId(`agent-${i}`);
