import type { Server, ServerResponse } from 'node:http';
import { Readable } from 'node:stream';
import { finished } from 'node:stream/promises';
import fastify, { type FastifyError, type FastifyInstance, type FastifyReply, type FastifyRequest } from 'fastify';
import { anyAnswer } from '../contract/answers/general.ts';
import { noQuery } from '../contract/requests/general.ts';
import { asBuffer, bytesType } from '../core/bytes.ts';
import { codeOf, QuorateError } from '../core/errors.ts';
import { parsedBytesOf, unescapedBytesOf } from '../core/json-text.ts';
import type { Logger } from '../core/logger.ts';
import { parseJson } from '../core/parse-json.ts';
import { systemTimers } from '../core/system-time.ts';
import type { NodeService } from '../node/service.ts';
import type { Freshness } from '../replica/requests/reads.ts';
import type { Promotion } from '../verify/promotion.ts';
import { A2aError } from './a2a/rpc-error.ts';
import { awaitsFloor, reachFloor } from './below-floor.ts';
import { Access, type AccessRules, anyone, bearerOf, type Caller, rightsOf } from './callers.ts';
import { changeOfRow } from './coding/changes/change-views.ts';
import { OpenChanges } from './coding/review-queue/open-changes.ts';
import { changeRoutes } from './coding/routes/changes.ts';
import { landingRoutes } from './coding/routes/landings.ts';
import { openChangesRoute, waitingReviews } from './coding/routes/reviews.ts';
import { sourceRoutes } from './coding/routes/sources.ts';
import { serveDashboard } from './dashboard.ts';
import type { Chaos } from './faults.ts';
import { openApi } from './openapi.ts';
import { type BrowserGuard, browserGuard, type BrowserRules, mayBeEmbedded, notEmbedded } from './port/access.ts';
import { backlog, clientServer, closeIfUnread, closeServer, refuseBroken, renewTls, type Tls } from './port/client-port.ts';
import { headerFlaw } from './port/header-flaw.ts';
import { NodeDrain } from './port/node-drain.ts';
import { maxBodyBytes, maxEscapedBodyBytes, OpenRequests, smallBodyBytes } from './port/open-requests.ts';
import type { Fetch } from './port/own-certificate.ts';
import { canTellOwners, SocketOwners } from './port/socket-owners.ts';
import { sourceOf } from './port/source.ts';
import { foreignUser, pathOf, problem, type Problem, problemOf } from './problem.ts';
import { IdempotencyCache } from './repeats/idempotency-cache.ts';
import { isChunks, readHeaders, route, type Route, type RouteAnswer, type Sent } from './route.ts';
import { a2aRoutes } from './routes/a2a.ts';
import { agentRoutes } from './routes/agents.ts';
import { auditRoutes } from './routes/audit.ts';
import { autopilotRoutes } from './routes/autopilot.ts';
import { batchRoutes } from './routes/batches.ts';
import { chaosRoutes } from './routes/chaos.ts';
import { decisionRoutes } from './routes/decisions.ts';
import { eventRoutes } from './routes/events.ts';
import { failureRoutes } from './routes/failures.ts';
import { followRoute } from './routes/follow.ts';
import { groupRoutes } from './routes/groups.ts';
import { historyStatsRoute } from './routes/history-stats.ts';
import { historyRoutes } from './routes/history.ts';
import { holdingsRoute } from './routes/holdings.ts';
import { invitationRoutes } from './routes/invitations.ts';
import { kvRoutes } from './routes/kv.ts';
import { layoutRoutes } from './routes/layout.ts';
import { lockRoutes } from './routes/locks.ts';
import { logRoutes } from './routes/log.ts';
import { machineRoutes } from './routes/machines.ts';
import { mcpRoute } from './routes/mcp.ts';
import { memberDrainRoute } from './routes/member-drain.ts';
import { memberRoutes } from './routes/members.ts';
import { messageRoutes } from './routes/messages.ts';
import { nodeRoutes } from './routes/node.ts';
import { notifierRoutes } from './routes/notifier.ts';
import { queueStatsRoutes } from './routes/queue-stats.ts';
import { queueRoutes } from './routes/queues.ts';
import { copyRoutes, promotionRoutes } from './routes/recovery.ts';
import { replicationRoute } from './routes/replication.ts';
import { reservationRoutes } from './routes/reservations.ts';
import { scheduleRoutes } from './routes/schedules.ts';
import { secretRoutes } from './routes/secrets.ts';
import { sessionRoutes } from './routes/sessions.ts';
import { stepRoutes } from './routes/steps.ts';
import { taskReportRoutes } from './routes/task-reports.ts';
import { taskRoutes } from './routes/tasks.ts';
import { rightsRoute, tokenRoutes } from './routes/tokens.ts';
import { treeRoutes } from './routes/trees.ts';
import { upgradeStepRoutes } from './routes/upgrade-steps.ts';
import { voteRoutes } from './routes/votes.ts';
import { waitingRoute } from './routes/waiting.ts';
import { attachStream } from './stream/stream.ts';
import { byVoter, upgradeKeysByVoter, voterFetch } from './votes/by-voter.ts';

