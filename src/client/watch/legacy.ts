import { failure, QuorateError } from '../../core/errors.ts';
import { isObject } from '../../core/object-of.ts';
import { proofEvent } from '../../core/proofs.ts';
import type { KeyRecord } from '../types.ts';
import { answerOf, type CellReader, watchPath } from './cell-reader.ts';
import type { PrefixPage, PrefixView } from './prefix-view.ts';
import { Proof } from './staleness.ts';

/** A deletion has no version. */
interface KeyEvent {
  readonly key: string;
  readonly index: number;
  readonly version?: number;
}

const isKeyEvent = (event: unknown): event is KeyEvent => isObject(event) && event['kind'] === 'key';

/**
 * Watches a prefix at a node before release 1.4.0, and ends once a node serves watches. The events of such a node have
 * no values, so each changed key is read by itself. For `whole` the prefix is listed again, because only that is one
 * state.
 */
export async function* olderNodePages(
  reader: CellReader,
  prefix: string,
  view: Pick<PrefixView, 'versionOf'>,
  purpose: 'changes' | 'whole',
): AsyncGenerator<PrefixPage | Proof> {
  const list = (): Promise<PrefixPage & { readonly mark: number }> => reader.persist(() => listing(reader, prefix, purpose));
  let listed = await list();
  yield listed;
  for await (const { event, data } of reader.keyEvents(listed.mark)) {
    if (event === proofEvent) {
      yield new Proof(reader.cell);
      if ((await reader.persist(() => reader.get(watchPath, { prefix }))) !== undefined) return;
    } else if (isKeyEvent(data) && (!data.key.startsWith(prefix) || data.index <= Math.max(listed.mark, view.versionOf(data.key)))) {
      // A read has been ahead of the event, or it is of another prefix.
      continue;
    } else if (isKeyEvent(data) && purpose === 'changes') yield await pageAfter(reader, data);
    else yield (listed = await list());
  }
}

async function pageAfter(reader: CellReader, { key, index, version }: KeyEvent): Promise<PrefixPage> {
  const read = (): Promise<KeyRecord | undefined> => answerOf<KeyRecord>(reader, `/v1/kv/${encodeURIComponent(key)}`);
  const found = version === undefined ? undefined : await reader.persist(read);
  return { reset: false, changes: [found ?? { key, deleted: true, version: index }], mark: index };
}

/** Its mark is an index before the listing. */
async function listing(reader: CellReader, prefix: string, purpose: 'changes' | 'whole'): Promise<PrefixPage & { readonly mark: number }> {
  const status = await answerOf<{ readonly appliedIndex: number }>(reader, '/v1/status');
  const changes: KeyRecord[] = [];
  for (let cursor: string | undefined; ;) {
    const query = { prefix, limit: 1000, cursor };
    const page = await answerOf<{ readonly items: readonly KeyRecord[]; readonly cursor?: string }>(reader, '/v1/kv', query);
    if (status === undefined || page === undefined) throw new QuorateError(failure('not_found', 'this endpoint serves no keys'));
    changes.push(...page.items);
    cursor = page.cursor;
    if (cursor === undefined) return { reset: true, changes, mark: status.appliedIndex };
    if (purpose === 'whole') throw new QuorateError(tooLargeForOlderNode);
  }
}

const tooLargeForOlderNode = failure(
  'upgrade_unfinished',
  'a whole watch of 1000 keys or 4 MiB needs a node of release 1.4.0 or later: upgrade every node',
);
