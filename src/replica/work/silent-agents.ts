import { BoundedMap } from '../../core/bounded-map.ts';
import type { Sizes } from '../../core/collections.ts';
import type { AgentId } from '../../core/ids.ts';
import { outlastsTtl } from '../../core/patient-lease.ts';
import type { Agent } from '../../registry/agent.ts';
import type { CommandOf } from '../../state/commands.ts';
import type { Reservations } from '../../state/reservations.ts';
import type { ClusterState } from '../../state/state.ts';
import type { StateEvent } from '../../tasks/events.ts';
import { Heap } from '../../tasks/heap.ts';
import { movesOfLoss } from '../../tasks/unblocking.ts';
import type { Heirs } from './heirs.ts';
import type { Liveness } from './liveness.ts';
import type { Propose } from './ports.ts';
import { maxMoves } from './task-leases.ts';

interface Look {
  readonly atMs: number;
  readonly agent: AgentId;
  readonly generation: number;
}

/** Limit of agents in one command; the rest follows in the next one. */
const maxPerCommand = 1024;
/** Limit of agents that one maintenance run examines, so that it takes milliseconds. The next one continues. */
const maxLooks = 4096;

/**
 * Finds the agents that have been silent for their time to live, and proposes to mark them down. `Liveness` measures
 * the silence; this class decides when to look at it, and remembers whom it has accused.
 */
export class SilentAgents {
  readonly #liveness: Liveness;
  readonly #heirs: Pick<Heirs, 'ofLost'>;
  /**
   * When to check each agent for silence next. Checking all agents each time would cost more than all their requests.
   */
  readonly #looks = new Heap<Look>((a, b) => a.atMs < b.atMs);
  /** Agents whose timeout this leader has yet to restart. */
  #unseen: Agent[] = [];
  readonly #accused = new Set<AgentId>();
  readonly #wantedFiles = new WantedFiles();

  constructor(liveness: Liveness, heirs: Pick<Heirs, 'ofLost'>) {
    this.#liveness = liveness;
    this.#heirs = heirs;
  }

  get sizes(): Sizes {
    return { looks: this.#looks.size, accused: this.#accused.size };
  }

  /** Agents that this leader has proposed to mark down. They can't renew a lease or a seat any more. */
  get accused(): ReadonlySet<AgentId> {
    return this.#accused;
  }

  /** Gives every agent its full time to live. */
  begin(state: ClusterState, nowMs: number): void {
    this.#unseen = [...state.registry.all()];
    this.#restartTimeouts(state, nowMs);
  }

  /** A registration has begun or ended. */
  onRegistration({ agent, generation, state }: StateEvent & { readonly kind: 'agent' }, nowMs: number): void {
    this.#accused.delete(agent);
    if (state === 'up') this.#looks.push({ atMs: nowMs, agent, generation });
  }

  /** Notes whose files are wanted. Not when the command is proposed: thousands may be proposed in one turn. */
  onReserveApplied(command: CommandOf<'ReservePaths'>, state: ClusterState): void {
    this.#wantedFiles.onAsked(command, state.reservations);
  }

  /** Proposes to mark the silent agents down. Returns false if Raft has refused a command. */
  maintain(state: ClusterState, ts: number, nowMs: number, propose: Propose): boolean {
    const silent = this.#findSilent(state, nowMs);
    for (let at = 0; at < silent.length; at += maxPerCommand) {
      const lost = silent.slice(at, at + maxPerCommand);
      const agents = lost.map(({ id, generation }) => ({ agent: id, generation }));
      const heirs = this.#heirs.ofLost(lost, state, ts, this.#accused);
      if (propose({ op: 'AgentsDown', agents, ...(heirs.length === 0 ? {} : { heirs }) }) === undefined) return false;
      for (const { id } of lost) this.#accused.add(id);
    }
    return true;
  }

  /** The time until `maintain` has something to do. */
  restMs(nowMs: number): number {
    return this.#unseen.length > 0 ? 0 : (this.#looks.first?.atMs ?? Infinity) - nowMs;
  }

  #restartTimeouts({ registry }: ClusterState, nowMs: number): void {
    for (const { id, generation, ttlMs } of this.#unseen.splice(-maxLooks)) {
      const agent = registry.get(id);
      if (agent?.generation !== generation || agent.state === 'down') continue;
      this.#liveness.waitAnew(id, generation, nowMs);
      this.#looks.push({ atMs: nowMs + ttlMs, agent: id, generation });
    }
  }

  #findSilent(state: ClusterState, nowMs: number): readonly Agent[] {
    const { registry } = state;
    const silent: Agent[] = [];
    this.#restartTimeouts(state, nowMs);
    // Each registration leaves one for its time to live, and a client may replace millions in that time.
    if (this.#looks.size > 2 * registry.size) this.#looks.keep(({ agent, generation }) => registry.get(agent)?.generation === generation);
    // All nodes stand still while they take the agents' tasks from them, so the next tick continues after so many.
    let held = 0;
    for (let looked = 0; looked < maxLooks && held < maxMoves; looked++) {
      const look = this.#looks.first;
      if (look === undefined || look.atMs > nowMs) break;
      this.#looks.pop();
      const agent = registry.get(look.agent);
      if (agent?.generation !== look.generation || agent.state === 'down') continue;
      const isThinking = agent.soft === true && agent.load > 0 && !this.#isAwaited(agent, state);
      // A patient agent loses its tasks one by one, by their leases.
      const isWaitedFor = outlastsTtl(agent) && agent.load > 0;
      if (!isWaitedFor && !this.#accused.has(agent.id) && !isThinking && this.#liveness.accuse(agent, nowMs)) {
        silent.push(agent);
        held += movesOfLoss(state, agent);
      }
      const restMs = this.#liveness.restMs(agent, nowMs);
      // A slow node waits for several times to live. Examining all silent agents in every tick would keep it slow.
      this.#looks.push({ ...look, atMs: nowMs + (restMs > 0 ? Math.max(1, restMs) : agent.ttlMs / 2) });
    }
    return silent;
  }

  /** Whether the agent holds up others by more than its tasks. If it is dead, only marking it down ends that. */
  #isAwaited({ id }: Agent, { tasks, reservations }: ClusterState): boolean {
    return tasks.pending.waitsFor(id) || this.#wantedFiles.areHeldBy(id, reservations);
  }
}

/** Limit of the reservations that are remembered. The one that was wanted longest ago is forgotten. */
const maxWantedFiles = 10_000;

/** The reservations that have kept another agent from its files. A refusal changes no state, so only a leader knows. */
class WantedFiles {
  readonly #fences = new BoundedMap<number, true>(maxWantedFiles);

  onAsked({ agent, paths, isShared }: CommandOf<'ReservePaths'>, reservations: Pick<Reservations, 'conflictOf'>): void {
    for (const path of paths) {
      const fence = reservations.conflictOf({ agent, path, isShared })?.fence;
      if (fence !== undefined) this.#fences.touch(fence, true);
    }
  }

  areHeldBy(agent: AgentId, reservations: Pick<Reservations, 'of'>): boolean {
    return this.#fences.size > 0 && [...reservations.of(agent).values()].some(({ fence }) => this.#fences.has(fence));
  }
}
