import * as z from 'zod';
import { bytesType } from '../../core/bytes.ts';
import { cellsFrom } from '../../core/cell.ts';
import { type Failure, failure, type FailureCode, QuorateError } from '../../core/errors.ts';
import type { CellBook } from '../../node/members/cell-book.ts';
import type { NodeService } from '../../node/service.ts';
import { problemOf } from '../problem.ts';
import { isReadQuery, parsePart, type Route, type RouteAnswer, type RouteContext } from '../route.ts';
import type { Forwarder, Sending } from './forward.ts';

/** The parts that all requests of one route share. */
export interface CellRoute {
  readonly node: NodeService;
  readonly book: CellBook;
  readonly forwarder: Forwarder;
  readonly route: Route;
}

/** The answer of one cell, or why it has none. */
export type CellOutcome<T> = { readonly cell: number } & ({ readonly value: T } | { readonly why: Failure });

/** Decides which cells a request goes to, and makes one answer of theirs. */
export type Way = (call: CellCall) => Promise<RouteAnswer>;

const waitSchema = z.object({ waitMs: z.number().optional(), wait: z.number().optional() });

/** One request at a node of a cluster with cells. It can be given to any cell, also with another query or body. */
export class CellCall {
  readonly node: NodeService;
  readonly own: CellBook;
  readonly route: Route;
  readonly params: Readonly<Record<string, string>>;
  readonly query: Sending['query'];
  readonly body: unknown;
  readonly context: RouteContext;
  readonly #forwarder: Forwarder;

  constructor({ node, book, forwarder, route }: CellRoute, parts: Pick<CellCall, 'params' | 'query' | 'body'>, context: RouteContext) {
    this.node = node;
    this.own = book;
    this.route = route;
    this.params = parts.params;
    this.query = parts.query;
    this.body = parts.body;
    this.context = context;
    this.#forwarder = forwarder;
  }

  /** The key, id or name in the path. */
  get name(): string {
    return Object.values(this.params)[0] ?? '';
  }

  /** The query with its defaults. @throws QuorateError if it is not valid. */
  parsedQuery(query = this.query): unknown {
    // `maxAge` is no field of the schema; each cell checks it.
    return parsePart(this.route.query, definedIn(isReadQuery(this.route.query) ? { ...query, maxAge: undefined } : query), 'query');
  }

  /** The answer of one cell. @throws QuorateError also if a voter that was asked in turn has refused. */
  async at(cell: number, changes: Partial<Sending> = {}): Promise<RouteAnswer> {
    const { route, params, context } = this;
    const { query = this.query, body = this.body } = changes;
    const path = route.path.replace(/:\w+|\*/g, (name) => encodeURIComponent(params[name.replace(':', '')] ?? ''));
    if (cell !== this.own.number) {
      // A key like `..` would lead to another path.
      parsePart(route.params, params, 'path');
      const accept = route.answers[200] === bytesType ? 'bytes' : 'json';
      const sending: Sending = { method: route.method, path, query, body, accept, waitMs: this.#waitMs(query), ...changes };
      return await this.#forwarder.send(cell, sending, context);
    }
    const given = definedIn(query);
    const target = () => ({ method: route.method, url: `${path}?${new URLSearchParams({ ...given, cell: `${cell}` }).toString()}`, body });
    return await route.handle({ params, query: given, body }, { ...context, target });
  }

  /** The same as JSON of a known form. Never rejects with a `QuorateError`. */
  async outcome<T>(cell: number, schema: z.ZodType<T>, changes?: Partial<Sending>): Promise<CellOutcome<T>> {
    try {
      const parsed = schema.safeParse(jsonOfAnswer(await this.at(cell, changes)));
      return parsed.success ? { cell, value: parsed.data } : { cell, why: failure('internal', `cell ${cell} gave an unknown answer`) };
    } catch (error) {
      if (error instanceof QuorateError) return { cell, why: error.failure };
      throw error;
    }
  }

  /** The result, or undefined if it takes longer. The work goes on. */
  within<T>(ms: number, work: Promise<T>): Promise<T | undefined> {
    return this.#forwarder.within(ms, work);
  }

  /** The numbers of all cells. */
  get cells(): readonly number[] {
    return cellsFrom(0, this.own.of);
  }

  /** An upper bound: a cell that has frozen is noticed by looks at it. */
  #waitMs(query: Sending['query']): number {
    if (this.route.path === '/a2a' || (this.route.path === '/v1/votes' && Array.isArray(this.body))) return 60_000;
    const { waitMs, wait } = waitSchema.safeParse(this.body).data ?? {};
    return Math.min(60_000, Math.max(0, waitMs ?? wait ?? ((query['wait'] ?? query['index']) === undefined ? 0 : 60_000)));
  }
}

const definedIn = (query: Sending['query']): Record<string, string> =>
  Object.fromEntries(Object.entries(query).flatMap(([name, value]) => (value === undefined ? [] : [[name, value]])));

const problemSchema = z.looseObject({ code: z.custom<FailureCode>(), detail: z.string() });

/** The JSON of an answer. @throws QuorateError for the refusal of a voter that a learner has asked. */
export function jsonOfAnswer({ status = 200, body }: RouteAnswer): unknown {
  const json: unknown = typeof body === 'string' ? JSON.parse(body) : body;
  if (status < 400) return json;
  const { code, detail } = problemSchema.parse(json);
  throw new QuorateError(failure(code, detail));
}

/** True if the failure is about the cell, and not about the request. */
export const isOutage = (why: Failure): boolean => problemOf(why).status >= 500 || why.code === 'overloaded';

/** Names the cells that lack in an answer. */
export function missingIn(outcomes: readonly CellOutcome<unknown>[]): { readonly missingCells?: readonly object[] } {
  const missingCells = outcomes.flatMap((each) => ('why' in each ? { cell: each.cell, code: each.why.code, detail: each.why.detail } : []));
  return missingCells.length === 0 ? {} : { missingCells };
}

export const valuesIn = <T>(outcomes: readonly CellOutcome<T>[]): T[] => outcomes.flatMap((each) => ('value' in each ? [each.value] : []));
