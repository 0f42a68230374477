import type { Agent } from 'node:http';
import { text } from 'node:stream/consumers';
import { atMost } from '../at-most.ts';
import type { ClientTls } from '../types.ts';

export interface HttpInit {
  readonly method: string;
  readonly headers: Record<string, string>;
  readonly body?: string | Uint8Array<ArrayBuffer>;
  readonly signal: AbortSignal;
}

export interface HttpAnswer {
  readonly ok: boolean;
  readonly status: number;
  /** Only `secureFetch` has them. */
  readonly rawHeaders?: Readonly<Record<string, unknown>>;
  readonly body: AsyncIterable<Uint8Array> | null;
  text(): Promise<string>;
}

export interface HttpsOptions extends ClientTls {
  /** False accepts any certificate: only for answers that prove their sender by themselves. */
  readonly rejectUnauthorized?: false;
  /** Accepts a trusted certificate of any name: only for an address of this machine. */
  readonly checkServerIdentity?: () => undefined;
  /** False closes the connection after each answer. */
  readonly keepAlive?: false;
  /** Milliseconds after which to give up connecting, and to close an unused connection. Answers may take longer. */
  readonly timeout?: number;
  /** The text of a longer answer is an error, and is not read to its end. */
  readonly maxTextBytes?: number;
}

function closeUnused({ freeSockets }: Agent): void {
  for (const socket of Object.values(freeSockets).flat()) socket?.destroy();
}

/**
 * `fetch` over direct connections of HTTP/1.1, with certificates of the client's own choice. The built-in one may send
 * a token to the environment's proxy, and shares one connection of HTTP/2 between all calls, even a dead one. `own`
 * makes all connections in place of Node's agents.
 */
export function secureFetch(
  { maxTextBytes, ...tls }: HttpsOptions = {},
  own?: Agent,
): (url: string, init: HttpInit) => Promise<HttpAnswer> {
  const agents = new Map<string, Agent>();
  return async (url, { method, headers, body, signal }) => {
    const { protocol } = new URL(url);
    // An import of `node:http` would read all its exports, and so load undici, which delays each command.
    const { Agent: Pool, request } = protocol === 'https:' ? process.getBuiltinModule('node:https') : process.getBuiltinModule('node:http');
    const agent = own ?? agents.get(protocol) ?? new Pool({ keepAlive: true, ...tls });
    agents.set(protocol, agent);
    return new Promise<HttpAnswer>((resolve, reject) => {
      let isAnswered = false;
      const asked = request(url, { agent, method, headers, signal }, (answer) => {
        isAnswered = true;
        const { statusCode: status = 0 } = answer;
        const tooLong = (): Error => new Error(`the answer is longer than ${maxTextBytes} bytes`);
        const read = (): Promise<string> => text(maxTextBytes === undefined ? answer : atMost(answer, maxTextBytes, tooLong));
        resolve({ ok: status >= 200 && status < 300, status, rawHeaders: answer.headers, body: answer, text: read });
      });
      asked.once('error', (error) => {
        // If this connection has fallen silent, so have the unused ones beside it.
        if (asked.reusedSocket && !isAnswered) closeUnused(agent);
        reject(error);
      });
      asked.once('timeout', () => {
        // The code is that of the built-in `fetch`.
        if (asked.socket?.connecting === true)
          asked.destroy(Object.assign(new Error('no connection in time'), { code: 'UND_ERR_CONNECT_TIMEOUT' }));
      });
      // A change to another protocol, which no one asked for, closes the connection without an answer or an error.
      asked.once('close', () => reject(new Error('the connection was closed without an answer')));
      // Node.js sends the body of a DELETE without its length.
      if (body !== undefined) asked.setHeader('content-length', Buffer.byteLength(body));
      asked.end(body);
    });
  };
}
