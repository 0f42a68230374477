import { isIP, isIPv6 } from 'node:net';
import { isLoopback } from '../../src/core/hosts.ts';
import { bareHostOf, hostPort, isWildcard } from './addresses.ts';

/** The address of one port. The scheme of the peer port is empty. */
export interface PortAddress {
  readonly scheme: string;
  readonly host: string;
  readonly port: number;
}

/** Reads a URL or `host:port`. Returns undefined for any other text. */
export function portAddressIn(text: string): PortAddress | undefined {
  const scheme = /^(https?):\/\//.exec(text)?.[1] ?? '';
  const url = scheme === '' ? `http://${text}` : text;
  if (!URL.canParse(url)) return undefined;
  return { scheme, host: bareHostOf(url), port: Number(new URL(url).port || (scheme === 'https' ? 443 : 80)) };
}

const textOf = ({ scheme, host, port }: PortAddress): string =>
  scheme === '' ? hostPort(host, port) : new URL(`${scheme}://${hostPort(host, port)}`).origin;

/** The place of a node's machine in the network. */
export interface NetworkLocation {
  /** Every address of the machine. */
  readonly local: readonly string[];
  /** The addresses that the node could announce, the best first. */
  readonly candidates: readonly string[];
  /** If there are any, the node announces one of them, even if the machine still has the known address. */
  readonly preferred: readonly string[];
  /** True if the node has listened at this URL or `host:port` before. */
  readonly wasOwn: (address: string) => boolean;
}

const isHostName = (host: string): boolean => isIP(host) === 0 && !isLoopback(host);

/**
 * The address that the members should have for one port, if no setting names it. Returns undefined if the `known`
 * address has never been the node's own: a proxy or a router forwards it, and only the operator can change it.
 */
export function chooseAddress(known: string, listening: PortAddress, networkLocation: NetworkLocation): string | undefined {
  const before = portAddressIn(known);
  if (before === undefined || listening.port === 0) return undefined;
  if (!leadsTo(before, listening, networkLocation) && !networkLocation.wasOwn(known)) return undefined;
  // A node that is started on loopback for a repair has not moved there.
  if (isLoopback(listening.host) && !isLoopback(before.host)) return known;
  const chosen = textOf({ ...listening, host: chooseHost(before.host, listening.host, networkLocation) });
  return chosen === textOf(before) ? known : chosen;
}

function leadsTo({ scheme, host, port }: PortAddress, listening: PortAddress, { local }: NetworkLocation): boolean {
  if (port !== listening.port || (scheme === 'https' && listening.scheme === 'http')) return false;
  return isHostName(host) || isLoopback(host) || host === listening.host || local.includes(host);
}

function chooseHost(known: string, listening: string, { local, candidates, preferred }: NetworkLocation): string {
  // A name follows its machine, and certificates are issued for it.
  if (isHostName(known) || (known === 'localhost' && isLoopback(listening))) return known;
  if (!isWildcard(listening)) return isIP(listening) === 0 && local.includes(known) ? known : listening;
  const fits = (host: string): boolean => isIPv6(listening) || !isIPv6(host);
  const choices = preferred.filter(fits);
  if (choices.length > 0) return choices.includes(known) ? known : (choices[0] ?? known);
  return local.includes(known) && !isLoopback(known) ? known : (candidates.find(fits) ?? known);
}
