import { defined } from '../../../src/core/assert.ts';
import type { TaskId } from '../../../src/core/ids.ts';
import type { SingleCommand } from '../../../src/state/commands.ts';
import type { CommandResult } from '../../../src/state/results.ts';
import type { ClusterState } from '../../../src/state/state.ts';
import { newestVersion } from '../../../src/state/versions.ts';
import type { Task, TaskState } from '../../../src/tasks/task.ts';
import type { Observer } from '../../invariants/observer.ts';
import type { Connection } from '../clients.ts';

/** The type of the tasks that call a provider. They all fail while it is down. */
export const providerType = 'job-call';

/** The type of the tasks that an agent begins and then loses. */
export const crashType = 'job-crash';
/** The type of the tasks that only the soft agent can do, and its capability for them. */
export const softType = 'job-thought';

/** Draws and sends commands: a `ClientContext` to a cluster, or a drill's `StateDriver` to a bare state. */
export interface CommandSender extends Pick<ClientContext, 'state' | 'below' | 'oneIn' | 'pick' | 'recent'> {
  send(command: SingleCommand): void;
}

/** The connection, random draws and timers that a group of clients shares, such as the tenants and their agents. */
export class ClientContext {
  readonly connection: Connection;
  readonly observer: Observer;
  /** Tasks whose submission was acknowledged. */
  readonly tasks: TaskId[] = [];
  /** False once the faults are over: nothing new is submitted, and no attempt fails. */
  isOpen = true;
  isProviderDown = false;
  #blackoutListeners: (() => void)[] = [];

  constructor(connection: Connection, observer: Observer) {
    this.connection = connection;
    this.observer = observer;
  }

  /** The state of some node. It may be stale. */
  get state(): ClusterState | undefined {
    return this.connection.anyReplica()?.state;
  }

  get hasQueues(): boolean {
    return (this.state?.version ?? 0) >= 3;
  }

  get isUpgraded(): boolean {
    return this.state?.version === newestVersion;
  }

  below(bound: number): number {
    return this.connection.below(bound);
  }

  oneIn(count: number): boolean {
    return this.below(count) === 0;
  }

  pick<const T>(items: readonly T[]): T {
    return defined(items[this.below(items.length)], 'there is something to pick');
  }

  after(ms: number, job: () => void): void {
    this.connection.after(1000 * ms, job);
  }

  within(ms: number, job: () => void): void {
    this.connection.after(1 + this.below(1000 * ms), job);
  }

  /** Repeats a job about so often until the faults are over. */
  every(ms: number, job: () => void): void {
    this.within(2 * ms, () => {
      if (!this.isOpen) return;
      job();
      this.every(ms, job);
    });
  }

  /** Sends a command once, through any node. The result is undefined if it is not known. */
  send(command: SingleCommand, done: (result: CommandResult | undefined) => void = () => {}): void {
    const replica = this.connection.anyReplica();
    if (replica === undefined) this.after(100, () => done(undefined));
    else this.connection.submit(replica, command, done);
  }

  /** One of the newest tasks in one of these states. */
  recent(...states: readonly TaskState[]): Task | undefined {
    const { state } = this;
    const found = this.tasks.slice(-60).flatMap((id) => state?.tasks.get(id) ?? []);
    const fitting = found.filter((task) => states.includes(task.state));
    return fitting.length === 0 ? undefined : this.pick(fitting);
  }

  onBlackout(die: () => void): void {
    this.#blackoutListeners.push(die);
  }

  /** Kills two of three agents at the same moment. */
  blackout(): void {
    const all = this.#blackoutListeners;
    this.#blackoutListeners = all.filter(() => this.oneIn(3));
    for (const die of all) if (!this.#blackoutListeners.includes(die)) die();
  }
}
