import { deletedSessionAnswer, lifeAnswer, sessionAnswer, sessionsAnswer } from '../../contract/answers/sessions.ts';
import { noQuery } from '../../contract/requests/general.ts';
import { keyDeleteQuery, prefixQuery, keyQuery } from '../../contract/requests/keys.ts';
import { sessionBody, sessionParams, sessionTouchBody } from '../../contract/requests/sessions.ts';
import { failure, QuorateError } from '../../core/errors.ts';
import { checkJsonText, weightOfJson } from '../../core/json-text.ts';
import { sessionPrefix } from '../../core/reserved-names.ts';
import type { Interruption, NodeService } from '../../node/service.ts';
import { checkValueSize } from '../../state/input-rules.ts';
import type { KeyEntry } from '../../state/key-value.ts';
import { indexHeader, resultOf, route, type Route } from '../route.ts';
import { shownJson } from '../text.ts';
import { fitting } from '../views.ts';

const viewOf = ({ key, value, version, ttlMs }: KeyEntry) => ({
  id: key.slice(sessionPrefix.length),
  data: shownJson(value, checkJsonText),
  version,
  ttlMs,
});

const missing = (id: string): QuorateError =>
  new QuorateError(failure('not_found', `there is no session ${JSON.stringify(id)}; it may have expired`, { version: 0 }));

/** The routes of sessions, which are keys with a time to live (docs/guide/workers.md#sessions). */
export const sessionRoutes = (node: NodeService): Route[] => [
  route({
    method: 'GET',
    path: '/v1/sessions',
    cell: { all: 'list', by: 'id' },
    needs: 'keys',
    summary: 'Sessions whose ids begin with a prefix, in order',
    query: prefixQuery,
    answers: { 200: sessionsAnswer },
    handle: async ({ query: { consistency, prefix, limit, cursor }, read, check }) => {
      check({ keys: [sessionPrefix + prefix] });
      await read(consistency);
      const found = node.state().keys.list(sessionPrefix + prefix, cursor === undefined ? undefined : sessionPrefix + cursor, limit);
      const items = fitting(found, ({ key, value }) => key.length + weightOfJson(value)).map(viewOf);
      const isLast = items.length === found.length && found.length < limit;
      return { body: { items, ...(isLast ? {} : { cursor: items.at(-1)?.id }) } };
    },
  }),
  route({
    method: 'PUT',
    path: '/v1/sessions/:id',
    cell: 'bySession',
    needs: 'keys',
    summary: 'Write a session, which also renews it; ifVersion makes it conditional, 0 means only if absent',
    params: sessionParams,
    query: noQuery,
    body: sessionBody,
    answers: { 200: lifeAnswer },
    handle: async ({ params: { id }, body: { ttlMs, ifVersion, ...body }, idempotencyKey, submit }) => {
      const key = sessionPrefix + id;
      const value = JSON.stringify(body.data);
      checkValueSize(key, value);
      const { index: version } = resultOf(await submit({ op: 'PutKey', key, value, ifVersion, ttlMs }, idempotencyKey));
      return { headers: indexHeader(version), body: { id, version, expiresInMs: ttlMs } };
    },
  }),
  route({
    method: 'GET',
    path: '/v1/sessions/:id',
    cell: 'bySession',
    needs: 'keys',
    summary:
      'Read a session without renewing it; with index, blocks until its version is greater or it ends, or for the time of wait (default 30s)',
    params: sessionParams,
    query: keyQuery,
    answers: { 200: sessionAnswer },
    handle: async ({ params: { id }, query: { consistency, index: seen, wait }, read, check, signal, by, turn }) => {
      const key = sessionPrefix + id;
      check({ keys: [key] });
      await read(consistency);
      if (seen !== undefined) {
        await node.waitForKey(key, seen, wait, signal, consistency);
        await read(consistency);
      }
      const entry = node.state().keys.get(key);
      if (entry === undefined) throw missing(id);
      if (consistency === 'local' || entry.ttlMs === undefined) return { body: viewOf(entry) };
      // Parsed data may take 20 times its text, so it must not wait for the leader. Its answers arrive together.
      const left = await leftMs(node, key, signal, by);
      await turn();
      return { body: { ...viewOf(entry), expiresInMs: left } };
    },
  }),
  route({
    method: 'POST',
    path: '/v1/sessions/:id/touch',
    cell: 'bySession',
    needs: 'keys',
    summary: 'Give a session its full time again, without a write; 404 if it has ended; ifVersion makes it conditional',
    params: sessionParams,
    query: noQuery,
    body: sessionTouchBody,
    answers: { 200: lifeAnswer },
    handle: async ({ params: { id }, body: { ifVersion }, check, signal, by }) => {
      check({ keys: [sessionPrefix + id] });
      const life = await node.touch(sessionPrefix + id, ifVersion, { signal, by }).catch((error: unknown) => {
        throw error instanceof QuorateError && error.code === 'not_found' ? missing(id) : error;
      });
      return { body: { id, version: life.version, expiresInMs: life.expiresInMs } };
    },
  }),
  route({
    method: 'DELETE',
    path: '/v1/sessions/:id',
    cell: 'bySession',
    needs: 'keys',
    summary: 'End a session',
    params: sessionParams,
    query: keyDeleteQuery,
    answers: { 200: deletedSessionAnswer },
    handle: async ({ params: { id }, query: { ifVersion }, idempotencyKey, submit }) => {
      const result = await submit({ op: 'DeleteKey', key: sessionPrefix + id, ifVersion }, idempotencyKey);
      if (!result.ok && result.failure.code === 'not_found') throw missing(id);
      const { index: version } = resultOf(result);
      return { headers: indexHeader(version), body: { id, version, expiresInMs: 0 } };
    },
  }),
];

/** The time that a key has left. Since the read, it may have ended or been written without a time to live. */
async function leftMs(node: NodeService, key: string, signal: Interruption, by: string | undefined): Promise<number> {
  try {
    return (await node.timeToLive(key, false, { signal, by })).expiresInMs;
  } catch (error) {
    if (error instanceof QuorateError && (error.code === 'not_found' || error.code === 'wrong_state')) return 0;
    throw error;
  }
}
