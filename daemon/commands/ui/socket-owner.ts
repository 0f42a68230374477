import { existsSync, readFileSync } from 'node:fs';
import type { Socket } from 'node:net';

const hexOf = (port = 0): string => `:${port.toString(16).toUpperCase().padStart(4, '0')}`;

/**
 * Whether another user has made this connection on loopback. Only Linux tells, in the tables of proc_net(5). Root is
 * no other user: it can read the token anyway, and WSL passes the connections of Windows on as root.
 */
export const isOfAnotherUser = ({ localPort, remotePort }: Socket): boolean =>
  ['/proc/net/tcp', '/proc/net/tcp6']
    .flatMap((table) => (existsSync(table) ? readFileSync(table, 'latin1').split('\n') : []))
    .some((row) => {
      const [, from = '', to = '', , , , , uid] = row.trim().split(/ +/);
      return from.endsWith(hexOf(remotePort)) && to.endsWith(hexOf(localPort)) && ![0, process.getuid?.()].includes(Number(uid));
    });
