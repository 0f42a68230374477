import type { IncomingMessage } from 'node:http';
import { isIP } from 'node:net';
import { TLSSocket } from 'node:tls';
import { problem, type Problem } from '../problem.ts';

export interface BrowserRules {
  /** Host names, besides localhost, by which clients may reach this node. */
  readonly allowedHosts: readonly string[];
  /** Origins whose pages may use this node, such as `https://dashboard.example`. */
  readonly allowedOrigins: readonly string[];
  /** Mode of the dashboard; `on` if absent. */
  readonly ui?: 'on' | 'read-only' | 'off';
}

/** Most hosts to remember as accepted. */
const maxSeen = 100;

/** Returns undefined if the request may be served. */
export type BrowserGuard = (request: IncomingMessage) => Problem | undefined;

/** The scheme that the client has used. A proxy that speaks TLS says so, in a header that no foreign page can set. */
export function schemeOf({ socket, headers }: IncomingMessage): 'http' | 'https' {
  const forwarded = headers['x-forwarded-proto'];
  if (forwarded === 'http' || forwarded === 'https') return forwarded;
  return socket instanceof TLSSocket ? 'https' : 'http';
}

/** The longest name in DNS, with a port. Parsing a longer one takes quadratic time. */
export const maxHostLength = 260;

/**
 * Rejects requests from web pages of other origins. Otherwise any page that a user visits could submit work to a node
 * on loopback and, over a WebSocket or by DNS rebinding, read everything. Programs other than browsers send no `Origin`
 * and aren't affected.
 */
export function browserGuard({ allowedHosts, allowedOrigins, ui }: BrowserRules): BrowserGuard {
  const knownNames = new Set(['localhost', ...allowedHosts.map((host) => host.toLowerCase())]);
  // IP addresses are safe: DNS rebinding needs a name.
  const isKnown = (hostname: string): boolean => knownNames.has(hostname) || isIP(hostname.replace(/^\[(.+)\]$/, '$1')) !== 0;
  /** Hosts that programs have named. */
  const seen = new Set<string | undefined>();
  return (request) => {
    const { method, url, headers } = request;
    const { host, origin, 'sec-fetch-site': site, 'sec-fetch-dest': destination } = headers;
    if (origin === undefined && site === undefined && seen.has(host)) return undefined;
    if (host !== undefined && host.length > maxHostLength)
      return problem(421, 'foreign_host', 'the header Host is longer than a host name');
    const own = host === undefined ? undefined : urlOf(`${schemeOf(request)}://${host}`);
    if (host !== undefined && (own === undefined || host.includes('@') || !isKnown(own.hostname)))
      return problem(
        421,
        'foreign_host',
        `this node does not accept the host name ${host}; add it to http-allowed-hosts, or use an IP address`,
      );
    if (seen.size < maxSeen) seen.add(host);
    if (ui === 'read-only' && method !== 'GET' && method !== 'HEAD' && (site === 'same-origin' || (origin ?? '') === own?.origin))
      return problem(403, 'forbidden', 'the dashboard of this node is read-only; set ui = "on", or use the command line');
    // A link in a chat, or on the dashboard of another node. The page holds no data, and does nothing by itself.
    if (origin === undefined && method === 'GET' && destination === 'document' && /^\/ui(\/sim)?\/?$/.test(url ?? '')) return undefined;
    if (origin === undefined ? site !== 'cross-site' && site !== 'same-site' : origin === own?.origin || allowedOrigins.includes(origin))
      return undefined;
    const page = origin === undefined ? 'another site' : `the origin ${origin}`;
    return problem(
      403,
      'foreign_origin',
      `pages of ${page} may not use this node; to allow them, add their origin to http-allowed-origins`,
    );
  };
}

/** Whether the request may be for something that a page embeds. A page can't change the user agent for that. */
export const mayBeEmbedded = ({ headers }: IncomingMessage): boolean =>
  headers.origin === undefined && headers['user-agent']?.startsWith('Mozilla/') === true;

/**
 * Over plain HTTP, a browser names the site of a page only to localhost. So a foreign page can have a GET served at
 * any other address. These headers keep it from learning how that ended.
 */
export const notEmbedded = {
  'cross-origin-resource-policy': 'same-origin',
  'x-content-type-options': 'nosniff',
  'x-frame-options': 'DENY',
};

const urlOf = (text: string): URL | undefined => (URL.canParse(text) ? new URL(text) : undefined);
