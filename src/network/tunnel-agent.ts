import { once } from 'node:events';
import type { IncomingMessage } from 'node:http';
import { Agent, request as secureRequest, type RequestOptions } from 'node:https';
import { isIP, Socket } from 'node:net';
import type { Duplex } from 'node:stream';
import { defined } from '../core/assert.ts';
import { afterAwake } from '../core/awake-timer.ts';
import { backgroundTime } from '../core/system-time.ts';
import { bareHost } from './proxy-choice.ts';

type OnSocket = (error: Error | null, socket: Duplex) => void;

/** Time for a proxy to open a tunnel, and then for the server's TLS handshake. */
const tunnelMs = 30_000;

/** Begins TLS inside a tunnel of CONNECT (RFC 9110 §9.3.6). The certificate is checked as without a proxy. */
export class TunnelAgent extends Agent {
  readonly #proxy: URL;

  constructor(proxy: URL, timeout?: number) {
    super({ keepAlive: true, timeout });
    this.#proxy = proxy;
  }

  override createConnection(options: RequestOptions, onSocket?: OnSocket): undefined {
    void this.#connect(options, onSocket);
    return undefined;
  }

  async #connect(options: RequestOptions, onSocket: OnSocket | undefined): Promise<void> {
    const host = options.host ?? '';
    try {
      const socket = await tunnelThrough(this.#proxy, `${isIP(host) === 6 ? `[${host}]` : host}:${options.port}`);
      const secure = defined(super.createConnection(Object.assign({ socket }, options)) ?? undefined, 'TLS begins at once');
      // A request refuses a socket with unread bytes, and those of the handshake would count.
      const cancel = afterAwake(backgroundTime, tunnelMs, () => secure.destroy(new Error(`no TLS handshake within ${tunnelMs / 1000} s`)));
      await once(secure, 'secureConnect').finally(cancel);
      onSocket?.(null, secure);
    } catch (error) {
      // Node.js ignores the socket beside an error, but its types demand one.
      onSocket?.(error instanceof Error ? error : new Error(String(error)), new Socket());
    }
  }
}

/** The bytes of a part of a URL. They need not be UTF-8. */
const escapedBytes = (text: string): Buffer =>
  Buffer.from(
    text.replaceAll(/%([\dA-F]{2})/gi, (_, hex: string) => String.fromCodePoint(Number.parseInt(hex, 16))),
    'latin1',
  );

/** A refusal of the proxy is an error of the connection, so that no caller takes it for an answer of the server. */
export async function tunnelThrough(proxy: URL, target: string): Promise<Duplex> {
  const { protocol, hostname, port, username, password, origin } = proxy;
  const credentials = escapedBytes(`${username}:${password}`).toString('base64');
  const host = bareHost(hostname);
  const asked = (protocol === 'https:' ? secureRequest : process.getBuiltinModule('node:http').request)({
    method: 'CONNECT',
    host,
    port,
    path: target,
    // Node.js would check the proxy's certificate against the header `host`.
    servername: isIP(host) === 0 ? host : '',
    headers: { host: target, ...(username + password !== '' && { 'proxy-authorization': `Basic ${credentials}` }) },
    agent: false,
  });
  const failure = (why: string): Error => Object.assign(new Error(`the proxy ${origin} ${why}`), { code: 'PROXY_REFUSED' });
  const cancel = afterAwake(backgroundTime, tunnelMs, () => asked.destroy(new Error(`no answer within ${tunnelMs / 1000} s`)));
  return await new Promise<Duplex>((resolve, reject) => {
    asked.on('error', (error) => reject(failure(`of HTTPS_PROXY gives no tunnel: ${error.message}`)));
    asked.once('connect', ({ statusCode: status = 0 }: IncomingMessage, socket: Duplex) => {
      if (status >= 200 && status < 300) return resolve(socket);
      socket.destroy();
      const next = status === 407 ? 'check the user and password in HTTPS_PROXY' : 'to go around it, add the host to NO_PROXY';
      reject(failure(`refuses a tunnel to ${target} with status ${status}; ${next}`));
    });
    asked.end();
  }).finally(cancel);
}
