import { isIPv6 } from 'node:net';
import { hostname } from 'node:os';
import { checkFree, hostPort } from '../node/addresses.ts';
import { authorityFile } from '../node/authority-files.ts';
import { mergedKeys } from '../node/config.ts';
import type { NodeKeys } from '../node/keys.ts';

/** The user's choices for a new node. */
export interface NodeChoices {
  readonly name?: string;
  readonly httpPort?: number;
  readonly peerPort?: number;
}

type Ports = Pick<NodeKeys, 'http-port' | 'peer-port'>;

/** The first label of the host name, as far as a machine's name may have its characters. */
export const defaultMachineName = (): string =>
  hostname()
    .toLowerCase()
    .replaceAll(/\..*|[^\w-]/g, '')
    .replace(/^-+/, '')
    .slice(0, 48) || 'machine';

/** The ports count down from 7400 and 7500, because those of `dev up` count up from 7401 and 7501. */
export const choosePorts = async ({ httpPort, peerPort }: NodeChoices): Promise<Ports> => ({
  'http-port': await freePort(httpPort ?? 7400, httpPort ?? 7380),
  'peer-port': await freePort(peerPort ?? 7500, peerPort ?? 7480),
});

/** @throws CliError if all from `first` down to `last` are in use. */
async function freePort(first: number, last: number): Promise<number> {
  try {
    await checkFree([`127.0.0.1:${first}`, `0.0.0.0:${first}`]);
    return first;
  } catch (error) {
    if (first === last) throw error;
    return await freePort(first - 1, last);
  }
}

/** The settings of a node of `up` or `join`: tokens and TLS are on. It listens on loopback. */
export const machineKeys = (name: string, ports: Ports): NodeKeys =>
  mergedKeys({
    defaults: { name, ...ports, genesis: 'genesis.json', auth: 'token', 'http-tls-authority': authorityFile, role: 'auto', machine: name },
    env: {},
    flags: {},
  });

/** The settings with which a node listens on all addresses of the same family as this one. */
export function openKeys(address = ''): Partial<NodeKeys> {
  const everywhere = isIPv6(address) ? '::' : '0.0.0.0';
  return { 'http-host': everywhere, 'peer-host': everywhere };
}

/** The settings with which a node announces this address, and doesn't look for its own. */
export const advertisingKeys = (address: string, ports: Ports): Partial<NodeKeys> => ({
  'advertise-http': `https://${hostPort(address, ports['http-port'])}`,
  'advertise-peer': hostPort(address, ports['peer-port']),
});
