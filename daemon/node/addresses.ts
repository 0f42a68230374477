import { randomInt } from 'node:crypto';
import { createServer, isIPv6 } from 'node:net';
import { setTimeout as pause } from 'node:timers/promises';
import { codeOf } from '../../src/core/errors.ts';
import type { NodeId } from '../../src/core/ids.ts';
import type { Logger } from '../../src/core/logger.ts';
import { CliError, exitCodes, messageOf, usageError } from '../cli/errors.ts';
import type { NodeSettings } from './config.ts';
import { isLoopback } from '../../src/core/loopback.ts';

export interface Addresses {
  /** URL of the client port. */
  readonly http: string;
  /** host:port of the peer port. */
  readonly peer: string;
}

export const hostPort = (host: string, port: number): string => `${isIPv6(host) ? `[${host}]` : host}:${port}`;

type Hosts = Pick<NodeSettings, 'httpHost' | 'httpPort' | 'peerHost' | 'peerPort'> &
  Partial<Pick<NodeSettings, 'advertiseHttp' | 'advertisePeer' | 'httpTls'>>;

/**
 * Addresses of a node for the others: the advertised ones, or else the listening ones. `clusterUrl` is the URL of a
 * known member.
 *
 * @throws CliError for an address that other nodes can't connect to.
 */
export function advertisedAddresses(node: Hosts, clusterUrl?: string): Addresses {
  const isNear = clusterUrl === undefined || isLoopback(new URL(clusterUrl).hostname);
  const http = new URL(
    node.advertiseHttp ?? `${node.httpTls === undefined ? 'http' : 'https'}://${hostPort(node.httpHost, node.httpPort)}`,
  );
  const peer = node.advertisePeer ?? hostPort(node.peerHost, node.peerPort);
  check(http.host, isNear || node.advertiseHttp !== undefined, 'set --http-host, or --advertise-http http://ADDRESS:PORT');
  check(peer, isNear || node.advertisePeer !== undefined, 'set --peer-host, or --advertise-peer ADDRESS:PORT');
  return { http: http.origin, peer };
}

/**
 * The names that a node accepts as `Host`. All come from its operator. A liar could put its own domain into any record
 * of the log, also this node's, and use it for DNS rebinding.
 */
export function ownHostNames(
  { httpHost, httpAllowedHosts, advertiseHttp }: Pick<NodeSettings, 'httpHost' | 'httpAllowedHosts' | 'advertiseHttp'>,
  founders: readonly { readonly nodeId: NodeId; readonly http: string }[],
  self: NodeId,
): readonly string[] {
  const urls = [advertiseHttp, founders.find(({ nodeId }) => nodeId === self)?.http];
  const named = urls.flatMap((url = '') => (URL.canParse(url) ? new URL(url).hostname : []));
  return [httpHost, ...httpAllowedHosts, ...named].map((name) => name.toLowerCase());
}

/** Where a node's operator reaches it from its own machine. */
export function localUrl({ httpTls, httpHost }: Hosts, port: number): string {
  const url = new URL(`${httpTls === undefined ? 'http' : 'https'}://${hostPort(httpHost, port)}`);
  if (wildcards.has(url.hostname)) url.hostname = url.hostname === '[::]' ? '[::1]' : '127.0.0.1';
  return url.origin;
}

/** In the notation of `URL`. */
const wildcards: ReadonlySet<string> = new Set(['0.0.0.0', '[::]']);

function check(address: string, mayBeLoopback: boolean, next: string): void {
  if (!URL.canParse(`http://${address}`)) throw usageError(`${address} is not an address`, 'write it like 10.0.0.4:7501 or [fd00::4]:7501');
  const { hostname, port } = new URL(`http://${address}`);
  if (wildcards.has(hostname) || (isLoopback(hostname) && !mayBeLoopback))
    throw usageError(`other nodes can't connect to ${address}`, next);
  if (port === '0') throw usageError(`other nodes can't connect to port 0: the system chooses another port at each start`, next);
}

