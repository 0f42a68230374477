import { once } from 'node:events';
import { createServer, type IncomingMessage, type ServerResponse } from 'node:http';
import { text } from 'node:stream/consumers';
import type { ChatMessage } from '../../../src/models/chat-request.ts';

export interface ModelCall {
  readonly path: string | undefined;
  readonly authorization: string | undefined;
  readonly model: string;
  readonly messages: readonly ChatMessage[];
  readonly response_format?: { readonly type: string; readonly json_schema?: { readonly strict: boolean; readonly schema: unknown } };
  /** The first message of the user. */
  readonly prompt: string;
  /** Resolves when the answer is sent, or the client has left. */
  readonly closed: Promise<unknown>;
}

/** A completion, which is billed; any HTTP answer; or a connection that breaks. */
export type ModelMove =
  | { readonly content: string | null; readonly finish?: string; readonly refusal?: string }
  | { readonly status: number; readonly body: unknown; readonly headers?: Readonly<Record<string, string>> }
  | 'reset';

/** An OpenAI-compatible server on loopback, for tests and benchmarks. It counts one token for each character. */
export class ScriptedModel {
  readonly billed = { input: 0, output: 0 };
  readonly #script: (call: ModelCall) => ModelMove | Promise<ModelMove>;
  readonly #server = createServer((request, response) => void this.#serve(request, response).catch(() => response.destroy()));

  constructor(script: (call: ModelCall) => ModelMove | Promise<ModelMove>) {
    this.#script = script;
  }

  /** Returns the base URL. */
  async start(): Promise<string> {
    await once(this.#server.listen(0, '127.0.0.1'), 'listening');
    return `http://127.0.0.1:${Object(this.#server.address()).port}/v1`;
  }

  stop(): void {
    this.#server.close().closeAllConnections();
  }

  async #serve(request: IncomingMessage, response: ServerResponse): Promise<void> {
    const sent: Pick<ModelCall, 'model' | 'messages'> = JSON.parse(await text(request));
    const prompt = sent.messages.find(({ role }) => role === 'user')?.content ?? '';
    const closed = once(response, 'close');
    const move = await this.#script({ ...sent, prompt, closed, path: request.url, authorization: request.headers.authorization });
    if (move === 'reset') response.destroy();
    else if ('status' in move) response.writeHead(move.status, move.headers).end(JSON.stringify(move.body));
    else {
      const { content, refusal = null, finish = 'stop' } = move;
      const usage = { prompt_tokens: sent.messages.map((each) => each.content).join('').length, completion_tokens: content?.length ?? 0 };
      this.billed.input += usage.prompt_tokens;
      this.billed.output += usage.completion_tokens;
      response.end(JSON.stringify({ choices: [{ message: { role: 'assistant', content, refusal }, finish_reason: finish }], usage }));
    }
  }
}
