import { indexAnswer } from '../../contract/answers/general.ts';
import { keyAnswer, keysAnswer, writtenKeyAnswer } from '../../contract/answers/keys.ts';
import { touchedKeyAnswer } from '../../contract/answers/sessions.ts';
import { noQuery } from '../../contract/requests/general.ts';
import { keyBody, keyDeleteQuery, keyListQuery, keyParams, keyQuery, touchBody, transactionBody } from '../../contract/requests/keys.ts';
import { failure, QuorateError } from '../../core/errors.ts';
import type { NodeService } from '../../node/service.ts';
import { indexHeader, resultOf, route, type Route } from '../route.ts';
import { fitting } from '../views.ts';
import { watchRoute } from './watch.ts';

export const kvRoutes = (node: NodeService): Route[] => [
  route({
    method: 'GET',
    path: '/v1/kv',
    cell: 'listKeys',
    needs: 'read',
    summary: 'Keys that begin with a prefix, in order',
    query: keyListQuery,
    answers: { 200: keysAnswer },
    handle: async ({ query: { consistency, prefix, limit, cursor }, read, check }) => {
      check({ keys: [prefix] });
      await read(consistency);
      const found = node.state().keys.list(prefix, cursor, limit);
      const items = fitting(found, ({ key, value }) => key.length + value.length);
      const isLast = items.length === found.length && found.length < limit;
      return { body: { items, ...(isLast ? {} : { cursor: items.at(-1)?.key }) } };
    },
  }),
  watchRoute(node),
  route({
    method: 'PUT',
    path: '/v1/kv/*',
    cell: 'byKey',
    needs: 'keys',
    summary: 'Write a key; ifVersion makes it conditional, 0 means only if absent; with ttlMs it expires',
    params: keyParams,
    query: noQuery,
    body: keyBody,
    answers: { 200: writtenKeyAnswer },
    handle: async ({ params: { '*': key }, body: { value, ifVersion, ttlMs, ifHeld }, idempotencyKey, submit }) => {
      const { index } = resultOf(await submit({ op: 'PutKey', key, value, ifVersion, ttlMs, ifHeld }, idempotencyKey));
      return { headers: indexHeader(index), body: { key, version: index, index } };
    },
  }),
  route({
    method: 'GET',
    path: '/v1/kv/*',
    cell: 'byKey',
    needs: 'read',
    summary: 'Read a key; with index, blocks until its version is greater, or for the time of wait (default 30s)',
    params: keyParams,
    query: keyQuery,
    answers: { 200: keyAnswer },
    handle: async ({ params: { '*': key }, query: { consistency, index, wait }, read, check, signal }) => {
      check({ keys: [key] });
      await read(consistency);
      if (index !== undefined) {
        await node.waitForKey(key, index, wait, signal, consistency);
        await read(consistency);
      }
      const record = node.state().keys.get(key);
      if (record === undefined) throw new QuorateError(failure('not_found', `there is no key ${JSON.stringify(key)}`, { version: 0 }));
      return { body: record };
    },
  }),
  route({
    method: 'POST',
    path: '/v1/touch',
    cell: 'byKeyInBody',
    needs: 'keys',
    summary: 'Give a key its full time to live again, without a write; 404 if it has expired; ifVersion makes it conditional',
    query: noQuery,
    body: touchBody,
    answers: { 200: touchedKeyAnswer },
    handle: async ({ body: { key, ifVersion }, check, signal, by }) => {
      check({ keys: [key], isWrite: true });
      const { version, expiresInMs } = await node.touch(key, ifVersion, { signal, by });
      return { body: { key, version, expiresInMs } };
    },
  }),
  route({
    method: 'DELETE',
    path: '/v1/kv/*',
    cell: 'byKey',
    needs: 'keys',
    summary: 'Delete a key',
    params: keyParams,
    query: keyDeleteQuery,
    answers: { 200: indexAnswer },
    handle: async ({ params: { '*': key }, query: { ifVersion }, idempotencyKey, submit }) => {
      const { index } = resultOf(await submit({ op: 'DeleteKey', key, ifVersion }, idempotencyKey));
      return { headers: indexHeader(index), body: { index } };
    },
  }),
  route({
    method: 'POST',
    path: '/v1/txn',
    cell: 'byFirstKeyInBody',
    needs: 'keys',
    summary: 'Write, delete and check several keys, all or none; index is the version of all written keys',
    query: noQuery,
    body: transactionBody,
    answers: { 200: indexAnswer },
    handle: async ({ body, idempotencyKey, submit }) => {
      const changes = body.changes.map((change) => ({ value: undefined, ifVersion: undefined, ...change }));
      const { index } = resultOf(await submit({ op: 'TransactKeys', changes, ifHeld: body.ifHeld }, idempotencyKey));
      return { headers: indexHeader(index), body: { index } };
    },
  }),
];