/** Ends the advice to choose another port. The others keep dialling the one that they know. */
export const tellMembers = '; for a member, then tell the others with `quorate member add`';

const atOtherPorts =
  'the members know this node by other ports than its settings name; unless those are forwarded, tell them with `quorate member add`';

const portsOf = ({ http, peer }: Addresses): string => `${new URL(http).port} ${peer.split(':').at(-1)}`;

/** Time in which a node learns the addresses that the members were told while it was down. */
const catchUpMs = 5000;

/** Warns if the members know the node by other ports. Hosts aren't compared, because it may listen on all of them. */
export async function checkPorts(knownNow: () => Addresses | undefined, hosts: Hosts, logger: Logger, signal: AbortSignal): Promise<void> {
  const known = await pause(catchUpMs, undefined, { signal }).then(knownNow, () => undefined);
  const { httpPort, peerPort, httpTls, advertiseHttp, advertisePeer = `:${peerPort}` } = hosts;
  const http = advertiseHttp ?? `${httpTls === undefined ? 'http' : 'https'}://localhost:${httpPort}`;
  if (known === undefined || !URL.canParse(known.http) || !URL.canParse(http)) return;
  if (portsOf(known) !== portsOf({ http, peer: advertisePeer })) logger.warn({ http: known.http, peer: known.peer }, atOtherPorts);
}

/** Explains why the client port can't be opened. */
export function cannotListen(error: unknown, { httpHost, httpPort }: Pick<NodeSettings, 'httpHost' | 'httpPort'>): CliError {
  const isTaken = codeOf(error) === 'EADDRINUSE';
  const why = isTaken ? `the port ${hostPort(httpHost, httpPort)} is in use` : messageOf(error);
  const next = isTaken
    ? `stop the process that uses it, or set --http-port${tellMembers}`
    : 'set --http-host to an address of this machine, and --http-port to a port that this user may open';
  return new CliError(exitCodes.error, why, next, { cause: error });
}

/**
 * @throws CliError with the first `host:port` that can't be opened, so that the error isn't buried in the log of a
 * daemon.
 */
export async function checkFree(addresses: readonly string[]): Promise<void> {
  for (const address of addresses) {
    const { hostname, port } = new URL(`tcp://${address}`);
    await listenOnce(hostname.replace(/^\[(.*)\]$/, '$1'), Number(port)).catch((error: unknown) => {
      const isTaken = codeOf(error) === 'EADDRINUSE';
      throw new CliError(
        exitCodes.error,
        isTaken ? `the port ${address} is in use` : messageOf(error),
        isTaken
          ? 'stop the process that uses it, or set --http-port and --peer-port'
          : 'listen on an address of this machine, or 0.0.0.0, and on a port that this user may open; --advertise-peer may name another',
        { cause: error },
      );
    });
  }
}

/**
 * Below the range for outgoing connections, which starts at 32768 or 49152. Otherwise an outgoing connection of one
 * daemon could take the port of the next.
 */
const benchPorts = { first: 10_000, end: 32_000 };
/** The latest ranges that were returned. They look free until their nodes have started. */
let given: readonly { readonly first: number; readonly end: number }[] = [];

/** Returns the first of `size` consecutive free ports on loopback. */
export async function freeRange(size: number): Promise<number> {
  for (;;) {
    const first = randomInt(benchPorts.first, benchPorts.end - size);
    if (given.some((range) => first < range.end && range.first < first + size)) continue;
    given = [...given.slice(-15), { first, end: first + size }];
    try {
      for (let i = 0; i < size; i++) await listenOnce('127.0.0.1', first + i);
      return first;
    } catch {
      // A port is in use; try another range.
    }
  }
}

function listenOnce(host: string, port: number): Promise<void> {
  return new Promise((resolve, reject) => {
    const server = createServer();
    server.once('error', reject);
    server.listen(port, host, () => void server.close(() => resolve()));
  });
}
