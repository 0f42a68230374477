import { randomUUID } from 'node:crypto';
import type { ServerResponse } from 'node:http';
import type { mcpAnswer, mcpAnswers } from '../../contract/answers/mcp.ts';
import type { ViewOf } from '../../contract/view.ts';
import { failure, QuorateError } from '../../core/errors.ts';
import { SharedCapacity } from '../../intake/shared-capacity.ts';
import type { McpDoor, McpResult } from '../../mcp/calls.ts';
import { handleOf, textInHandle } from '../../mcp/handles.ts';
import { Inboxes } from '../../mcp/inbox.ts';
import { answerRequest, envelopeOf, legacyRevisions, modernRevision, revisionIn } from '../../mcp/mcp.ts';
import { rpcCodes, RpcError, rpcFailure, type RpcMessage, rpcMessageOf, unknownRevision } from '../../mcp/mcp.ts';
import { renew } from '../../mcp/standing.ts';
import type { McpIdentity } from '../../mcp/tool.ts';
import { toolsNamed } from '../../mcp/tools.ts';
import { nameFrom } from '../../mcp/tools/agents.ts';
import type { NodeService } from '../../node/service.ts';
import type { Access } from '../callers.ts';
import { sourceOf } from '../port/source.ts';
import { alreadySent, type AnswerTo, type Route, type RouteContext } from '../route.ts';
import { OwnRoutes } from './own-routes.ts';

type McpAnswer = AnswerTo<typeof mcpAnswers> | typeof alreadySent;

/** Limit of open requests. One token, or one address without tokens, may have half. */
const maxOpen = 4096;
/** Limit of the requests that one connection has open. */
const maxOfConnection = 4;
/** Bytes of notifications that a client may leave unread. */
const maxUnsentBytes = 64 * 1024;
const keepAliveMs = 15_000;

/** A client of 2025 repeats this header of the answer to `initialize`. It only tells its requests from others. */
const sessionHeader = 'mcp-session-id';

/** MCP over HTTP. It keeps no session: each request says who asks, so any node can answer it. */
export class McpPort {
  readonly #node: NodeService;
  readonly #routes: OwnRoutes;
  readonly #identity: McpIdentity;
  readonly #inboxes = new Inboxes();
  readonly #open = new SharedCapacity<string>(maxOpen, Infinity);
  readonly #ofConnection = new WeakMap<object, number>();
  /** A client of 2025 cancels a request by a notification, and leaves its connection open. */
  readonly #cancellable = new Map<string, McpResponse>();

  constructor(node: NodeService, routes: readonly Route[], access: Access) {
    this.#node = node;
    this.#routes = new OwnRoutes(node, routes, access);
    this.#identity = byHandles(node);
  }

