import { execFileSync } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { createServer, type IncomingMessage, type ServerResponse } from 'node:http';
import { createServer as createTlsServer } from 'node:https';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';

export interface SignInServer {
  /** The variables with which Claude Code reaches this server in place of its provider's. */
  readonly env: NodeJS.ProcessEnv;
  /** The refresh tokens that it has accepted, and those that it has refused because they were used. */
  readonly accepted: readonly string[];
  readonly refused: readonly string[];
  /** The text of `.credentials.json` with the newest tokens. */
  stored(expiresInMs: number): string;
  /** Only the newest access token is valid, and only until `expire`. */
  accepts(authorization: string | undefined): boolean;
  expire(): void;
  close(): void;
}

const scopes = ['user:inference', 'user:profile'];
const hosts = 'DNS:platform.claude.com,DNS:console.anthropic.com,DNS:api.anthropic.com';

/** A sign-in server on loopback whose refresh tokens work only once. It poses as a proxy, and forwards nothing. */
export async function startSignInServer(folder: string): Promise<SignInServer> {
  const key = join(folder, 'sign-in.key');
  const cert = join(folder, 'sign-in.pem');
  const request = 'req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 2 -subj /CN=sign-in'.split(' ');
  execFileSync('openssl', [...request, '-addext', `subjectAltName=${hosts}`, '-keyout', key, '-out', cert], { stdio: 'ignore' });
  const accepted: string[] = [];
  const refused: string[] = [];
  let expired: string | undefined;
  const accessToken = () => `access-${accepted.length}`;
  const refreshToken = () => `refresh-${accepted.length}`;
  async function answer(incoming: IncomingMessage, response: ServerResponse) {
    const reply = (status: number, body: object) =>
      response.writeHead(status, { 'content-type': 'application/json' }).end(JSON.stringify(body));
    if (incoming.url !== '/v1/oauth/token') return reply(404, {});
    const { refresh_token: sent } = JSON.parse(await text(incoming));
    if (sent !== refreshToken()) {
      refused.push(sent);
      return reply(400, { error: 'invalid_grant', error_description: 'Refresh token not found or invalid' });
    }
    accepted.push(sent);
    return reply(200, { access_token: accessToken(), refresh_token: refreshToken(), expires_in: 28_800, scope: scopes.join(' ') });
  }
  const secure = createTlsServer(
    { key: readFileSync(key), cert: readFileSync(cert) },
    (incoming, response) => void answer(incoming, response).catch(() => response.destroy()),
  );
  const proxy = createServer().on('connect', (_request, socket) => {
    socket.on('error', () => {}).write('HTTP/1.1 200 OK\r\n\r\n');
    secure.emit('connection', socket);
  });
  await once(proxy.listen(0, '127.0.0.1'), 'listening');
  return {
    env: { HTTPS_PROXY: `http://127.0.0.1:${(proxy.address() as AddressInfo).port}`, NO_PROXY: '127.0.0.1', NODE_EXTRA_CA_CERTS: cert },
    accepted,
    refused,
    stored: (expiresInMs) =>
      JSON.stringify({
        claudeAiOauth: {
          accessToken: accessToken(),
          refreshToken: refreshToken(),
          expiresAt: Date.now() + expiresInMs,
          scopes,
          subscriptionType: 'max',
        },
      }),
    accepts: (authorization) => authorization === `Bearer ${accessToken()}` && expired !== accessToken(),
    expire: () => void (expired = accessToken()),
    close: () => proxy.close().closeAllConnections(),
  };
}
