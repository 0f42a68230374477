import type { FastifyReply } from 'fastify';
import * as z from 'zod';
import { untilFirstFlaw } from '../contract/first-flaw.ts';
import { emptyBody, maxAgeQuery } from '../contract/requests/general.ts';
import type { ViewOf } from '../contract/view.ts';
import { type Failure, failure, QuorateError } from '../core/errors.ts';
import type { Interruption, NodeService } from '../node/service.ts';
import type { Freshness } from '../replica/requests/reads.ts';
import type { Command } from '../state/commands.ts';
import type { CommandResult, ResultValue } from '../state/results.ts';
import type { Subject } from '../state/subject.ts';
import type { Scope } from '../state/tokens.ts';
import type { CellRule } from './cell-rule.ts';
import type { Answers, Encoded, StatusAndBody, UndeclaredFields } from './declared-answer.ts';
import type { Need } from './needs.ts';
import type { Fetch } from './port/own-certificate.ts';
import type { Problem } from './problem.ts';

/** A request whose parts were validated by the route's schemas. */
interface Request<Params, Query, Body> {
  readonly params: Params;
  readonly query: Query;
  readonly body: Body;
  readonly header: (name: string) => string | undefined;
  /** The header `Idempotency-Key`. Keys of different tokens never meet. */
  readonly idempotencyKey: string | undefined;
  /** Id of the client's token, if it has one. */
  readonly by: string | undefined;
  /** Gives the log a command in the client's name. @throws QuorateError if its token is not for what this changes. */
  readonly submit: Submit;
  /** @throws QuorateError if the token is not for this subject, lacks the scope (the route's), or has ended. */
  readonly check: (subject?: Subject, scope?: Scope) => void;
  /** Like `check`, but returns the refusal. */
  readonly refusal: (subject?: () => Subject, scope?: Scope) => Failure | undefined;
  /**
   * Waits until the state can be read with the requested consistency, and for a turn. Sets the headers that describe
   * the read, for error responses too.
   */
  readonly read: (consistency: Freshness) => Promise<void>;
  /** To await before building an answer that thousands may get together. */
  readonly turn: () => Promise<void>;
  /** Reserves room for an answer of this size before an effect that needs it. Returns false if there is none. */
  readonly reserve: (bytes: number) => boolean;
  /** Counts memory that the request holds until it is answered. @throws QuorateError if its client has no room. */
  readonly keep: (bytes: number) => void;
  /** Aborted when the client disconnects or the node stops. */
  readonly signal: Interruption;
  /** The reply object, for handlers that write the response themselves. */
  readonly reply: () => FastifyReply;
  /** Asks a voter, with this node's certificate. */
  readonly fetch?: Fetch | undefined;
  /** Set if the request was made from within another one, to which the reply belongs. */
  readonly target?: (() => { readonly method: string; readonly url: string; readonly body: unknown }) | undefined;
}

export type RouteContext = Omit<Request<unknown, unknown, unknown>, 'params' | 'query' | 'body'>;

export type Submit = (command: Command, idempotencyKey?: string) => Promise<CommandResult>;

/** How much of a response was handed to the system before its connection was lost. */
export type Sent = 'all' | 'part' | 'nothing';

interface AnswerFacts<Again> {
  readonly headers?: Readonly<Record<string, string>>;
  readonly contentType?: string;
  /** Some items failed for now: a repeated request is executed again. */
  readonly isPartial?: boolean;
  /** Called when the response has ended. */
  readonly onEnded?: (sent: Sent) => void;
  /** The answer to a repeat with the same key, if it may differ. Undefined: the repeat is executed again. */
  readonly again?: (turnOfRepeat: () => Promise<void>) => Promise<Again | undefined>;
}

/** The answer of any route, for the code that passes answers on. */
export interface RouteAnswer extends AnswerFacts<RouteAnswer> {
  readonly status?: number;
  /** JSON, bytes to download, or what `contentType` says. Undefined if the handler writes the response. */
  readonly body: unknown;
}

/** Whether a body is sent piece by piece. */
export const isChunks = (body: unknown): body is AsyncIterable<Uint8Array> =>
  typeof body === 'object' && body !== null && Symbol.asyncIterator in body;

/** An answer that a route with these `answers` may give. */
export type AnswerTo<A extends Answers> = RouteAnswer & StatusAndBody<A> & AnswerFacts<StatusAndBody<A>>;

/** An answer with the status 200 and a body of this schema. */
export type Ok<Schema extends z.ZodType> = AnswerTo<{ 200: Schema }>;

