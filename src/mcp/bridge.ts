import { QuorateError } from '../core/errors.ts';
import { checkExact, InexactJson } from '../core/exact-json.ts';
import type { McpDoor, McpResult } from './calls.ts';
import { Asker } from './cluster.ts';
import { Inboxes } from './inbox.ts';
import { answerRequest, type LegacySession, maxSubscribed, rpcCodes, RpcError, rpcFailure, type RpcMessage, rpcMessageOf } from './mcp.ts';
import { type AgentNames, Presence } from './presence.ts';
import { followResources, presentIndex } from './resources.ts';

export interface BridgeOptions extends Pick<McpDoor, 'cluster' | 'tools' | 'version'> {
  readonly names: AgentNames;
  /** Writes to the client. Nothing else may. */
  readonly write: (text: string) => void;
  /** Reports a bug, or a subscription that has failed. */
  readonly warn: (text: string) => void;
}

/** Limit of a message: more than a node takes, even if all its characters are escaped. */
const maxLineLength = 7 * 1024 * 1024;
/** Limit of the requests that are not answered yet. */
const maxOpen = 64;

/** One MCP session over lines of JSON, as stdio carries them. */
export class Bridge implements LegacySession {
  client: string | undefined;
  readonly #options: BridgeOptions;
  readonly #door: McpDoor;
  readonly #ended = new AbortController();
  readonly #open = new Map<unknown, { readonly abort: AbortController; readonly done: Promise<void> }>();
  readonly #subscribed = new Map<string, AbortController>();
  /** Later calls wait for it, because a model may make several at once. */
  #joining: Promise<void> | undefined;
  /** The beginning of the next line; undefined while one that is too long is skipped. */
  #line: string | undefined = '';

  constructor(options: BridgeOptions) {
    this.#options = options;
    const inboxes = new Inboxes();
    this.#door = { ...options, inboxes, identity: new Presence(options.cluster, inboxes, options.names, this.#ended.signal) };
  }

  /** Takes the next piece of the client's text. */
  onText(text: string): void {
    for (const [at, piece] of text.split('\n').entries()) {
      if (at > 0) {
        if (this.#line !== undefined && this.#line.trim() !== '') this.#onLine(this.#line);
        this.#line = '';
      }
      if (this.#line === undefined) continue;
      this.#line += piece;
      if (this.#line.length <= maxLineLength) continue;
      this.#line = undefined;
      this.#refuse(undefined, new RpcError(rpcCodes.request, `the message is too long; the limit is ${maxLineLength} characters`));
    }
  }

  /** Gives open requests some time to be answered, and then ends them and the renewals. */
  async end(graceMs: number): Promise<void> {
    this.onText('\n');
    const abortAll = (): void => {
      for (const abort of [...this.#subscribed.values(), ...[...this.#open.values()].map((each) => each.abort)]) abort.abort();
    };
    const timer = setTimeout(abortAll, graceMs);
    await Promise.all([...this.#open.values()].map(({ done }) => done));
    clearTimeout(timer);
    abortAll();
    await this.#door.inboxes.settled();
    this.#ended.abort();
  }

  async subscribe(uri: string, isOn: boolean): Promise<void> {
    const { cluster } = this.#door;
    const from = isOn ? await presentIndex(new Asker(cluster, this.#ended.signal)) : undefined;
    this.#subscribed.get(uri)?.abort();
    this.#subscribed.delete(uri);
    if (from === undefined) return;
    if (this.#subscribed.size >= maxSubscribed)
      throw new RpcError(rpcCodes.params, `the limit is ${maxSubscribed} subscriptions; end one first`);
    const abort = new AbortController();
    this.#subscribed.set(uri, abort);
    followResources(cluster, from, [uri], abort.signal, () =>
      this.#send({ method: 'notifications/resources/updated', params: { uri } }),
    ).catch((error: unknown) => this.#options.warn(`the subscription to ${uri} has ended: ${String(error)}`));
  }

  #onLine(line: string): void {
    let message: RpcMessage | undefined;
    try {
      message = rpcMessageOf(JSON.parse(line));
      if (message?.method === 'tools/call') checkExact(line);
    } catch (error) {
      if (error instanceof InexactJson) return this.#refuse(message?.id, new RpcError(rpcCodes.params, error.message));
      this.#refuse(undefined, error instanceof SyntaxError ? new RpcError(rpcCodes.parse, 'the line is not JSON') : error);
    }
    if (message?.method === 'notifications/cancelled') this.#open.get(message.params['requestId'])?.abort.abort();
    if (message?.id === undefined) return;
    const { id } = message;
    if (this.#open.has(id)) this.#refuse(id, new RpcError(rpcCodes.request, 'a request with this id is not answered yet'));
    else if (this.#open.size >= maxOpen)
      this.#refuse(id, new RpcError(rpcCodes.internal, `${maxOpen} requests are open; wait for their answers`));
    else {
      const abort = new AbortController();
      const done = this.#answer(message, abort.signal).finally(() => this.#open.delete(id));
      this.#open.set(id, { abort, done });
      if (message.method === 'tools/call' && message.params['name'] === 'join') this.#joining = done;
    }
  }

  async #answer(message: RpcMessage, signal: AbortSignal): Promise<void> {
    const afterwards: (() => void)[] = [];
    const notify = (method: string, params: McpResult): void => this.#send({ method, params });
    if (message.method === 'tools/call') await this.#joining;
    try {
      const result = await answerRequest(
        this.#door,
        message,
        { signal, notify, onSent: (callback) => void afterwards.push(callback) },
        this,
      );
      // A client ignores the response to a request that it has cancelled.
      if (signal.aborted) return;
      this.#send({ id: message.id, result });
      for (const callback of afterwards) callback();
    } catch (error) {
      if (!signal.aborted) this.#refuse(message.id, error);
    }
  }

  #refuse(id: RpcMessage['id'], error: unknown): void {
    const isExpected = error instanceof RpcError || error instanceof QuorateError;
    if (!isExpected) this.#options.warn(error instanceof Error ? (error.stack ?? error.message) : String(error));
    this.#send(rpcFailure(id, isExpected ? error : new RpcError(rpcCodes.internal, 'the bridge failed; its stderr says why')).body);
  }

  #send(message: McpResult): void {
    this.#options.write(`${JSON.stringify({ jsonrpc: '2.0', ...message })}\n`);
  }
}