export interface ApiOptions extends BrowserRules, AccessRules {
  readonly host: string;
  /** 0: any free port. */
  readonly port: number;
  /** Undefined: HTTP without encryption. */
  readonly tls?: Tls | undefined;
  /** The server that already listens on the port and hands it over (`answerStarting`). */
  readonly starting?: Server;
  readonly logger: Logger;
  /** Facts about the process for bug reports: its settings and its last log lines, without secrets. */
  readonly diagnostics: () => Readonly<Record<string, unknown>>;
  /** Time since each start of this node that followed a crash. */
  readonly crashes?: () => readonly number[];
  /** Without it, the node takes no faults. */
  readonly chaos?: Chaos;
  /** Called when the node has left the cluster or is drained, and should stop. */
  readonly onLeft: (reason: string) => void;
  /** Must keep a verified promotion that ends this cluster, and stop the node. */
  readonly onPromotion?: (promotion: Promotion) => Promise<void>;
}

interface Api {
  readonly port: number;
  /** Uses another certificate for all later connections. @throws Error if it or its key is not valid. */
  renewTls(tls: Tls): void;
  /** Aborts waiting requests with `unavailable`, gives writes a moment to finish, and closes all connections. */
  stop(): Promise<void>;
}

/** Longest path segment: a key of 1024 characters, percent-encoded. */
const maxParamLength = 16_384;
/** The time for writes in flight when the node stops. */
const writeGraceMs = 2_000;
/** The time after that for sending the remaining responses. */
const closeGraceMs = 3_000;

/** In place of Fastify's compilers, which are slow to load: routes check their requests themselves (`route`). */
const noSchemas = (): never => {
  throw new Error('no route has a schema for Fastify');
};

const workRoutes = (node: NodeService): Route[] => [
  ...sessionRoutes(node),
  ...agentRoutes(node),
  ...messageRoutes(node),
  ...reservationRoutes(node),
  ...lockRoutes(node),
  ...taskRoutes(node),
  ...taskReportRoutes(node),
  ...failureRoutes(node),
  ...stepRoutes(node),
  ...sourceRoutes(node),
  holdingsRoute(node),
  ...treeRoutes(node),
  followRoute(node, systemTimers),
];