/** The answer of a handler that has written the response itself. */
export const alreadySent = { body: undefined, isSent: true } as const;

/** Answers that need no schema of the route: OpenAPI describes each route's errors as problems. */
type Undescribed = typeof alreadySent | { readonly status: 503; readonly contentType: 'application/problem+json'; readonly body: Problem };

/** A `Route`, unless the handler sends fields that the schemas lack. Then the compiler's error names them. */
type Checked<
  A extends Answers,
  Given extends RouteAnswer,
  Fields = UndeclaredFields<Exclude<Given, Undescribed>['body'], ViewOf<A[keyof A]>>,
> = [Fields] extends [never] ? Route : { readonly undeclaredFields: Fields };

/** Encodes a body early, and keeps its type for the check against the route's schema. */
export const jsonText = <T>(body: T): Encoded<T> => JSON.stringify(body) as Encoded<T>;
export const jsonBytes = <T>(body: T): Encoded<T> => Buffer.from(JSON.stringify(body)) as Encoded<T>;

export interface Route {
  readonly method: 'GET' | 'PUT' | 'POST' | 'DELETE';
  /** In fastify's syntax: `/v1/agents/:id`. */
  readonly path: string;
  readonly cell: CellRule;
  readonly needs: Need;
  /** Whether a node that replays its log catches up before it trusts a token. Default: for `submit` and `work`. */
  readonly awaitsReplay?: boolean | undefined;
  readonly summary: string;
  /** True for a POST that may block. A stopping node aborts it at once, like every GET. */
  readonly isWait: boolean;
  /** The response is endless, or too large to produce for a HEAD request. */
  readonly isStream?: boolean | undefined;
  /** Its body is bytes and not JSON, and may have so many. */
  readonly maxUploadBytes?: number | undefined;
  readonly params: z.ZodType | undefined;
  readonly query: z.ZodType;
  readonly body: z.ZodType | undefined;
  readonly answers: Answers;
  handle(parts: { params: unknown; query: unknown; body: unknown }, rest: RouteContext): Promise<RouteAnswer> | RouteAnswer;
}

/** Defines a route: its handler, and the schemas that validate requests and describe them in the OpenAPI document. */
export function route<
  P extends z.ZodType,
  Q extends z.ZodType,
  B extends z.ZodType,
  A extends Answers,
  const Given extends AnswerTo<A> | Undescribed,
>(definition: {
  readonly method: Route['method'];
  readonly path: string;
  readonly cell: CellRule;
  readonly needs: Need;
  readonly awaitsReplay?: boolean;
  readonly summary: string;
  readonly isWait?: boolean;
  readonly isStream?: boolean;
  readonly maxUploadBytes?: number;
  readonly params?: P;
  readonly query: Q;
  readonly body?: B;
  readonly answers: A;
  handle(request: Request<z.infer<P>, z.infer<Q>, z.infer<B>>): Promise<Given> | Given;
}): Checked<A, Given> {
  const { method, isWait, params, query, body } = definition;
  /** An empty query, which most requests have, with its defaults. */
  let emptyQuery: z.infer<Q> | undefined;
  const defined: Route = {
    ...definition,
    isWait: method === 'GET' || isWait === true,
    params,
    body,
    // A literal, because a spread of so many fields takes microseconds.
    handle(parts, { header, idempotencyKey, by, submit, check, refusal, read, turn, reserve, keep, signal, reply, target, fetch }) {
      // A condition in the body of a DELETE would be ignored otherwise, and the request carried out without it.
      if (body === undefined && parts.body !== undefined) parsePart(emptyBody, parts.body, 'body');
      const aged = hasMaxAge(parts.query) && isReadQuery(query) ? agedRead(parts.query) : undefined;
      const fields = aged?.fields ?? parts.query;
      return definition.handle({
        header,
        idempotencyKey,
        by,
        submit,
        check,
        refusal,
        read: aged === undefined ? read : () => read(aged.freshness),
        turn,
        reserve,
        fetch,
        keep,
        signal,
        reply,
        target,
        params: parsePart(params, parts.params, 'path'),
        query: hasFields(fields) ? parsePart(query, fields, 'query') : (emptyQuery ??= parsePart(query, {}, 'query')),
        body: parsePart(body, parts.body, 'body'),
      });
    },
  };
  return defined as Checked<A, Given>;
}

/** True for the query of a route that reads the state. It takes `maxAge` besides its own fields. */
export const isReadQuery = (query: z.ZodType): boolean => query instanceof z.ZodObject && 'consistency' in query.shape;

