import { once } from 'node:events';
import { createServer, type IncomingMessage, type ServerResponse } from 'node:http';
import type { AddressInfo } from 'node:net';
import { json } from 'node:stream/consumers';
import { type Conversation, providers, type Refusal, type Reply } from './providers.ts';

/** One answer of the model. It costs 1,100 tokens unless it says otherwise. */
export interface Step extends Partial<Omit<Reply, 'call'>> {
  /** Inputs by the name of a tool. The model calls the one that it is offered. */
  readonly calls?: Readonly<Record<string, object>>;
  readonly refuse?: Refusal;
}

export type Script = (conversation: Conversation) => Step | Promise<Step>;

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

export interface Model {
  readonly url: string;
  readonly heard: readonly Conversation[];
  close(): void;
}

/** A scripted model on loopback. Its usage limit ends in an hour. */
export async function startModel(script: Script): Promise<Model> {
  const heard: Conversation[] = [];
  async function answer(request: IncomingMessage, response: ServerResponse): Promise<unknown> {
    const provider = providers.find(({ path }) => request.method === 'POST' && path.test(request.url ?? ''));
    if (provider === undefined) return response.writeHead(404).end('{}');
    const conversation = provider.read(await json(request));
    // Such a request asks for the title of a session.
    const isAside = conversation.tools.length === 0;
    if (!isAside) heard.push(conversation);
    const { calls = {}, refuse, ...reply }: Step = isAside ? { text: '{"title": "A test"}', tokens: [0, 0] } : await script(conversation);
    if (refuse !== undefined) {
      const [status, error, headers] = provider.refusals(Math.floor(Date.now() / 1000) + 3600)[refuse];
      return response.writeHead(status, { 'content-type': 'application/json', ...headers }).end(JSON.stringify({ type: 'error', error }));
    }
    const [call] = conversation.tools.flatMap((tool) => {
      const input = calls[tool.name.replace(/^mcp__.*__/, '')];
      return input === undefined ? [] : { tool, input };
    });
    response.writeHead(200, { 'content-type': 'text/event-stream' });
    for (const event of provider.events({ tokens: [1000, 100], ...reply, call }))
      response.write(`${typeof event['type'] === 'string' ? `event: ${event['type']}\n` : ''}data: ${JSON.stringify(event)}\n\n`);
    return response.end();
  }
  // A tool may be killed in the middle of a request.
  const server = createServer((request, response) => void answer(request, response).catch(() => response.destroy()));
  await once(server.listen(0, '127.0.0.1'), 'listening');
  return { url: `http://127.0.0.1:${(server.address() as AddressInfo).port}`, heard, close: () => server.close().closeAllConnections() };
}