async function routesOf(
  node: NodeService,
  drain: NodeDrain,
  access: Access,
  {
    host,
    diagnostics,
    crashes,
    chaos,
    onLeft,
    onPromotion,
    ...rules
  }: Pick<ApiOptions, 'host' | 'diagnostics' | 'crashes' | 'chaos' | 'onLeft' | 'onPromotion' | keyof AccessRules>,
  tls: () => Tls | undefined,
): Promise<readonly Route[]> {
  // The leader takes such changes from voters only.
  const administered = (each: Route): Route => (each.method === 'GET' || each.needs === 'operator' ? each : byVoter(node, each));
  const openChanges = new OpenChanges(node);
  const own: Route[] = [
    ...nodeRoutes(node, diagnostics, { ...rules, host, chaos }),
    rightsRoute(access),
    ...chaosRoutes(chaos),
    ...memberRoutes(node, () => onLeft('left the cluster')).map(administered),
    memberDrainRoute(node, drain, () => onLeft('drained')),
    replicationRoute(node),
    ...layoutRoutes(node).map(administered),
    ...autopilotRoutes(node).map(administered),
    ...upgradeStepRoutes(node, crashes),
    ...kvRoutes(node).map((each) => upgradeKeysByVoter(node, each)),
    ...workRoutes(node),
    ...historyRoutes(node).map(administered),
    historyStatsRoute(node),
    ...queueRoutes(node),
    waitingRoute(node, waitingReviews(openChanges)),
    openChangesRoute(openChanges),
    ...notifierRoutes(node).map(administered),
    ...queueStatsRoutes(node),
    ...groupRoutes(node),
    ...scheduleRoutes(node),
    ...batchRoutes(node, changeOfRow),
    ...changeRoutes(node),
    ...landingRoutes(node),
    ...voteRoutes(node),
    ...decisionRoutes(node),
    ...secretRoutes(node),
    ...eventRoutes(node),
    ...auditRoutes(node),
    ...logRoutes(node),
    ...copyRoutes(node).map(administered),
    ...promotionRoutes(node, onPromotion),
    ...a2aRoutes(node, access.asksFor('token')),
    ...tokenRoutes(node).map(administered),
    ...invitationRoutes(node, tls).map(administered),
    ...machineRoutes(node).map(administered),
  ];
  const routes = node.cells === undefined ? own : (await import('./cells/cell-routes.ts')).acrossCells(node, node.cells, own, { tls });
  let document: Record<string, unknown> | undefined;
  routes.push(
    mcpRoute(node, routes, access),
    route({
      method: 'GET',
      path: '/openapi.json',
      cell: 'own',
      needs: 'read',
      summary: 'This document',
      query: noQuery,
      answers: { 200: anyAnswer },
      handle: () => ({ body: (document ??= openApi(routes, node.status().version)) }),
    }),
  );
  return routes;
}

const newApp = (checkBrowser: BrowserGuard, tls: Tls | undefined): FastifyInstance =>
  fastify({
    bodyLimit: maxEscapedBodyBytes,
    routerOptions: { maxParamLength },
    serverFactory: (handler) => clientServer(handler, {}, tls),
    schemaController: { compilersFactory: { buildValidator: noSchemas, buildSerializer: noSchemas } },
    clientErrorHandler: refuseBroken,
    frameworkErrors: (error, request, reply) => {
      sendProblem(reply, checkBrowser(request.raw) ?? problem(400, 'invalid_argument', error.message));
    },
  });

/**
 * A node without tokens serves only its own user, and its metrics are open. Where the system doesn't tell who connects,
 * the node asks for tokens instead.
 */
function admission<Rules extends AccessRules>(given: Rules): { readonly rules: Rules; readonly owners?: SocketOwners } {
  if (given.asksTokens || given.isOpen === true) return { rules: given };
  const rules = { ...given, hasOpenMetrics: true };
  return canTellOwners() ? { rules, owners: new SocketOwners() } : { rules: { ...rules, asksTokens: true } };
}

