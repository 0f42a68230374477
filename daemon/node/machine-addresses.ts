import { createSocket } from 'node:dgram';
import { lookup } from 'node:dns/promises';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { isIPv6 } from 'node:net';
import { hostname, networkInterfaces } from 'node:os';

/** Interfaces that lead only to this machine's containers and virtual machines. */
const innerBridge = /^(docker|br-[\da-f]{12}$|virbr|podman|cni|flannel|lx[cd]br|incusbr|vmnet|vboxnet|bridge\d{3}$)/;
const linkLocal = /^(169\.254\.|fe80:)/;

/** Empty if there is no default route, and on other systems than Linux, which list their main interface first. */
function defaultInterface(): string {
  try {
    return /^(\S+)\t0{8}\t/m.exec(readFileSync('/proc/net/route', 'utf8'))?.[1] ?? '';
  } catch {
    return '';
  }
}

/** Empty in a sandbox that forbids netlink sockets. */
function systemInterfaces(): ReturnType<typeof networkInterfaces> {
  try {
    return networkInterfaces();
  } catch {
    return {};
  }
}

/** Every IP address of this machine. */
export const interfaceAddresses = (): readonly string[] =>
  Object.values(systemInterfaces()).flatMap((all = []) => all.map(({ address }) => address));

/** The IP addresses at which other machines may reach this one: IPv4 first, and then those of the default route. */
export function machineAddresses(interfaces = systemInterfaces(), main = defaultInterface()): readonly string[] {
  return Object.entries(interfaces)
    .filter(([name]) => name === main || !innerBridge.test(name))
    .toSorted(([a], [b]) => Number(b === main) - Number(a === main))
    .flatMap(([, all = []]) => all.flatMap(({ address, internal }) => (internal || linkLocal.test(address) ? [] : address)))
    .toSorted((a, b) => Number(isIPv6(a)) - Number(isIPv6(b)));
}

/** This machine's host name: in full, without its domain, and as multicast DNS has it. */
export function machineNames(): readonly string[] {
  const full = hostname().toLowerCase();
  const short = full.replace(/\..*/, '');
  return [...new Set([full, short, `${short}.local`])];
}

/**
 * The address from which this machine would reach a host; undefined without a route. Connecting a UDP socket only looks
 * up the route, and sends nothing. `family` is 4 to ignore IPv6.
 */
export async function sourceAddress(host: string, family: 0 | 4 = 0): Promise<string | undefined> {
  const target = await lookup(host.replace(/^\[(.*)\]$/, '$1'), { family }).catch(() => undefined);
  if (target === undefined || (family === 4 && target.family !== 4)) return undefined;
  const socket = createSocket(target.family === 6 ? 'udp6' : 'udp4');
  try {
    socket.connect(9, target.address);
    await once(socket, 'connect');
    return socket.address().address;
  } catch {
    return undefined;
  } finally {
    socket.close();
  }
}
