import { randomInt } from 'node:crypto';
import { createServer, isIPv6 } from 'node:net';
import { codeOf, messageOf } from '../../src/core/errors.ts';
import { isLoopback } from '../../src/core/hosts.ts';
import type { NodeId } from '../../src/core/ids.ts';
import { CliError, exitCodes, usageError } from '../cli/errors.ts';
import type { NodeSettings } from './config.ts';
import { machineNames, sourceAddress } from './machine-addresses.ts';

export interface Addresses {
  /** URL of the client port. */
  readonly http: string;
  /** host:port of the peer port. */
  readonly peer: string;
}

export const hostPort = (host: string, port: number): string => `${isIPv6(host) ? `[${host}]` : host}:${port}`;

/** The host of a URL, without the brackets around an IPv6 address. */
export const bareHostOf = (url: string): string => new URL(url).hostname.replace(/^\[(.*)\]$/, '$1');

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

/** The same for a node that joins at `url`. If it listens on all addresses, it names the one with a route to there. */
export async function joiningAddresses(node: Hosts, url: string): Promise<Addresses> {
  const reachable = async (host: string): Promise<string> =>
    isWildcard(host) ? ((await sourceAddress(new URL(url).hostname, isIPv6(host) ? 0 : 4)) ?? host) : host;
  return advertisedAddresses({ ...node, httpHost: await reachable(node.httpHost), peerHost: await reachable(node.peerHost) }, url);
}

/**
 * The names that a node accepts as `Host`. All come from its operator or its machine. A liar could put its own domain
 * into any record of the log, also this node's, and use it for DNS rebinding.
 */
export function ownHostNames(
  { httpHost, httpAllowedHosts, advertiseHttp }: Pick<NodeSettings, 'httpHost' | 'httpAllowedHosts' | 'advertiseHttp'>,
  founders: readonly { readonly nodeId: NodeId; readonly http: string }[],
  self: NodeId,
): readonly string[] {
  const urls = [advertiseHttp, founders.find(({ nodeId }) => nodeId === self)?.http];
  const named = urls.flatMap((url = '') => (URL.canParse(url) ? new URL(url).hostname : []));
  return [httpHost, ...httpAllowedHosts, ...named, ...machineNames()].map((name) => name.toLowerCase());
}

/** Where a node's operator reaches it from its own machine. */
export function localUrl({ httpTls, httpHost }: Hosts, port: number): string {
  const url = new URL(`${httpTls === undefined ? 'http' : 'https'}://${hostPort(httpHost, port)}`);
  if (wildcards.has(url.hostname)) url.hostname = url.hostname === '[::]' ? '[::1]' : '127.0.0.1';
  return url.origin;
}

/** In the notation of `URL`. */
const wildcards: ReadonlySet<string> = new Set(['0.0.0.0', '[::]']);

/** True for a host of the settings that means all addresses of the machine. */
export const isWildcard = (host: string): boolean => host === '0.0.0.0' || /^[0:]+:0*$/.test(host);

function check(address: string, mayBeLoopback: boolean, next: string): void {
  if (!URL.canParse(`http://${address}`)) throw usageError(`${address} is not an address`, 'write it like 10.0.0.4:7501 or [fd00::4]:7501');
  const { hostname, port } = new URL(`http://${address}`);
  if (wildcards.has(hostname) || (isLoopback(hostname) && !mayBeLoopback))
    throw usageError(`other nodes can't connect to ${address}`, next);
  if (port === '0') throw usageError(`other nodes can't connect to port 0: the system chooses another port at each start`, next);
}

/** Explains why the client port can't be opened. */
export function cannotListen(error: unknown, { httpHost, httpPort }: Pick<NodeSettings, 'httpHost' | 'httpPort'>): CliError {
  const isTaken = codeOf(error) === 'EADDRINUSE';
  const why = isTaken ? `the port ${hostPort(httpHost, httpPort)} is in use` : messageOf(error);
  const next = isTaken
    ? 'stop the process that uses it, or set --http-port'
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