/** Opens the client port: the HTTP API and the stream. @throws Error with a one-line message if the port is in use. */
export async function startApi(node: NodeService, { host, port, tls, starting, logger, ...given }: ApiOptions): Promise<Api> {
  const { rules, owners } = admission(given);
  const drain = new NodeDrain(node);
  const access = new Access(node, rules);
  let tlsNow = tls;
  const fetch = voterFetch(() => tlsNow);
  const routes = await routesOf(node, drain, access, { ...rules, host }, () => tlsNow);
  const checkBrowser = browserGuard(rules);
  const app = newApp(checkBrowser, tls);
  const open = new OpenRequests();
  const idempotencyCache = new IdempotencyCache();
  const callers = new WeakMap<FastifyRequest, Caller>();
  const clientOf = (request: FastifyRequest): string => callers.get(request)?.id ?? sourceOf(request.ip);
  // A client's lists delay neither other clients nor its own heartbeats.
  const turn = (request: FastifyRequest): Promise<void> => open.turn(`${clientOf(request)} ${request.routeOptions.url}`, request.raw);
  boundRequests(app, open, checkBrowser, rules, clientOf);
  if (owners !== undefined) refuseOtherUsers(app, owners, routes);
  describeRequests(app, node);
  followDrain(app, drain);
  const parsedBytes = acceptJson(app, turn, routes);
  for (const each of routes) {
    app.route({
      method: each.method,
      url: each.path,
      bodyLimit: each.maxUploadBytes ?? maxEscapedBodyBytes,
      exposeHeadRoute: each.method === 'GET' && each.isStream !== true,
      ...(access.asksFor(each.needs)
        ? {
            onRequest: async (request: FastifyRequest) =>
              void callers.set(request, await access.admit(each.needs, bearerOf(request.headers.authorization), each.awaitsReplay)),
          }
        : {}),
      handler: (request, reply) => {
        const client = clientOf(request);
        const caller = callers.get(request) ?? anyone;
        open.keep(client, reply, parsedBytes.get(request) ?? 0);
        return serve(each, request, reply, { node, open, turn: () => turn(request), client, idempotencyCache, caller, fetch });
      },
    });
  }
  serveDashboard(app, rules, turn);
  answerStrays(app, node, routes, logger);
  const { server } = app;
  server.on('connection', () => open.onConnection());
  const closeStreams = attachStream(server, node, { guard: checkBrowser, owners, access, drain }, logger);
  await app.ready();
  await listen(server, { host, port }, starting);
  const address = server.address();
  return {
    port: typeof address === 'object' && address !== null ? address.port : port,
    renewTls(renewed) {
      renewTls(server, renewed);
      tlsNow = renewed;
    },
    async stop() {
      drain.stop();
      open.stop();
      closeStreams();
      const writes = setTimeout(() => open.end(), writeGraceMs);
      await closeServer(server, closeGraceMs);
      clearTimeout(writes);
      await app.close();
    },
  };
}

/** Sends the CORS headers that allow pages of allowed origins to use this node. */
function allowOrigin({ method, headers }: FastifyRequest, reply: FastifyReply, { allowedOrigins }: BrowserRules): FastifyReply | undefined {
  const { origin, 'access-control-request-headers': asked } = headers;
  if (origin === undefined || !allowedOrigins.includes(origin)) return undefined;
  void reply.headers({ 'access-control-allow-origin': origin, 'access-control-expose-headers': '*', vary: 'origin' });
  if (method !== 'OPTIONS') return undefined;
  const allowed = { 'access-control-allow-methods': 'GET, PUT, POST, DELETE', 'access-control-allow-headers': asked ?? '*' };
  return reply.code(204).headers(allowed).send();
}

/**
 * Rejects requests from foreign pages, requests that exceed the node's memory limits, and reads while clients leave too
 * many responses unread.
 */
function boundRequests(
  app: FastifyInstance,
  open: OpenRequests,
  checkBrowser: BrowserGuard,
  rules: BrowserRules,
  clientOf: (request: FastifyRequest) => string,
): void {
  app.addHook('onRequest', (request, reply, next) => {
    if (mayBeEmbedded(request.raw)) void reply.headers(notEmbedded);
    const refused = checkBrowser(request.raw) ?? open.admit();
    if (refused !== undefined) sendProblem(reply, refused);
    else if (allowOrigin(request, reply, rules) === undefined) next();
  });
  app.addHook('preParsing', (request, reply, body, next) => {
    if (request.method !== 'GET' && request.method !== 'HEAD') open.receive(clientOf(request), reply, body);
    next(null, body);
  });
  app.addHook('onSend', (request, reply, payload, next) => {
    const isWhole = typeof payload === 'string' || payload instanceof Uint8Array;
    if (!isWhole || open.answer(clientOf(request), reply, Buffer.byteLength(payload))) return next(null, payload);
    const why = 'too many responses are waiting to be read by clients';
    const refused =
      request.method === 'GET' || request.method === 'HEAD'
        ? problem(429, 'overloaded', `${why}; retry later`)
        : problem(504, 'outcome_unknown', `${why}, so there is no room for this one; repeat the request with its Idempotency-Key`);
    void reply.code(refused.status).headers({ 'retry-after': '1', 'content-type': 'application/problem+json' });
    return next(null, JSON.stringify(refused));
  });
}

