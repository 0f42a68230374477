import { type Failure, failure } from '../../core/errors.ts';

// The reasons why a stream was not opened, from the errors of `ws`.

const proxyAdvice =
  'a proxy in front of the node must pass on WebSockets at /v1/stream, with the headers Upgrade and Connection ' +
  '(nginx: proxy_http_version 1.1; proxy_set_header Upgrade $http_upgrade; proxy_set_header Connection "upgrade")';

/** The HTTP status that came in place of a WebSocket, if one did. */
function handshakeStatus(error: string): number | undefined {
  const status = /^Unexpected server response: (\d+)$/.exec(error)?.[1];
  return status === undefined ? undefined : Number(status);
}

/** The failure for the callers, if the error means that the node doesn't accept the token. */
export function tokenRefusalIn(error: string, endpoint: string): Failure | undefined {
  const status = handshakeStatus(error);
  const detail = `${endpoint} accepts no stream with this token, or without one`;
  if (status === 401) return failure('unauthorized', detail);
  return status === 403 ? failure('forbidden', `${detail}; if the token is right, ${proxyAdvice}`) : undefined;
}

/** The error with its likely cause and the step to take, if it is one of the handshake. */
export function explainHandshake(error: string): string {
  const status = handshakeStatus(error);
  if (status !== undefined) return `the request for a WebSocket got HTTP ${status}; ${adviceFor(status)}`;
  const isMangled = /^(Invalid (Upgrade|Sec-WebSocket-Accept) header|socket hang up|Opening handshake has timed out)$/.test(error);
  return isMangled ? `the request for a WebSocket failed (${error}); if the node is running, ${proxyAdvice}` : error;
}

function adviceFor(status: number): string {
  if (status === 421) return "add this host name to the node's http-allowed-hosts, or name a node of the right cell";
  if (status >= 300 && status < 400) return `redirects are not followed, so name the final URL, for example with https; ${proxyAdvice}`;
  return status >= 500 ? `the node may be down or starting; if it is ready, ${proxyAdvice}` : proxyAdvice;
}
