import type { ServerEvent } from '../link/http-body.ts';
import type { HttpQuery } from '../link/http-options.ts';
import type { Polling } from './polls.ts';
import type { PrefixPage } from './prefix-view.ts';

export const watchPath = '/v1/watch';

export interface WatchAnswer extends PrefixPage {
  readonly cursor: string;
}

/** How the watch of a prefix reaches one cell. The library and the command have their own errors and retries. */
export interface CellReader extends Polling {
  readonly cell: number;
  /** One linearizable read. Resolves with undefined for the answer `not_found`. */
  readonly get: (path: string, query: HttpQuery, waitMs?: number) => Promise<unknown>;
  /** The events of keys after an index, among proofs. */
  readonly keyEvents: (from: number) => AsyncIterable<ServerEvent>;
}

/** The cast is safe: the node builds the answer in the form that the HTTP contract defines. */
export const answerOf = async <T>(reader: CellReader, path: string, query: HttpQuery = {}, waitMs?: number): Promise<T | undefined> =>
  (await reader.get(path, query, waitMs)) as T | undefined;