/** Leaves to other users of the machine only the routes that need no token at a node with tokens. */
function refuseOtherUsers(app: FastifyInstance, owners: SocketOwners, routes: readonly Route[]): void {
  const open = new Set(routes.flatMap(({ method, path, needs }) => (needs === 'nothing' ? `${method} ${path}` : [])));
  app.addHook('onRequest', (request, reply, next) => {
    if (open.has(`${request.method === 'HEAD' ? 'GET' : request.method} ${request.routeOptions.url}`)) return next();
    const goOn = (isOwn: boolean): void => (isOwn ? next() : void sendProblem(reply, foreignUser));
    const verdict = owners.isOwn(request.raw.socket);
    return typeof verdict === 'boolean' ? goOn(verdict) : void verdict.then(goOn);
  });
}

/**
 * Parses every body but an upload as JSON in UTF-8, regardless of its content type. An empty body counts as no body.
 * Returns the memory that the parsed bodies take, but for the small ones.
 */
function acceptJson(
  app: FastifyInstance,
  turn: (request: FastifyRequest) => Promise<void>,
  routes: readonly Route[],
): WeakMap<FastifyRequest, number> {
  const uploads = new Set<unknown>(routes.flatMap(({ path, maxUploadBytes }) => (maxUploadBytes === undefined ? [] : path)));
  const parsedBytes = new WeakMap<FastifyRequest, number>();
  const utf8 = new TextDecoder('utf-8', { fatal: true });
  app.removeAllContentTypeParsers();
  app.addHook('onRequest', (request, _reply, next) => {
    // Fastify refuses a malformed type before it looks for a parser. `delete` would make the headers slow to read.
    request.headers['content-type'] = undefined;
    next();
  });
  app.addContentTypeParser('*', { parseAs: 'buffer' }, (request, body: Buffer, done) => {
    const read = (): void => {
      if (body.length === 0) return done(null, undefined);
      if (uploads.has(request.routeOptions.url)) return done(null, body);
      if (body.length > maxBodyBytes && unescapedBytesOf(body) > maxBodyBytes)
        return done(Object.assign(new Error('the body is too large'), { statusCode: 413 }));
      try {
        const text = utf8.decode(body);
        const bytes = parsedBytesOf(text);
        if (bytes > smallBodyBytes) parsedBytes.set(request, bytes);
        return done(null, parseJson(text));
      } catch (error) {
        const reason = error instanceof Error ? error.message : 'malformed';
        return done(Object.assign(new Error(`the body is not JSON: ${reason}`), { statusCode: 400 }));
      }
    };
    if (isQuick(body)) read();
    else void turn(request).then(read, done);
  });
  return parsedBytes;
}

