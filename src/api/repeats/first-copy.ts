import type { LogIndex } from '../../core/ids.ts';
import type { NodeService } from '../../node/service.ts';
import { textHash } from '../../tasks/text-hash.ts';
import { resultOf, type RouteContext } from '../route.ts';

/**
 * The index at which a request of many commands began; this node has applied the log up to it. With an idempotency key,
 * that is the index of its first copy. `request` is what all copies have in common.
 */
export async function beginningOf(
  node: NodeService,
  request: readonly unknown[],
  { idempotencyKey, submit, signal }: Pick<RouteContext, 'idempotencyKey' | 'submit' | 'signal'>,
): Promise<LogIndex> {
  const { index } = await node.readPoint('linearizable', { signal });
  if (idempotencyKey === undefined) return index;
  return resultOf(await submit({ op: 'BeginRequest', hash: textHash(JSON.stringify(request)) }, idempotencyKey)).index;
}
