import { cellOf } from '../../core/cell.ts';
import { failure, QuorateError } from '../../core/errors.ts';
import { agentId } from '../../core/ids.ts';
import { instructionCapabilities, promptsCapability } from '../../core/instructions.ts';
import { noBroadcastsCapability } from '../../core/reserved-names.ts';
import { isTemporary } from '../../core/retry.ts';
import { repositoryAmong } from '../../core/source.ts';
import { stepsCapability } from '../../core/steps.ts';
import { maxAhead, maxTags } from '../../state/bounds.ts';
import { failedWith } from '../answers.ts';
import { isJudge } from '../arguments.ts';
import type { QuorateClient } from '../client.ts';
import { lacksSessionRoom } from '../link/session.ts';
import { pause } from '../timers.ts';
import type { AgentCommand, AgentRegistration, HeartbeatAnswer } from '../types.ts';
import { Condition } from './condition.ts';
import { Heartbeats } from './heartbeats.ts';
import type { TaskRunner } from './task-runner.ts';
import type { WorkerOptions } from './worker-options.ts';
import type { WorkerSeat } from './worker-seat.ts';
import { WorkerValues } from './worker-values.ts';

export interface RegistrationParts {
  readonly client: QuorateClient;
  readonly agent: AgentRegistration;
  /** Set for a patient worker. */
  readonly holdMs: number | undefined;
  readonly runner: TaskRunner;
  readonly seat: WorkerSeat;
  /** Aborts when the worker may register no more. */
  readonly stopping: AbortSignal;
  /** Whether the worker has handlers, and so claims tasks. */
  readonly isClaiming: () => boolean;
  readonly onCommands: (commands: readonly AgentCommand[]) => void;
  readonly hearsBroadcasts: boolean;
  readonly onError: (error: unknown) => void;
  readonly onHeard: () => void;
  readonly onRegistered: NonNullable<WorkerOptions['onRegistered']>;
}

/** Whether the worker knows its newest generation. */
type Standing =
  | 'unregistered'
  | 'registering'
  | 'registered'
  /** The answer to a registration was lost, so a newer generation may be this worker's own. */
  | 'unsure';

/** A drain outlasts generations: a drained worker that has to register again still claims nothing. */
type Duty = { readonly is: 'working' } | { readonly is: 'drained'; readonly cancelDeadline?: () => void } | { readonly is: 'ended' };

/** How long a stopping worker waits for a registration that is under way, and tries to have its drain logged. */
const drainMs = 1000;
/** How long it tries to deregister, at most. The client's own timeout may be endless. */
const deregisterMs = 10_000;
/** The number of a worker's tries to get a session. */
const maxSessionTries = 30;
/** The pause between two tries. */
const sessionPauseMs = 2000;

/**
 * The only owner of a worker's agent in one cell: it registers, obeys the answers to heartbeats, registers again if the
 * cell has forgotten it, and leaves.
 */
export class Registration {
  readonly values: WorkerValues;
  readonly #parts: RegistrationParts;
  readonly #heartbeats: Heartbeats;
  readonly #whenAnswered: Condition;
  #standing: Standing = 'unregistered';
  #duty: Duty = { is: 'working' };
  #generation = 0;
  #cell: number | undefined;
  #stopListening = (): void => {};

  /** Without `cell`, it registers in the cell that the client chooses. */
  constructor(parts: RegistrationParts, cell?: number) {
    const { client, agent, runner, isClaiming, onError, onHeard } = parts;
    this.#parts = parts;
    this.#cell = cell;
    this.values = new WorkerValues((changes) =>
      client.agents.publish(agent.id, changes, { generation: this.#generation, cell: this.#cell }),
    );
    this.#whenAnswered = new Condition(client.surroundings);
    this.#heartbeats = new Heartbeats({
      client,
      cell: () => this.#cell,
      send: (timeoutMs) => this.#sendHeartbeat(timeoutMs),
      isIdle: () => isClaiming() && runner.size === 0 && !needsOwnCell(agent),
      onError,
      onHeard,
    });
  }

  /** Undefined if the cluster has one cell. */
  get cell(): number | undefined {
    return this.#cell;
  }

  /** Rises with each registration; 0 before the first. */
  get generation(): number {
    return this.#generation;
  }

  /** Undefined unless the cell has registered the agent as patient. */
  get holdMs(): number | undefined {
    return this.#parts.holdMs;
  }

  get mayClaim(): boolean {
    return this.#duty.is === 'working';
  }

  /** Registers the agent, and sends its heartbeats until `end`. @throws QuorateError; it may then be called again. */
  async start(signal: AbortSignal): Promise<void> {
    const { client, agent, seat } = this.#parts;
    const heartbeatMs = await this.#registerInTurn(signal);
    if (this.#duty.is === 'ended') return;
    this.#heartbeats.start(heartbeatMs);
    this.#stopListening = client.agents.onCalled(agent.id, (inherited) => {
      if (this.#duty.is === 'working') seat.inherit(inherited, this.#generation);
      void this.#heartbeats.beat();
    });
    await this.#askForSeat();
  }

