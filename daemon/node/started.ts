/** The diagnostics channel on which a daemon tells its launcher that the node and its API have started. */
export const startedChannel = 'quorate:started';

/** The message on that channel. */
export interface StartedNode {
  /** The number of agents in the cluster's registry. */
  readonly agents: () => number;
}
