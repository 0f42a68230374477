import type { QuorateClient } from '../client.ts';
import type { Names } from '../known-options.ts';
import type { AgentCommand, NewAgent } from '../types.ts';

export interface WorkerOptions {
  readonly client: QuorateClient;
  readonly agent: NewAgent;
  /**
   * The longest outage that running handlers outlast, up to 12 hours. The tasks of a lost worker move only a little
   * after this time. Without it, handlers outlast about 5 s. An `agent.ttlMs`, or a task's own shorter lease, wins.
   */
  readonly patienceMs?: number | undefined;
  /** Called after each registration of the agent. A cluster with cells has one registration in each cell. */
  readonly onRegistered?:
    | ((registration: { readonly generation: number; readonly cell: number | undefined; readonly holdMs: number | undefined }) => void)
    | undefined;
  /** Called with the node's requests in the answer to a heartbeat: votes that the agent may judge, and messages. */
  readonly onCommands?: ((commands: readonly AgentCommand[]) => void) | undefined;
  /**
   * Called with errors that the worker can't recover from by itself, for a log, and once when no node has accepted its
   * heartbeats for so long that the cluster marks it down. When absent, they become process warnings.
   */
  readonly onError?: ((error: unknown) => void) | undefined;
  /** Called when a node accepts a heartbeat again, after `onError` was told that none does. */
  readonly onHeard?: (() => void) | undefined;
}

export const workerOptions: Names<WorkerOptions> = {
  client: true,
  agent: true,
  patienceMs: true,
  onRegistered: true,
  onCommands: true,
  onError: true,
  onHeard: true,
};

/** The default of `onError`. */
export const warn = (error: unknown): void => process.emitWarning(error instanceof Error ? error : String(error));
