import { once } from 'node:events';
import { connect } from 'node:net';
import { localNetworkHint } from '../../client/link/local-network.ts';
import { codeOf } from '../../core/errors.ts';

/** Leaves time for two lost packets. */
export const dialMs = 4000;

const causes: Readonly<Record<string, string>> = {
  ECONNREFUSED: 'the connection is refused, so the port is closed',
  ABORT_ERR: `no answer within ${dialMs / 1000} s, so the machine is off or a firewall has closed the port`,
  EHOSTUNREACH: 'the machine is unreachable',
  ENETUNREACH: 'its network is unreachable',
  ENOTFOUND: 'the host name is unknown',
};

/** Says in words why a connection has failed. */
export const dialFailureOf = (error: unknown): string =>
  `${causes[codeOf(error)] ?? `the connection fails with ${codeOf(error)}`}${localNetworkHint(error)}`;

/** Connects to a TCP port and sends nothing. Returns why that fails, or undefined if the port is open. */
export async function whyClosed(host: string, port: number): Promise<string | undefined> {
  const socket = connect({ host, port, signal: AbortSignal.timeout(dialMs) });
  return await once(socket, 'connect')
    .then(() => undefined, dialFailureOf)
    .finally(() => socket.destroy());
}
