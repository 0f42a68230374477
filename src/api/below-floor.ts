import { setTimeout as pause } from 'node:timers/promises';
import { QuorateError } from '../core/errors.ts';
import type { Interruption, NodeService } from '../node/service.ts';
import { floorRefusal, floorVersion } from '../state/versions.ts';

/**
 * How long a request waits for the rise once there is a leader, and the pause between two looks. The wait is short, so
 * that a client with several endpoints learns of a dead voter before its own timeout.
 */
const riseMs = { longest: 1500, pause: 25 };

/** The paths that a node serves at any state version. None of them gives the log a client's command. */
const servedPaths: ReadonlySet<string> = new Set([
  // Health and status.
  '/livez',
  '/readyz',
  '/metrics',
  '/v1/debug',
  '/v1/status',
  '/openapi.json',
  // `quorate upgrade status` and `finish`.
  '/v1/upgrade',
  // `quorate snapshot save`.
  '/v1/snapshot',
  '/v1/history/file',
  // Other nodes ask these when they start, and during `dr promote`.
  '/v1/members/roster',
  '/v1/dr/standing',
  '/v1/dr/promotion',
]);

/** True if the node doesn't serve this path yet. */
export const awaitsFloor = (node: Pick<NodeService, 'state'>, path: string): boolean =>
  node.state().version < floorVersion && !servedPaths.has(path);

/**
 * Holds a request while the node catches up and the leader raises the version, as a node holds it during an election.
 *
 * @throws QuorateError if the node is still below the floor.
 */
export async function reachFloor(node: Pick<NodeService, 'state' | 'readPoint' | 'now'>, signal?: Interruption): Promise<void> {
  await node.readPoint('linearizable', { signal });
  const endMs = node.now() + riseMs.longest;
  while (node.state().version < floorVersion && node.now() < endMs) await pause(riseMs.pause);
  const refused = floorRefusal(node.state().version);
  if (refused !== undefined) throw new QuorateError(refused);
}
