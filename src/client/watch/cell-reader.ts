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
  /** One request to `watchPath`. */
  readonly read: (query: HttpQuery, waitMs?: number) => Promise<unknown>;
}

/** The cast is safe: the node builds the answer in the form that the HTTP contract defines. */
export const answerOf = async (reader: CellReader, query: HttpQuery, waitMs?: number): Promise<WatchAnswer> =>
  (await reader.read(query, waitMs)) as WatchAnswer;
