import { createSocket } from 'node:dgram';
import { join } from 'node:path';
import { putFile, sh } from './programs.ts';
import { state } from './state.ts';

/** The address of the router, as containers see it. */
export const gateway = '10.244.0.1';

/** The IPv4 addresses of a name; undefined if there is no such name. */
export type Resolver = (name: string) => readonly string[] | undefined;

const headerBytes = 12;

/** The answer to a DNS query with one question (RFC 1035 §4.1). */
function answerTo(query: Buffer, resolve: Resolver): Buffer {
  const labels: string[] = [];
  let at = headerBytes;
  for (let length = query.readUInt8(at); length > 0; length = query.readUInt8(at)) {
    labels.push(query.toString('latin1', at + 1, at + 1 + length));
    at += length + 1;
  }
  const found = resolve(labels.join('.').toLowerCase());
  const asksForIpv4 = query.readUInt16BE(at + 1) === 1;
  const addresses = asksForIpv4 ? (found ?? []) : [];
  const header = Buffer.from([...query.subarray(0, 2), 0x85, found === undefined ? 0x83 : 0x80, 0, 1, 0, addresses.length, 0, 0, 0, 0]);
  const records = addresses.map((ip) => Buffer.from([0xc0, headerBytes, 0, 1, 0, 1, 0, 0, 0, 30, 0, 4, ...ip.split('.').map(Number)]));
  return Buffer.concat([header, query.subarray(headerBytes, at + 5), ...records]);
}

function serveDns(address: string, resolve: Resolver): void {
  const socket = createSocket('udp4');
  socket.on('message', (query, from) => socket.send(answerTo(query, resolve), from.port, from.address, () => {}));
  socket.bind(53, address);
}

/**
 * Makes this network namespace the router between all containers. An address that no container has is silent. The
 * namespace is also the operator's machine, whose own resolver knows no name of the cluster.
 */
export function startRouter(resolve: Resolver): void {
  sh(`ip link set lo up; ip addr add ${gateway}/32 dev lo; ip route add blackhole 10.244.0.0/16
    echo 1 > /proc/sys/net/ipv4/ip_forward
    mount --bind ${putFile(join(state, 'resolv.conf'), 'nameserver 127.0.0.1\n')} /etc/resolv.conf`);
  serveDns(gateway, resolve);
  serveDns('127.0.0.1', () => undefined);
}