  beatWithRenewal(): void {
    if (!needsOwnCell(this.#parts.agent)) this.#heartbeats.joinRenewal();
  }

  /** Makes the next `start` try another cell, because a node without a majority still greets. */
  tryNextCell(): void {
    const { client, agent } = this.#parts;
    if (client.home !== undefined && !needsOwnCell(agent)) this.#cell = ((this.#cell ?? client.home.number) + 1) % client.home.of;
  }

  /**
   * Takes the failure of a call in the agent's name. If the cell has forgotten the agent, registers it again, and
   * returns true if that succeeds.
   */
  async recover(error: unknown): Promise<boolean> {
    try {
      if (!isForgotten(error)) throw error;
      this.#loseAll();
      // Two processes with one name would take each other's tasks away, again and again.
      const replaced = this.#replacement(error);
      if (replaced !== undefined) throw replaced;
      await this.#register(this.#parts.stopping);
      await this.#askForSeat();
      return true;
    } catch (trouble) {
      if (!isTemporary(trouble)) this.#parts.onError(trouble);
      return false;
    }
  }

  /** Tells the cell to assign nothing more. Best effort. */
  async drain(): Promise<void> {
    const { client, agent, seat } = this.#parts;
    if (this.#duty.is === 'working') this.#duty = { is: 'drained' };
    seat.lose();
    // An aborted registration may still take effect, and only its answer has the generation that ends it.
    if (this.#standing === 'registering') await this.#whenAnswered.wait(drainMs);
    if (this.#generation === 0) return;
    await client.agents.drain(agent.id, { generation: this.#generation, cell: this.#cell, timeoutMs: drainMs }).catch(() => {});
  }

  /** Ends all timers and listeners. */
  end(): void {
    this.#become({ is: 'ended' });
    this.#heartbeats.stop();
    this.#stopListening();
    this.#parts.seat.lose();
  }

  /**
   * Requeues at once what is still held. If another process has taken over the name, it keeps its registration. If no
   * node accepts this, the cluster marks the agent down after its time to live.
   */
  async deregister(): Promise<void> {
    const { client, agent, onError } = this.#parts;
    if (this.#generation === 0) return;
    const options = { generation: this.#generation, cell: this.#cell, timeoutMs: Math.min(client.timeoutMs, deregisterMs) };
    await client.agents.deregister(agent.id, options).catch((error: unknown) => {
      if (!isForgotten(error) && !isTemporary(error) && !client.closed.aborted) onError(error);
    });
  }

  /** For a closed client. Once the handlers have stopped, the cell needn't wait for the agent's time to live. */
  reportDown(stopped: Promise<void>): void {
    const { client, agent } = this.#parts;
    if (this.#generation === 0) return;
    const command = { op: 'DeregisterAgent', agent: agentId(agent.id), generation: this.#generation, crashed: true } as const;
    void client.closingCommands.send(command, this.#cell, stopped);
  }

  /** A node limits its new sessions, so thousands of workers that start together have to wait. */
  async #registerInTurn(signal: AbortSignal): Promise<number> {
    const { surroundings, closed } = this.#parts.client;
    for (let tries = 1; ; tries++) {
      try {
        return await this.#register(signal);
      } catch (error) {
        if (!lacksSessionRoom(error) || tries === maxSessionTries) throw error;
      }
      await pause(surroundings, sessionPauseMs, signal, closed);
    }
  }

  /** Returns the interval of heartbeats. */
  async #register(signal: AbortSignal): Promise<number> {
    const { client, agent, holdMs, onRegistered } = this.#parts;
    const before = this.#standing;
    // With `resumes`, a process that was frozen yields to one that was started in its place.
    const resumes = before === 'registered' ? this.#generation : undefined;
    const fields = { ...withBuiltIn(agent, this.#parts.hearsBroadcasts), ahead: maxAhead, resumes, holdMs };
    this.#standing = 'registering';
    try {
      const { generation, heartbeatMs } = await client.agents.register(fields, { signal, cell: this.#cell });
      this.#standing = 'registered';
      this.#generation = generation;
      this.#cell ??= client.home && (agent.group === undefined ? client.home.number : cellOf(agent.group, client.home.of));
      this.#heartbeats.onRegistered();
      onRegistered({ generation, cell: this.#cell, holdMs });
      return heartbeatMs;
    } catch (error) {
      this.#standing = error instanceof QuorateError && error.isDefinite && before !== 'registering' ? before : 'unsure';
      throw this.#replacement(error) ?? error;
    } finally {
      this.#whenAnswered.notify();
    }
  }

  /** The answer to a heartbeat says who holds the seat. */
  async #askForSeat(): Promise<void> {
    if (this.#parts.agent.group !== undefined) await this.#heartbeats.beat();
  }

  /** False if the cell has forgotten the agent. */
  async #sendHeartbeat(timeoutMs: number): Promise<boolean> {
    const { client, agent, runner, seat, isClaiming } = this.#parts;
    const load = runner.busy / (agent.concurrency ?? 1);
    const status = this.#duty.is !== 'working' ? 'draining' : load < 1 ? 'available' : 'busy';
    const report = { status, load, ...runner.measured, seq: seat.seq } as const;
    const generation = this.#generation;
    const sentMs = client.surroundings.now();
    try {
      const answer = await client.agents.heartbeat(agent.id, generation, report, { timeoutMs, cell: this.#cell });
      this.#obey(answer, generation, sentMs);
      return true;
    } catch (error) {
      if (!isForgotten(error)) throw error;
      // After an outage several heartbeats are refused. One registration answers them all.
      if (generation !== this.#generation || this.#standing === 'registering') return false;
      // The next claim gets the same refusal. So the agent comes back when it can work, and not if it was drained.
      if (isClaiming()) this.#loseAll();
      else await this.recover(error);
      return false;
    }
  }

  #obey({ commands, seat: told, drain, ttlMs, values }: HeartbeatAnswer, generation: number, sentMs: number): void {
    const { runner, seat, onCommands, onError } = this.#parts;
    if (this.#duty.is !== 'ended') this.values.repair(values).catch(onError);
    const cancelled = commands.flatMap((command) => (command.type === 'cancel' ? [command.taskId] : []));
    if (cancelled.length > 0) runner.onCancelled(new Set(cancelled));
    for (const command of commands) if (command.type === 'state') seat.take(command);
    if (drain !== undefined && this.#duty.is !== 'ended') this.#onDrained(drain);
    if (this.#duty.is === 'ended' || (this.#duty.is === 'drained' && told?.isHolder === true)) seat.lose();
    else if (told !== undefined && generation === this.#generation) seat.hear(told, sentMs, ttlMs);
    if (commands.length > 0) onCommands(commands);
  }

  #onDrained({ withinMs }: NonNullable<HeartbeatAnswer['drain']>): void {
    const { client, runner } = this.#parts;
    if (typeof withinMs !== 'number') this.#become({ is: 'drained' });
    else this.#become({ is: 'drained', cancelDeadline: client.surroundings.after(withinMs, () => runner.releaseAll()) });
    runner.giveBack();
  }

  #become(duty: Duty): void {
    if (this.#duty.is === 'drained') this.#duty.cancelDeadline?.();
    this.#duty = duty;
  }

  /** Others have the agent's seat and its tasks, whose leases may be hours long. The tasks of other cells go on. */
  #loseAll(): void {
    this.#parts.seat.lose();
    this.#parts.runner.onForgotten(this.#cell);
  }

  /** The error for the user if another process has registered the agent's name, and is alive. */
  #replacement(error: unknown): QuorateError | undefined {
    if (this.#standing !== 'registered' || !(error instanceof QuorateError) || error.code !== 'stale_generation') return undefined;
    const { data } = error.failure;
    if (data?.['state'] !== 'up' && data?.['state'] !== 'draining') return undefined;
    // A cluster that was restored from a backup knows an earlier registration.
    if (Number(data['generation']) < this.#generation) return undefined;
    const { id } = this.#parts.agent;
    const detail = `another process has registered the agent ${id}, so this one waits until that is gone; give each an id of its own`;
    return new QuorateError(failure('stale_generation', detail, data), { cause: error });
  }
}

/** An agent with all the capabilities that it may have does without the built-in ones. A bad list is refused later. */
function withBuiltIn(agent: AgentRegistration, hearsBroadcasts: boolean): AgentRegistration {
  const { capabilities } = agent;
  if (!Array.isArray(capabilities) || capabilities.length >= maxTags) return agent;
  // The result of a change is its branch, which has no fields of an answer.
  const readable = repositoryAmong(capabilities.map(String)) === undefined ? instructionCapabilities : [promptsCapability];
  const added = [stepsCapability, ...readable, ...(hearsBroadcasts ? [] : [noBroadcastsCapability])].filter(
    (name) => !capabilities.includes(name),
  );
  return { ...agent, capabilities: [...agent.capabilities, ...added].slice(0, maxTags) };
}

/** The cell doesn't know the agent, or knows a newer registration of its name. */
const isForgotten = (error: unknown): boolean => failedWith(error, 'stale_generation', 'unknown_agent');

/** A judge and the member of a group depend on one cell's answers to their heartbeats. */
const needsOwnCell = (agent: AgentRegistration): boolean => isJudge(agent) || agent.group !== undefined;
