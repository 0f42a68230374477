import { cellOf } from '../../core/cell.ts';
import { failedWith } from '../answers.ts';
import type { QuorateClient } from '../client.ts';
import type { ClaimedTask } from '../types.ts';

/** How long a new connection has to answer what the last one did not, for all workers of the client. */
export const firstAnswerMs = 1000;

/** Undefined if the cluster has one cell. */
export const cellOfTask = ({ home }: QuorateClient, { taskId }: ClaimedTask): number | undefined => home && cellOf(taskId, home.of);

/** Switches nodes after a timeout: a lease may end before the stream leaves a silent node by itself. */
export function leaveSilentNode(client: QuorateClient, error: unknown, cell: number | undefined): void {
  if (failedWith(error, 'timeout')) client.reconnect(firstAnswerMs, cell);
}