  async answer(body: unknown, tools: string | undefined, request: RouteContext): Promise<McpAnswer> {
    const node = this.#node;
    const door: McpDoor = {
      cluster: this.#routes.clusterFor(request),
      identity: this.#identity,
      inboxes: this.#inboxes,
      tools: toolsNamed(tools),
      version: node.status().version,
      onCall: (tool, outcome) => node.onToolCall(tool, outcome),
    };
    const own = request.reply().request;
    const client = request.by ?? sourceOf(own.ip);
    const { socket } = own.raw;
    const count = (change: number): unknown => this.#ofConnection.set(socket, (this.#ofConnection.get(socket) ?? 0) + change);
    if ((this.#ofConnection.get(socket) ?? 0) >= maxOfConnection || !this.#open.take(client, 0))
      throw new QuorateError(failure('overloaded', 'this client has too many open MCP requests; wait for their answers'));
    count(1);
    const response = new McpResponse(request);
    const session = request.header(sessionHeader);
    const keyOf = (id: unknown): string => JSON.stringify([request.by, session, id]);
    let message: RpcMessage | undefined;
    try {
      message = rpcMessageOf(body);
      if (message?.method === 'notifications/cancelled') this.#cancellable.get(keyOf(message.params['requestId']))?.cancel();
      if (message?.id === undefined) return { status: 202, contentType: 'text/plain', body: '' };
      checkHeaders(message, request.header);
      if (message.method === 'initialize') request.reply().header(sessionHeader, randomUUID());
      if (session !== undefined) this.#cancellable.set(keyOf(message.id), response);
      return response.end(200, { jsonrpc: '2.0', id: message.id, result: await answerRequest(door, message, response.exchange) });
    } catch (error) {
      const { status, body: refusal } = rpcFailure(message?.id, error);
      return response.end(status, refusal);
    } finally {
      response.close();
      if (session !== undefined) this.#cancellable.delete(keyOf(message?.id));
      count(-1);
      this.#open.free(client, 0);
    }
  }
}

/** One response: JSON, or server-sent events from the first notification on. */
class McpResponse {
  readonly #request: RouteContext;
  readonly #abort = new AbortController();
  readonly #afterwards: (() => void)[] = [];
  #stream: ServerResponse | undefined;
  #timer: NodeJS.Timeout | undefined;
  #isCancelled = false;

  readonly exchange = {
    signal: this.#abort.signal,
    notify: (method: string, params: McpResult): void => this.#write(eventOf({ jsonrpc: '2.0', method, params })),
    onSent: (callback: () => void): void => void this.#afterwards.push(callback),
  };

  constructor(request: RouteContext) {
    this.#request = request;
    const { signal } = request;
    const abort = (): void => this.#abort.abort(signal.reason);
    if (signal.aborted) abort();
    signal.addEventListener('abort', abort);
  }

  /** Ends the call. Its client will ignore the response, so nothing in that counts as sent. */
  cancel(): void {
    this.#isCancelled = true;
    this.#abort.abort();
  }

  end(status: RpcError['status'], body: ViewOf<typeof mcpAnswer>): McpAnswer {
    const onSent = (): void => {
      if (!this.#isCancelled) for (const callback of this.#afterwards) callback();
    };
    const stream = this.#stream;
    if (stream === undefined) return { status, body, onEnded: (sent) => (sent === 'all' ? onSent() : undefined) };
    const text = eventOf(body);
    if (!stream.destroyed && this.#request.reserve(Buffer.byteLength(text))) stream.end(text, onSent);
    return alreadySent;
  }

  /** Breaks a stream that has no response, so that its client doesn't wait for one. */
  close(): void {
    clearInterval(this.#timer);
    if (this.#stream?.writableEnded === false) this.#stream.destroy();
  }

  #write(text: string): void {
    if (this.#stream === undefined) {
      const reply = this.#request.reply().hijack();
      this.#stream = reply.raw;
      for (const [name, value] of Object.entries(reply.getHeaders())) if (value !== undefined) reply.raw.setHeader(name, value);
      reply.raw.writeHead(200, { 'content-type': 'text/event-stream', 'cache-control': 'no-store', 'x-accel-buffering': 'no' });
      this.#timer = setInterval(() => this.#write(':\n\n'), keepAliveMs);
    }
    if (this.#stream.writableEnded) return;
    if (this.#stream.writableLength > maxUnsentBytes) this.#stream.destroy();
    else this.#stream.write(text);
  }
}

const eventOf = (message: McpResult): string => `event: message\ndata: ${JSON.stringify(message)}\n\n`;

/** The field of a request that the header `Mcp-Name` repeats, for proxies. */
const namedBy = new Map([
  ['tools/call', 'name'],
  ['resources/read', 'uri'],
  ...['tasks/get', 'tasks/update', 'tasks/cancel'].map((method) => [method, 'taskId'] as const),
]);

/** @throws RpcError if a proxy that trusts the headers would take the request for another one. */
function checkHeaders(message: RpcMessage, header: RouteContext['header']): void {
  const revision = header('mcp-protocol-version');
  if (revisionIn(message) === undefined && revision !== modernRevision) {
    if (revision === undefined || legacyRevisions.includes(revision) || message.method === 'initialize') return;
    throw unknownRevision(revision);
  }
  const { method, params } = message;
  const name = header('mcp-name')?.replace(/^=\?base64\?(.*)\?=$/, (_, text: string) => Buffer.from(text, 'base64').toString());
  const named = params[namedBy.get(method) ?? ''];
  for (const [field, sent, wanted] of [
    ['MCP-Protocol-Version', revision, envelopeOf(message)['io.modelcontextprotocol/protocolVersion']],
    ['Mcp-Method', header('mcp-method'), method],
    ['Mcp-Name', name, typeof named === 'string' ? named : name],
  ])
    if (sent !== wanted)
      throw new RpcError(rpcCodes.headers, `the header ${field} must be ${wanted?.slice(0, 256)}, as in the body`, { status: 400 });
}

/** An agent over HTTP has no process that beats for it, so each of its calls renews it for long. */
function byHandles(node: NodeService): McpIdentity {
  const key = async (): Promise<Uint8Array> => {
    if (node.state().handleKey === undefined) await node.readPoint('linearizable');
    const { handleKey } = node.state();
    if (handleKey !== undefined) return handleKey;
    throw new QuorateError(failure('unavailable', 'the cluster has just started, and has no key for handles yet'));
  };
  return {
    usesHandles: true,
    ttlMs: 15 * 60_000,
    key,
    renew,
    nameFor: (client) => Promise.resolve(nameFrom([client], true)),
    onJoined: async ({ name, generation }) => handleOf(await key(), 'me', `${name}.${generation}`),
    async find(handle) {
      if (handle === undefined) return undefined;
      const [, name, generation] = /^(.+)\.(\d+)$/.exec(textInHandle(await key(), 'me', handle) ?? '') ?? [];
      if (name === undefined) throw new QuorateError(failure('unknown_agent', '`me` is not what join of this cluster has returned'));
      return { name, generation: Number(generation) };
    },
  };
}
