import { once } from 'node:events';
import { createServer, type IncomingMessage, type ServerResponse } from 'node:http';
import type { AddressInfo } from 'node:net';
import { json } from 'node:stream/consumers';
import { type Conversation, providers, type Refusal, type Reply } from './providers.ts';
import type { ToolName } from './tools.ts';

/** One answer of the model. It costs 1,100 tokens unless it says otherwise. */
export interface Step extends Partial<Omit<Reply, 'call'>> {
  /** Inputs by the name of a tool. The model calls the one that it is offered. */
  readonly calls?: Readonly<Record<string, object>>;
  /** The one of `calls` that the model tries if it is offered none of them. */
  readonly callsUnoffered?: string;
  readonly refuse?: Refusal;
  /** More headers of the refusal. */
  readonly headers?: Readonly<Record<string, string>>;
  /** The connection ends in the middle of the answer. */
  readonly isCut?: true;
  /** The end of a `limit`, since the epoch. The default is in an hour. Google's refusal names no time. */
  readonly resetsAtMs?: number;
}

/** `marks` are the words that begin with `MARK-` anywhere in the request, also in its instructions and tools. */
export type Script = (conversation: Conversation & { readonly marks?: readonly string[] }) => Step | Promise<Step>;

/** Takes the next step after each result of a call, and repeats the last. */
export const steps =
  (...all: Step[]): Script =>
  ({ results }) =>
    all[Math.min(results.length, all.length - 1)] ?? {};

export function shell(command: string): Step {
  const bash = { command, description: 'A command', timeout: 600_000 };
  return {
    text: 'Let me see.',
    calls: { Bash: bash, bash, exec_command: { cmd: command, yield_time_ms: 30_000 }, run_shell_command: { command } },
  };
}

/** Dollars for a million tokens read and written, as the tools that tell a cost estimate it for their models here. */
const prices: Partial<Record<ToolName, Reply['tokens']>> = { claude: [4, 20], opencode: [3, 15] };

export interface Model {
  readonly url: string;
  readonly heard: readonly Conversation[];
  /** The sum of all answers so far, in the units that this tool reports. An answer that nobody waits for is free. */
  billed(tool: ToolName): { readonly tokens: number; readonly usd?: number };
  close(): void;
}

/** A scripted model on loopback. It answers 401 to a request whose `Authorization` it doesn't accept. */
export async function startModel(script: Script, accepts: (authorization: string | undefined) => boolean = () => true): Promise<Model> {
  const heard: Conversation[] = [];
  let read = 0;
  let written = 0;
  async function answer(request: IncomingMessage, response: ServerResponse): Promise<unknown> {
    const provider = providers.find(({ path }) => request.method === 'POST' && path.test(request.url ?? ''));
    if (provider === undefined) return response.writeHead(404).end('{}');
    const body = await json(request);
    const conversation = provider.read(body);
    if (!accepts(request.headers.authorization)) {
      const [status, error] = provider.refusals(0).key;
      return response.writeHead(status, { 'content-type': 'application/json' }).end(JSON.stringify({ type: 'error', error }));
    }
    // Such a request asks for the title of a session.
    const isAside = conversation.tools.length === 0;
    if (!isAside) heard.push(conversation);
    const step: Step = isAside
      ? { text: '{"title": "A test"}', tokens: [0, 0] }
      : await script({ ...conversation, marks: JSON.stringify(body).match(/MARK-[A-Z]+/g) ?? [] });
    const { calls = {}, callsUnoffered, refuse, resetsAtMs = Date.now() + 3_600_000, tokens = [1000, 100], ...reply } = step;
    if (response.destroyed) return undefined;
    if (refuse !== undefined) {
      const [status, error, headers] = provider.refusals(Math.ceil(resetsAtMs / 1000))[refuse];
      return response
        .writeHead(status, { 'content-type': 'application/json', ...headers, ...step.headers })
        .end(JSON.stringify({ type: 'error', error }));
    }
    const [call] = [...conversation.tools, ...(callsUnoffered === undefined ? [] : [{ name: callsUnoffered }])].flatMap((tool) => {
      const input = calls[tool.name.replace(/^mcp__.*__/, '')];
      return input === undefined ? [] : { tool, input };
    });
    read = read + tokens[0];
    written = written + tokens[1];
    response.writeHead(200, { 'content-type': 'text/event-stream' });
    if (step.isCut) return response.write('data: {', () => response.destroy());
    for (const event of provider.events({ tokens, ...reply, call }))
      response.write(`${typeof event['type'] === 'string' ? `event: ${event['type']}\n` : ''}data: ${JSON.stringify(event)}\n\n`);
    return response.end();
  }
  // A tool may be killed in the middle of a request.
  const server = createServer((request, response) => void answer(request, response).catch(() => response.destroy()));
  await once(server.listen(0, '127.0.0.1'), 'listening');
  return {
    url: `http://127.0.0.1:${(server.address() as AddressInfo).port}`,
    heard,
    billed(tool) {
      const price = prices[tool];
      return { tokens: read + written, ...(price && { usd: (read * price[0] + written * price[1]) / 1e6 }) };
    },
    close: () => server.close().closeAllConnections(),
  };
}
