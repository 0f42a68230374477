import type { Surroundings } from '../surroundings.ts';
import type { Nodes } from './nodes.ts';
import type { HttpAnswer } from './secure-fetch.ts';

export type Method = 'GET' | 'PUT' | 'POST' | 'DELETE';
/** A list repeats its parameter. */
export type HttpQuery = Readonly<Record<string, string | number | readonly string[] | undefined>>;

/** The part of `VoterDirectory` that requests use. */
export interface StandIns {
  readonly nodes: Nodes;
  readonly given: readonly string[];
  readonly hasReserve: boolean;
  readonly choosesFirstNode: boolean;
  start(): Promise<void>;
  standIn(tried: readonly string[]): Promise<string | undefined>;
}

export interface HttpOptions {
  readonly endpoints: readonly string[];
  /** Finds other voters if all endpoints fail. */
  readonly voters?: StandIns | undefined;
  readonly token?: string | undefined;
  /** Timeout of one request, not counting the time that it asks the node to wait. */
  readonly timeoutMs: number;
  /** Aborts every request. */
  readonly signal?: AbortSignal | undefined;
  readonly surroundings: Pick<Surroundings, 'fetch' | 'after' | 'defer' | 'now'>;
  /** Replace the limits of the requests in flight, and of those that wait at a node. */
  readonly maxCalls?: number;
  readonly maxWaits?: number;
}

export interface RequestOptions {
  readonly query?: HttpQuery;
  /** Bytes are sent as they are, and all else as JSON. */
  readonly body?: unknown;
  /** The form of a successful answer; `json` by default. */
  readonly accept?: 'json' | 'bytes' | undefined;
  /** How long the cluster may wait before it answers, over all nodes tried; sent as the query's `wait`. */
  readonly waitMs?: number | undefined;
  /** How long a node may wait because the query or the body says so. It is added to the timeout. */
  readonly patienceMs?: number | undefined;
  /** Called with each response before its body is read. */
  readonly onAnswer?: (answer: HttpAnswer) => void;
  /** Reads the body of a response in place of its `text`. An `HttpError` that it throws counts as the node's. */
  readonly read?: (answer: HttpAnswer) => Promise<string>;
  /** Overrides the client's timeout. */
  readonly timeoutMs?: number | undefined;
  /** True if sending it twice has the same effect as sending it once. Reads are always repeatable. */
  readonly isRepeatable?: boolean;
  readonly idempotencyKey?: string | undefined;
  readonly headers?: Readonly<Record<string, string>>;
  readonly signal?: AbortSignal | undefined;
}
