import { watchAnswer } from '../../contract/answers/keys.ts';
import { watchQuery } from '../../contract/requests/keys.ts';
import type { ViewOf } from '../../contract/view.ts';
import { failure, QuorateError } from '../../core/errors.ts';
import { clusterTag } from '../../node/members/genesis.ts';
import type { NodeService, WatchPage, WatchPageLimits, WatchPosition } from '../../node/service.ts';
import type { Encoded } from '../declared-answer.ts';
import { jsonBytes, route, type Route } from '../route.ts';

const badCursor = (why: string): QuorateError =>
  new QuorateError(failure('invalid_argument', `query cursor: ${why}`, { path: 'cursor', in: 'query' }));

const cursorOf = (cluster: number, { index, listedTo }: WatchPosition): string =>
  `${cluster}.${index}${listedTo === undefined ? '' : `.${listedTo}`}`;

/** Undefined for the cursor of another cluster, such as the one before a restore: its indices mean nothing here. */
function positionIn(cursor: string, cluster: number): WatchPosition | undefined {
  const [, tag, index, listedTo] = /^(-?\d{1,16})\.(\d{1,16})(?:\.(.+))?$/s.exec(cursor) ?? [];
  if (tag === undefined) throw badCursor('must be the cursor of an earlier answer');
  return Number(tag) === cluster ? { index: Number(index), listedTo } : undefined;
}

/** Bytes, because a text would be encoded again for each watcher. */
const encoded = new WeakMap<WatchPage, Encoded<ViewOf<typeof watchAnswer>>>();

function bytesOf(page: WatchPage, cluster: number): Encoded<ViewOf<typeof watchAnswer>> {
  const { reset, changes, mark, next } = page;
  return encoded.getOrInsertComputed(page, () => jsonBytes({ reset, changes, mark, cursor: cursorOf(cluster, next) }));
}

/** The simulator has smaller `limits`. */
export function watchRoute(node: NodeService, limits?: WatchPageLimits): Route {
  let tag: number | undefined;
  return route({
    method: 'GET',
    path: '/v1/watch',
    cell: 'watchOneCell',
    needs: 'read',
    summary: 'The keys of a prefix, and with a cursor their changes; blocks until there are any, or for the time of wait',
    query: watchQuery,
    answers: { 200: watchAnswer },
    handle: async ({ query: { consistency, prefix, cursor, wait }, read, check, turn, signal }) => {
      const cluster = (tag ??= clusterTag(node.genesis().clusterId));
      if (cursor !== undefined && consistency !== 'linearizable') throw badCursor('only for a linearizable read');
      const from = cursor === undefined ? undefined : positionIn(cursor, cluster);
      check({ keys: [prefix] });
      await read(consistency);
      let page = node.watches.page(prefix, from, limits);
      if (wait > 0 && !page.reset && page.changes.length === 0 && from?.listedTo === undefined) {
        const waited = await node.watches.wait(prefix, wait, signal);
        // Without a change, only another read shows that this node is not cut off.
        await (waited.hasChanged ? turn() : read(consistency));
        page = node.watches.page(prefix, waited.from, limits);
      }
      return { contentType: 'application/json; charset=utf-8', body: bytesOf(page, cluster) };
    },
  });
}
