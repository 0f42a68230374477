import { indexAnswer } from '../../contract/answers/general.ts';
import { foldersAnswer, keyAnswer, keysAnswer, writtenKeyAnswer } from '../../contract/answers/keys.ts';
import { touchedKeyAnswer } from '../../contract/answers/sessions.ts';
import { noQuery } from '../../contract/requests/general.ts';
import {
  prefixQuery,
  keyBody,
  keyDeleteQuery,
  keyListQuery,
  keyParams,
  keyQuery,
  touchBody,
  transactionBody,
} from '../../contract/requests/keys.ts';
import { failure, QuorateError } from '../../core/errors.ts';
import { searchFor } from '../../core/text.ts';
import type { NodeService, Page } from '../../node/service.ts';
import { checkValueSize } from '../../state/input-rules.ts';
import type { KeyEntry, KeyValue } from '../../state/key-value.ts';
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
    handle: async ({ query, read, check }) => {
      check({ keys: [query.prefix] });
      await read(query.consistency);
      const page = keyPage(node.state().keys, query);
      const items = fitting(page.items, ({ key, value }) => key.length + value.length);
      return { body: { items, cursor: items.length < page.items.length ? items.at(-1)?.key : page.cursor } };
    },
  }),
  route({
    method: 'GET',
    path: '/v1/key-folders',
    cell: { all: 'list', by: 'name' },
    needs: 'read',
    summary: 'The beginnings of keys up to their first slash after a prefix, in order',
    query: prefixQuery,
    answers: { 200: foldersAnswer },
    handle: async ({ query, read, check }) => {
      check({ keys: [query.prefix] });
      await read(query.consistency);
      return { body: folderPage(node.state().keys, query) };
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
      checkValueSize(key, value);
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
      for (const { key, value = '' } of body.changes) checkValueSize(key, value);
      const changes = body.changes.map((change) => ({ value: undefined, ifVersion: undefined, ...change }));
      const { index } = resultOf(await submit({ op: 'TransactKeys', changes, ifHeld: body.ifHeld }, idempotencyKey));
      return { headers: indexHeader(index), body: { index } };
    },
  }),
];

/** Limit of the keys examined for one page, so that a rare match doesn't block the node. The next page goes on. */
const maxExamined = 50_000;

interface KeyQuery {
  readonly prefix: string;
  readonly search?: string | undefined;
  readonly limit: number;
  readonly cursor?: string | undefined;
}

function keyPage(keys: KeyValue, { prefix, search, limit, cursor = '' }: KeyQuery): Page<KeyEntry> {
  const isFound = searchFor(search);
  const items: KeyEntry[] = [];
  let examined = 0;
  for (const key of keys.names(prefix, (each) => each <= cursor)) {
    const entry = isFound(key) ? keys.get(key) : undefined;
    if (entry !== undefined) items.push(entry);
    if (items.length === limit || ++examined === maxExamined) return { items, cursor: key };
  }
  return { items, cursor: undefined };
}

/** It skips the keys inside a folder, so their number costs nothing. */
function folderPage(keys: KeyValue, { prefix, limit, cursor = '' }: KeyQuery): Page<{ readonly name: string }> {
  const folderOf = (key: string): string => key.slice(0, key.indexOf('/', prefix.length) + 1);
  const keysAfter = (name: string) => keys.names(prefix, (key) => (folderOf(key) || key) <= name);
  const items: { readonly name: string }[] = [];
  let rest = keysAfter(cursor);
  let last = cursor;
  for (let examined = 0; ; examined++) {
    const key = rest.next().value;
    if (key === undefined) return { items, cursor: undefined };
    if (items.length === limit || examined === maxExamined) return { items, cursor: last };
    const name = folderOf(key);
    last = name || key;
    if (name === '') continue;
    items.push({ name });
    rest = keysAfter(name);
  }
}
