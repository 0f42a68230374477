import { once, setMaxListeners } from 'node:events';
import * as z from 'zod';
import { failure, failureCode, QuorateError } from '../../core/errors.ts';
import { parsedBytesOf } from '../../core/json-text.ts';
import { systemTimers } from '../../core/system-time.ts';
import { eventTurns } from '../../intake/stream-limits.ts';
import type { McpCluster, McpMethod, McpRequest } from '../../mcp/cluster.ts';
import type { NodeService } from '../../node/service.ts';
import type { ToldEvent } from '../../replica/event-log.ts';
import { sizeOf } from '../../wire/stream.ts';
import { type Access, bearerOf, maySee, rightsOf } from '../callers.ts';
import { followInTurns, priceOfTelling } from '../events/new-events.ts';
import { smallBodyBytes } from '../port/open-requests.ts';
import type { Route, RouteAnswer, RouteContext } from '../route.ts';

const problemSchema = z.looseObject({ code: z.string(), detail: z.string() });

/** Calls a node's own routes from within a client's request. Each inner request has the outer request's token. */
export class OwnRoutes {
  readonly #node: NodeService;
  readonly #access: Access;
  readonly #places: readonly { readonly route: Route; readonly pattern: RegExp; readonly names: readonly string[] }[];
  readonly #turns = eventTurns(systemTimers);

  constructor(node: NodeService, routes: readonly Route[], access: Access) {
    this.#node = node;
    this.#access = access;
    this.#places = routes
      .filter(({ isStream }) => isStream !== true)
      .map((route) => ({
        route,
        pattern: new RegExp(`^${route.path.replace('*', '(.+)').replaceAll(/:\w+/g, '([^/]+)')}$`),
        names: route.path.match(/(?<=:)\w+|\*/g) ?? [],
      }));
  }

  /** The cluster as the sender of this request may use it. */
  clusterFor(outer: RouteContext): McpCluster {
    const kept = new WeakMap<object, number>();
    let held = 0;
    let most = 0;
    return {
      // A call may ask other cells again and again. It keeps room for the most that its requests have held together.
      request: (method, path, request) => {
        let own = 0;
        const keep = (bytes: number): void => {
          if (held + bytes - most > smallBodyBytes) {
            outer.keep(held + bytes - most);
            most = held + bytes;
          }
          held += bytes;
          own += bytes;
        };
        return this.#request({ ...outer, keep }, method, path, request).finally(() => (held -= own));
      },
      follow: (from, kinds, signal, tell) => this.#follow(outer, from, new Set([...kinds, 'gap']), signal, tell),
      // A call holds what it has read while it waits, be it only for its next turn. Each has a copy of its own.
      keep(kind, value) {
        const text = JSON.stringify(value);
        const bytes = Buffer.byteLength(text) + parsedBytesOf(text);
        const before = kept.get(kind) ?? 0;
        if (bytes - before <= smallBodyBytes) return;
        outer.keep(bytes - before);
        kept.set(kind, bytes);
      },
    };
  }

  async #request(
    outer: RouteContext,
    method: McpMethod,
    path: string,
    { signal, idempotencyKey: key, ...request }: McpRequest,
  ): Promise<unknown> {
    const node = this.#node;
    if (signal.aborted)
      throw signal.reason instanceof QuorateError ? signal.reason : new QuorateError(failure('aborted', 'the client has left'));
    // Each command of a bulk submission listens to it.
    setMaxListeners(0, signal);
    const place = this.#places.find(({ route, pattern }) => route.method === method && pattern.test(path));
    if (place === undefined) throw new QuorateError(failure('not_found', `unknown path ${path}`));
    const { route, pattern, names } = place;
    const authorization = outer.header('authorization');
    const caller = await this.#access.admit(route.needs, bearerOf(authorization), route.awaitsReplay);
    const { idempotencyKey, check, submit } = rightsOf(route, caller, key, node, signal);
    const [, ...values] = pattern.exec(path) ?? [];
    const params = Object.fromEntries(names.map((name, at) => [name, decodeURIComponent(values[at] ?? '')]));
    const query = Object.fromEntries(
      Object.entries(request.query ?? {}).flatMap(([field, value]) => (value === undefined ? [] : [[field, String(value)]])),
    );
    const body = asJson(request.body);
    const answer = await route.handle(
      { params, query, body },
      {
        ...outer,
        header: (wanted) => (wanted === 'authorization' ? authorization : wanted === 'idempotency-key' ? key : request.headers?.[wanted]),
        target: () => ({ method, url: `${path}?${new URLSearchParams(query).toString()}`, body }),
        read: async (consistency) => {
          await node.readPoint(consistency, { signal });
          await outer.turn();
        },
        idempotencyKey,
        by: caller.id,
        submit,
        check,
        signal,
      },
    );
    // From here on the agent holds what it has claimed. If its answer is lost, its next call returns the same.
    answer.onEnded?.(signal.aborted ? 'nothing' : 'all');
    // Thousands of writes may be answered together, and a call may go on with 40,000 events. A read has had its turn.
    if (method !== 'GET') await outer.turn();
    // The token may have been revoked while the request waited.
    if (route.isWait) check();
    return jsonOf(answer);
  }

  async #follow(
    outer: RouteContext,
    from: number,
    kinds: ReadonlySet<string>,
    signal: AbortSignal,
    tell: (event: unknown) => void,
  ): Promise<void> {
    const caller = await this.#access.admit('read', bearerOf(outer.header('authorization')));
    if (signal.aborted) return;
    const refused = new AbortController();
    const pass = (events: readonly ToldEvent[]): number => {
      const wanted = events.filter((event) => kinds.has(event.kind) && maySee(caller, event));
      const refusal = wanted.length === 0 ? undefined : caller.refusalOf('read');
      if (refusal !== undefined) refused.abort(new QuorateError(refusal));
      else for (const event of wanted) tell(event);
      return priceOfTelling(wanted.length, sizeOf(wanted));
    };
    pass(this.#node.eventsAfter(from));
    const following = followInTurns(this.#node, this.#turns.of(outer.by ?? ''), pass);
    const end = (): void => refused.abort();
    signal.addEventListener('abort', end);
    if (!refused.signal.aborted) await once(refused.signal, 'abort');
    signal.removeEventListener('abort', end);
    following.stop();
    if (refused.signal.reason instanceof QuorateError) throw refused.signal.reason;
  }
}

/** The value as it would arrive over the network: without the fields that are undefined. */
const asJson = (value: unknown): unknown =>
  value === undefined || value instanceof Uint8Array ? value : JSON.parse(JSON.stringify(value));

/** @throws QuorateError for the error of a voter that was asked in turn. */
function jsonOf({ status = 200, body }: RouteAnswer): unknown {
  const json: unknown = typeof body === 'string' ? JSON.parse(body) : asJson(body);
  if (status < 400) return json;
  const { code, detail, ...data } = problemSchema.parse(json);
  throw new QuorateError(failure(failureCode(code), detail, data));
}