/** A list has many tasks or votes, even if its text is short. */
const isQuick = (body: Buffer): boolean => body.length <= smallBodyBytes && !/^[^{]*\[/.test(body.toString('latin1'));

interface Served {
  readonly node: NodeService;
  readonly open: OpenRequests;
  readonly turn: () => Promise<void>;
  /** Whose room the request takes. */
  readonly client: string;
  readonly idempotencyCache: IdempotencyCache;
  readonly caller: Caller;
  readonly fetch: Fetch;
}

function describeRequests(app: FastifyInstance, node: NodeService): void {
  if (node.cells !== undefined) nameCell(app, node.cells.number);
  app.addHook('onResponse', (request, reply, next) => {
    const { url: path = 'unknown' } = request.routeOptions;
    node.onRequest({ method: request.method, route: path, code: reply.statusCode, seconds: reply.elapsedTime / 1000 });
    next();
  });
}

/** Says whose log `Quorate-Index` counts. The answer of another cell replaces it. */
function nameCell(app: FastifyInstance, cell: number): void {
  app.addHook('onRequest', (_request, reply, next) => {
    void reply.header('quorate-cell', String(cell));
    next();
  });
}

function followDrain(app: FastifyInstance, drain: NodeDrain): void {
  app.addHook('onRequest', (request, reply, next) => {
    drain.onRequest(request.routeOptions.url);
    // Behind a load balancer, the client's next connection leads to a node that is ready.
    if (drain.hasBegun) void reply.header('connection', 'close');
    next();
  });
}

async function serve(
  each: Route,
  request: FastifyRequest,
  reply: FastifyReply,
  { node, open, turn, client, idempotencyCache, caller, fetch }: Served,
): Promise<unknown> {
  const signal = open.signalOf(reply.raw, each.isWait);
  if (awaitsFloor(node, each.path)) await reachFloor(node, signal);
  if (each.path === '/v1/agents/:id/claims') closeIfUnread(reply.raw);
  const header = (name: string): string | undefined => {
    const value = request.headers[name];
    return typeof value === 'string' ? value : undefined;
  };
  const flaw = headerFlaw(each, header);
  if (flaw !== undefined) return sendProblem(reply, flaw);
  const key = header('idempotency-key');
  const { params, query, body } = request;
  const read = async (consistency: Freshness): Promise<void> => {
    void reply.headers(await readHeaders(node, consistency, signal, each.query));
    // Thousands of reads may be confirmed together, for example of a key that many clients watch.
    await turn();
  };
  const reserve = (bytes: number): boolean => open.answer(client, reply, bytes);
  const keep = (bytes: number): void => open.keep(client, reply, bytes);
  const { idempotencyKey, refusal, check, submit } = rightsOf(each, caller, key, node, signal);
  const handle = (): Promise<RouteAnswer> | RouteAnswer =>
    each.handle(
      { params, query, body },
      { header, idempotencyKey, by: caller.id, submit, check, refusal, read, turn, reserve, keep, signal, fetch, reply: () => reply },
    );
  const asked = [request.url, key, header('authorization'), body];
  // Thousands of small requests may arrive together, too. Without its answer to a liveness probe, a node is restarted.
  if (each.isStream === true || (each.path !== '/livez' && !open.hasTime())) await turn();
  // The token was admitted with the headers, and the body may have come much later.
  check();
  const isKept = each.method === 'POST' && key !== undefined && each.isStream !== true;
  const answer = isKept ? await idempotencyCache.give(asked, handle, signal, turn) : await handle();
  const { onEnded } = answer;
  // The token may have been revoked while the request waited. An answer to a write says what has happened.
  const refused = each.isWait && answer.body !== undefined ? refusal() : undefined;
  if (refused !== undefined) {
    onEnded?.('nothing');
    throw new QuorateError(refused);
  }
  if (onEnded !== undefined)
    whenEnded(reply.raw, onEnded, (sent) => {
      if (sent !== 'all') idempotencyCache.forget(asked);
      onEnded(sent);
    });
  if (answer.body === undefined) return reply;
  if (answer.body instanceof Uint8Array && answer.contentType === undefined)
    return reply.headers({ ...answer.headers, ...downloadHeaders }).send(asBuffer(answer.body));
  return reply
    .code(answer.status ?? 200)
    .headers({ 'cache-control': 'no-store', ...answer.headers })
    .type(answer.contentType ?? 'application/json; charset=utf-8')
    .send(isChunks(answer.body) ? Readable.from(answer.body, { objectMode: false }) : answer.body);
}

/** A worker has chosen the bytes, so no browser may take them for a page or a script. */
const downloadHeaders = {
  'content-type': bytesType,
  'cache-control': 'no-store',
  'x-content-type-options': 'nosniff',
  'content-security-policy': "default-src 'none'; sandbox",
};

/** Responses that are being sent, by what they share: a repeated request gets the first answer. */
const unended = new WeakMap<object, number>();

/** Calls `done` unless another response with the same answer is still being sent, and may arrive. */
function whenEnded(response: ServerResponse, answer: object, done: (sent: Sent) => void): void {
  unended.set(answer, (unended.get(answer) ?? 0) + 1);
  const end = (sent: Sent): void => {
    // Once one was sent as a whole, the loss of another means nothing.
    const others = sent === 'all' ? Infinity : (unended.get(answer) ?? 1) - 1;
    unended.set(answer, others);
    if (sent === 'all' || others === 0) done(sent);
  };
  if (response.destroyed) return end('nothing');
  const { socket } = response;
  let wasSent = false;
  response.once('finish', () => {
    // Node also reports a finish when the connection breaks and drops the rest. An error may have replaced the answer.
    wasSent = socket?.destroyed === false && response.statusCode < 400;
  });
  response.once('close', () => end(wasSent ? 'all' : 'part'));
  return undefined;
}

/**
 * Fastify closes the connection when it refuses a body, and a client that still sends it would never read the answer.
 * Keeps the connection instead, or reads the whole body first if the client wants the connection closed.
 */
async function keepReading({ raw }: FastifyRequest, reply: FastifyReply): Promise<void> {
  void reply.removeHeader('connection');
  if (!reply.raw.shouldKeepAlive && !raw.complete) await finished(raw.resume()).catch(() => {});
}

/** Answers errors, unknown paths and wrong methods with problem details. */
function answerStrays(app: FastifyInstance, node: NodeService, routes: readonly Route[], logger: Logger): void {
  app.setErrorHandler(async (error: FastifyError | QuorateError, request, reply) => {
    await keepReading(request, reply);
    if (error instanceof QuorateError) {
      const found = problemOf(error.failure);
      const { leader, nodeId } = node.status();
      // A leader without a majority still names itself, and the client has just asked it.
      const isHelpful = found.status === 503 && leader !== null && leader.nodeId !== nodeId;
      // Behind a load balancer, the client's next connection may lead to a node that can serve.
      if (found.status === 503 && request.raw.complete) void reply.header('connection', 'close');
      return sendProblem(reply, isHelpful ? { ...found, leader } : found);
    }
    const status = error.statusCode ?? 500;
    if (status >= 500) {
      logger.error({ error: error.stack ?? error.message, path: request.url }, 'request failed');
      return sendProblem(reply, problem(500, 'internal', 'the node failed to answer; its log says why'));
    }
    if (status === 413) {
      const { bodyLimit } = request.routeOptions;
      const limit = bodyLimit === maxEscapedBodyBytes ? maxBodyBytes : bodyLimit;
      return sendProblem(reply, problem(413, 'too_large', `the body is too large; the limit is ${limit} bytes`));
    }
    if (request.routeOptions.url === '/a2a') return reply.code(200).send(new A2aError('PARSE_ERROR', error.message).responseTo(null));
    return sendProblem(reply, problem(status, 'invalid_argument', error.message));
  });
  app.setNotFoundHandler((request, reply) => {
    const path = pathOf(request.url);
    if (path === '/v1/stream') {
      void reply.headers({ upgrade: 'websocket', connection: 'upgrade' });
      return sendProblem(reply, problem(426, 'upgrade_required', `${path} is a WebSocket; a proxy must pass on the header Upgrade`));
    }
    const found = routes.filter((each) => patternOf(each.path).test(path));
    if (found.length === 0) return sendProblem(reply, problem(404, 'not_found', `unknown path ${path}; /openapi.json lists all paths`));
    const methods = found.flatMap(({ method, isStream }) => (method === 'GET' && isStream !== true ? ['GET', 'HEAD'] : method));
    const allowed = [...new Set(methods)].join(', ');
    void reply.header('allow', allowed);
    return sendProblem(reply, problem(405, 'method_not_allowed', `${request.method} is not allowed at ${path}; use ${allowed}`));
  });
}

const patternOf = (path: string): RegExp => new RegExp(`^${path.replaceAll(/:\w+/g, '[^/]+').replace('*', '.+')}$`);

function sendProblem(reply: FastifyReply, found: Problem): FastifyReply {
  const { retryAfterMs, queue } = found;
  if (found.status === 429) void reply.header('retry-after', String(Math.max(1, Math.ceil(Number(retryAfterMs ?? 0) / 1000))));
  if (found.status === 429 && queue !== undefined) void reply.header('quorate-queue-fill', '1');
  if (found.status === 401) void reply.header('www-authenticate', 'Bearer');
  return reply.code(found.status).header('cache-control', 'no-store').type('application/problem+json').send(found);
}

async function listen(server: Server, { host, port }: Pick<ApiOptions, 'host' | 'port'>, starting?: Server): Promise<void> {
  try {
    await new Promise<void>((resolve, reject) => {
      server.once('error', reject);
      // A port that is taken over would get Node's backlog of 511.
      server.listen(starting ?? { host, port }, backlog, resolve);
    });
  } catch (error) {
    if (codeOf(error) === 'EADDRINUSE') throw new Error(`cannot listen on ${host}:${port}: the port is already in use`, { cause: error });
    throw error;
  }
}
