import { channel } from 'node:diagnostics_channel';

/** The diagnostics channel on which a daemon tells its launcher that the node and its API have started. */
export const startedChannel = 'quorate:started';

/** The message on that channel. The launcher keeps it, so it speaks of whichever node runs in this process. */
export interface StartedNode {
  /** The number of agents in the cluster's registry; 0 while no node runs. */
  readonly agents: () => number;
}

let running: StartedNode | undefined;
const message: StartedNode = { agents: () => running?.agents() ?? 0 };

/** Tells the launcher that a node has started. */
export function noteStarted(node: StartedNode): void {
  running = node;
  channel(startedChannel).publish(message);
}

/** Forgets the node. Otherwise its state would stay in memory beside that of the next node in this process. */
export function noteStopped(): void {
  running = undefined;
}
