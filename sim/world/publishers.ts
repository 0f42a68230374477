import { QuorateError } from '../../src/core/errors.ts';
import { type AgentId, agentId } from '../../src/core/ids.ts';
import type { NodeService } from '../../src/node/service.ts';
import { members } from '../../src/raft/configuration.ts';
import { registrationOf } from '../balance/bare-leader.ts';
import { ValueClockChecks } from '../invariants/value-clocks.ts';
import { ValueChecks } from '../invariants/values.ts';
import type { Plan } from '../plan/plan.ts';
import { HeartbeatAgents } from './heartbeat-agents.ts';
import type { Machine } from './machine.ts';
import { streams } from './streams.ts';
import type { World } from './world.ts';

const names = ['gpu', 'disk', 'model'];
/** The time for anti-entropy after the heal. */
const mergeUs = 3_000_000;
/** The time for a sweep. */
const sweepUs = 12_000_000;
const lookEveryUs = 200_000;
/** The errors of a reader's clock with which values are read at the end. */
const clockErrorsMs = [-600_000, 600_000];

/**
 * Agents that publish and remove values at any node, also on both sides of a split, and at times register again. As
 * many `HeartbeatAgents` run beside them.
 */
export class Publishers {
  readonly #world: World;
  readonly #random: ReturnType<World['stream']>;
  readonly #agents: readonly AgentId[];
  readonly #checks = new ValueChecks();
  /** Undefined beside an earlier build, which reports no clocks. */
  readonly #clockChecks: ValueClockChecks | undefined;
  readonly #hasTrueClocks: boolean;
  readonly #heartbeatAgents: HeartbeatAgents;
  #written = 0;
  #isDraining = false;

  constructor(world: World, { steps, clients: { publishers: count = 0 } }: Plan, hasEarlierBuild: boolean) {
    this.#world = world;
    this.#random = world.stream(streams.publishers);
    this.#agents = Array.from({ length: count }, (_, number) => agentId(`publisher-${number}`));
    this.#hasTrueClocks = steps.every(({ action }) => action.kind !== 'clock');
    this.#clockChecks = hasEarlierBuild ? undefined : new ValueClockChecks(this.#hasTrueClocks);
    this.#heartbeatAgents = new HeartbeatAgents(world, count, steps);
    for (const agent of this.#agents) this.#actLater(agent);
    this.#lookLater();
  }

  drain(): void {
    this.#isDraining = true;
    this.#heartbeatAgents.drain();
  }

  /** After the heal all nodes show the merged values. Once the agents have left, no node keeps any. */
  end(): void {
    const world = this.#world;
    world.runUntil(world.queue.nowUs + mergeUs);
    for (const machine of world.machines)
      for (const errorMs of clockErrorsMs) {
        machine.jumpClock(errorMs);
        for (const agent of this.#agents) this.#checks.agree(agent, this.#services);
        machine.jumpClock(-errorMs);
      }
    for (const agent of this.#agents) this.#checkClocks(agent);
    for (const service of this.#services) this.#clockChecks?.reported(service);
    if (this.#hasTrueClocks) for (const agent of this.#agents) this.#checks.merged(agent, this.#services);
    for (const agent of [...this.#agents, ...this.#heartbeatAgents.agents]) {
      world.machines
        .find(({ replica }) => replica?.raft.role === 'leader')
        ?.replica?.requests.submit({ op: 'DeregisterAgent', agent }, undefined, undefined, () => {});
    }
    world.runUntil(world.queue.nowUs + sweepUs);
    for (const { id, process } of membersOf(world)) if (process !== undefined) this.#checks.swept(id, process.node.gossip.driver.entries());
  }

  get #services(): readonly NodeService[] {
    return membersOf(this.#world).flatMap(({ api }) => api?.service ?? []);
  }

  #lookLater(): void {
    const { queue } = this.#world;
    queue.after(lookEveryUs, () => {
      this.#checks.stay(this.#services, queue.nowUs / 1000);
      this.#lookLater();
    });
  }

  #actLater(agent: AgentId): void {
    this.#world.queue.after(1000 + this.#random.below(600_000), () => {
      if (this.#isDraining) return;
      const { api, replica, isPaused } = this.#world.machine(this.#random.below(this.#world.size));
      if (api !== undefined && !isPaused && !this.#world.load.isSilent) {
        const generation = api.service.agent(agent)?.agent.generation;
        if (generation !== undefined && this.#random.below(40) > 0) this.#publish(api.service, agent, generation);
        else replica?.requests.submit({ ...registrationOf(agent), ttlMs: 300_000 }, undefined, undefined, () => {});
      }
      for (const service of this.#services) this.#checks.shown(service.agent(agent));
      this.#checkClocks(agent);
      this.#actLater(agent);
    });
  }

  #checkClocks(agent: AgentId): void {
    const services = this.#services;
    for (const service of services) this.#clockChecks?.shown(service, agent, services);
  }

  #publish(service: NodeService, agent: AgentId, generation: number): void {
    const name = names[this.#random.below(names.length)] ?? '';
    const isRemoval = service.agent(agent)?.values?.[name] !== undefined && this.#random.below(4) === 0;
    const text = isRemoval ? undefined : `value ${++this.#written}`;
    const before = this.#clockChecks === undefined ? [] : service.valueClocks(agent);
    try {
      const values = service.publish(agent, generation, { [name]: text ?? null });
      this.#checks.published(service, { agent, generation, name, text }, values, this.#world.queue.nowUs / 1000);
      this.#clockChecks?.published(service, agent, name, before, this.#world.queue.nowUs / 1000);
    } catch (error) {
      if (!(error instanceof QuorateError)) throw error;
      this.#checks.refused(error.failure);
    }
  }
}

/** The machines in the newest configuration. A node that was removed may still run, and gets no gossip. */
function membersOf({ machines, observer }: World): readonly Machine[] {
  const configuration = observer.agreed.newestConfigurations.at(-1);
  return machines.filter(({ id }) => configuration === undefined || members(configuration).includes(id));
}
