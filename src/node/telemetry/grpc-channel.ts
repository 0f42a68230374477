import { once } from 'node:events';
import { type ClientHttp2Session, connect, type IncomingHttpHeaders } from 'node:http2';
import { proxyFor } from '../../network/proxy-choice.ts';
import { tunnelThrough } from '../../network/tunnel-agent.ts';
import { bodyOf, type Channel, type Posting, type Response } from './channel.ts';

/** A flag for compression, and the message's length. */
const prefixBytes = 5;

/** CANCELLED, DEADLINE_EXCEEDED, ABORTED, OUT_OF_RANGE, UNAVAILABLE and DATA_LOSS: OTLP repeats the request. */
const temporaryCodes: readonly string[] = ['1', '4', '10', '11', '14', '15'];

/** Unary calls of one method of gRPC, without compression (grpc/doc/PROTOCOL-HTTP2.md). */
export class GrpcChannel implements Channel {
  readonly #method: URL;
  #session: ClientHttp2Session | undefined;

  constructor(method: URL) {
    this.#method = method;
  }

  async post(posting: Posting, signal: AbortSignal): Promise<Response> {
    try {
      return await Promise.race([this.#call(posting, signal), once(signal, 'abort').then(() => Promise.reject(signal.reason))]);
    } catch (error) {
      // A connection that has gone silent would fail each later call too.
      this.close();
      throw error;
    }
  }

  close(): void {
    this.#session?.destroy();
  }

  async #call({ headers, body }: Posting, signal: AbortSignal): Promise<Response> {
    const session = await this.#connected(signal);
    const own = { ':method': 'POST', ':path': this.#method.pathname, 'content-type': 'application/grpc', te: 'trailers' };
    const stream = session.request({ ...headers, ...own });
    // A refusal has its status in the headers, and a response with a message in the trailers.
    const fields: IncomingHttpHeaders = {};
    const note = (more: IncomingHttpHeaders): void => void Object.assign(fields, more);
    stream.on('response', note).on('trailers', note);
    stream.end(framed(Buffer.from(body)));
    const message = (await bodyOf(stream)).subarray(prefixBytes);
    const status = Number(fields[':status']);
    const code = fields['grpc-status'];
    if (code === '0') return { status: 200, body: message };
    if (code !== undefined)
      return { status: temporaryCodes.includes(String(code)) ? 503 : 400, reason: `gRPC status ${String(code)}`, body: message };
    if (status >= 300) return { status, body: message };
    throw new Error('the response has no status of gRPC');
  }

  async #connected(signal: AbortSignal): Promise<ClientHttp2Session> {
    if (this.#session !== undefined && !this.#session.closed && !this.#session.destroyed) return this.#session;
    const { origin, hostname, port } = this.#method;
    const proxy = proxyFor(this.#method, process.env);
    const socket = proxy && (await tunnelThrough(proxy, `${hostname}:${port || 443}`));
    if (signal.aborted) socket?.destroy();
    signal.throwIfAborted();
    // The streams of a session get its errors too.
    this.#session = connect(origin, { socket }).on('error', () => {});
    return this.#session;
  }
}

function framed(message: Uint8Array): Buffer {
  const prefix = Buffer.alloc(prefixBytes);
  prefix.writeUInt32BE(message.length, 1);
  return Buffer.concat([prefix, message]);
}