const hasMaxAge = (query: unknown): query is { readonly maxAge: unknown } =>
  typeof query === 'object' && query !== null && 'maxAge' in query;

/** Separates `maxAge` from the route's own fields. It makes the read a local one. */
function agedRead(query: { readonly maxAge: unknown; readonly consistency?: unknown }): {
  readonly freshness: Freshness;
  readonly fields: object;
} {
  const { maxAge, consistency = 'local', ...others } = query;
  if (consistency !== 'local')
    throw new QuorateError(failure('invalid_argument', 'query maxAge: only for consistency=local', { path: 'maxAge', in: 'query' }));
  return { freshness: { maxAgeMs: parsePart(maxAgeQuery, { maxAge }, 'query').maxAge }, fields: { ...others, consistency } };
}

const hasFields = (value: unknown): boolean => typeof value === 'object' && value !== null && Object.keys(value).length > 0;

/** @throws QuorateError that names the first wrong field. */
export function parsePart<T extends z.ZodType>(schema: T | undefined, value: unknown, where: string): z.infer<T> {
  // Without a schema, the handler doesn't use this part of the request.
  if (schema === undefined) return undefined as z.infer<T>;
  const isEither = schema instanceof z.ZodUnion && !(schema instanceof z.ZodDiscriminatedUnion);
  const parsed = (isEither ? optionFor(schema, value) : schema).safeParse(value, untilFirstFlaw);
  // The output of one option of a union is of the union's type.
  if (parsed.success) return parsed.data as z.infer<T>;
  const [issue] = parsed.error.issues;
  const unknown = issue?.code === 'unrecognized_keys' ? issue.keys[0] : undefined;
  const names = [...(issue?.path ?? []), ...(unknown === undefined ? [] : [unknown])].map(String);
  // Fastify's name of a parameter with slashes, which `/openapi.json` calls `key`.
  const path = where === 'path' && names[0] === '*' ? 'key' : names.join('.');
  const what =
    unknown !== undefined
      ? 'unknown field'
      : issue?.code === 'invalid_value'
        ? `must be one of ${issue.values.map(String).join(', ')}`
        : (issue?.message ?? 'invalid');
  throw new QuorateError(failure('invalid_argument', `${where}${path === '' ? '' : ` ${path}`}: ${what}`, { path, in: where }));
}

/**
 * For a union of an item and an array of items: the option that matches the value, so that errors name the invalid
 * field.
 */
const optionFor = (schema: z.ZodUnion, value: unknown): z.ZodType =>
  schema.options.filter((option) => option instanceof z.ZodType).find((option) => option instanceof z.ZodArray === Array.isArray(value)) ??
  schema;

/** Response headers that describe the read. If the route's `query` lets it do without a leader, its error says so. */
export async function readHeaders(
  node: Pick<NodeService, 'readPoint'>,
  asked: Freshness,
  signal: Interruption,
  query: z.ZodType,
): Promise<Record<string, string>> {
  const { index, term, ageMs, consistency } = await node.readPoint(asked, { signal }).catch((error: unknown) => {
    if (!(error instanceof QuorateError) || !isReadQuery(query) || (error.code !== 'no_quorum' && error.code !== 'no_leader')) throw error;
    throw new QuorateError({ ...error.failure, detail: `${error.failure.detail}, or read with consistency=local` }, { cause: error });
  });
  return {
    'quorate-index': String(index),
    'quorate-term': String(term),
    'quorate-consistency': consistency,
    ...(consistency === 'local' || typeof asked === 'object' ? { 'quorate-age-ms': String(consistency === 'local' ? ageMs : 0) } : {}),
  };
}

/** Returns the result of a command that succeeded; throws its failure otherwise. */
export function resultOf(result: CommandResult): CommandResult & { readonly ok: true } {
  if (!result.ok) throw new QuorateError(result.failure);
  return result;
}

/** The value of a command that succeeded. One of another kind is that of an earlier command with the same key. */
export function valueOf<Kind extends ResultValue['kind']>(result: CommandResult, kind: Kind): Extract<ResultValue, { kind: Kind }> {
  const { value } = resultOf(result);
  if (value.kind !== kind) throw new QuorateError(failure('idempotency_conflict', 'another request has used this Idempotency-Key'));
  return value as Extract<ResultValue, { kind: Kind }>;
}

export const indexHeader = (index: number): Record<string, string> => ({ 'quorate-index': String(index) });
