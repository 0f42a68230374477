import type { QuorateClient } from '../client.ts';
import type { AgentCommand, AgentRegistration } from '../types.ts';

export interface WorkerOptions {
  readonly client: QuorateClient;
  readonly agent: AgentRegistration;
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

/** The default of `onError`. */
export const warn = (error: unknown): void => process.emitWarning(error instanceof Error ? error : String(error));
