import { type AgentId, agentId } from '../../src/core/ids.ts';
import type { Random } from '../../src/core/random.ts';
import { registrationOf } from '../balance/bare-leader.ts';
import { checkSignsOfLife, Contacts } from '../invariants/signs-of-life.ts';
import type { Plan } from '../plan/plan.ts';
import type { Machine } from './machine.ts';
import { streams } from './streams.ts';
import type { World } from './world.ts';

const ttlMs = 6000;
const lookEveryUs = 100_000;
const patienceMs = 1000;
/** Faults that neither hold frames back nor change a clock. After any other, a node can't know the age of its news. */
const punctual: ReadonlySet<string> = new Set(['split', 'shatter', 'cut', 'crash', 'kill', 'stop', 'members', 'transfer', 'silence']);

interface Registration {
  readonly generation: number;
  readonly contacts: Contacts;
}

/**
 * Agents that send heartbeats and claims to any node, and at times freeze while a claim is open. What each node shows
 * of them is compared with what they have sent.
 */
export class HeartbeatAgents {
  readonly agents: readonly AgentId[];
  readonly #world: World;
  readonly #random: Random;
  readonly #registrations = new Map<AgentId, Registration>();
  #isDraining = false;

  constructor(world: World, count: number, steps: Plan['steps']) {
    this.#world = world;
    this.#random = world.stream(streams.heartbeatAgents);
    this.agents = Array.from({ length: count }, (_, number) => agentId(`reporter-${number}`));
    for (const agent of this.agents) this.#actLater(agent, this.#random.below(1000));
    if (steps.every(({ action }) => punctual.has(action.kind))) this.#lookLater();
  }

  drain(): void {
    this.#isDraining = true;
  }

  get #nowMs(): number {
    return this.#world.queue.nowUs / 1000;
  }

  #actLater(agent: AgentId, pauseMs: number): void {
    this.#world.queue.after(1000 * pauseMs, () => {
      if (this.#isDraining) return;
      const machine = this.#world.machine(this.#random.below(this.#world.size));
      const registration = this.#registrations.get(agent);
      const isUp = machine.replica?.state.registry.get(agent)?.state === 'up';
      const isReporting = registration !== undefined && isUp;
      if (!machine.isPaused && isReporting) this.#report(agent, registration, machine);
      else if (!machine.isPaused) this.#register(agent, machine);
      const freezes = isReporting && this.#random.below(3) === 0;
      this.#actLater(agent, freezes ? ttlMs / 2 + this.#random.below(ttlMs) : 200 + this.#random.below(1000));
    });
  }

  #register(agent: AgentId, { replica }: Machine): void {
    // No task of the world is for this agent.
    const command = { ...registrationOf(agent), ttlMs, queues: ['reporters'] };
    replica?.requests.submit(command, undefined, patienceMs, (answer) => {
      if (!answer.ok || !answer.value.ok) return;
      this.#registrations.set(agent, { generation: answer.value.index, contacts: new Contacts(this.#nowMs) });
    });
  }

  #report(agent: AgentId, { generation, contacts }: Registration, { replica, api }: Machine): void {
    if (replica === undefined || api === undefined) return;
    contacts.lastMs = this.#nowMs;
    if (replica.state.registry.get(agent)?.generation === generation) contacts.heardMs.set(api.service, this.#nowMs);
    if (this.#random.below(2) === 0)
      return void replica.requests.claim({ agent, generation, max: 1, types: undefined, waitMs: 2 * ttlMs }, () => {});
    contacts.unanswered++;
    let isOver = false;
    const end = (): void => {
      if (isOver) return;
      isOver = true;
      contacts.unanswered--;
      contacts.lastMs = this.#nowMs;
    };
    replica.requests.ask({ kind: 'beat', agent, generation, report: {} }, patienceMs, end);
    // A node that ends gives no answer.
    this.#world.queue.after(2000 * patienceMs, end);
  }

  #lookLater(): void {
    this.#world.queue.after(lookEveryUs, () => {
      for (const { api, replica } of this.#world.machines)
        for (const [agent, { generation, contacts }] of this.#registrations) {
          const view = api?.service.agent(agent);
          if (api === undefined || replica === undefined || view?.agent.generation !== generation) continue;
          checkSignsOfLife(contacts, { service: api.service, view, patience: replica.liveness.patience, nowMs: this.#nowMs });
        }
      this.#lookLater();
    });
  }
}
