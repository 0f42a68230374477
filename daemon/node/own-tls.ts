import { createPrivateKey, X509Certificate } from 'node:crypto';
import type { Authority } from '../../src/api/port/authority.ts';
import type { Tls } from '../../src/api/port/client-port.ts';
import { dayMs } from '../../src/state/bounds.ts';
import { readSettings } from '../cli/user-file.ts';
import { bareHostOf } from './addresses.ts';
import type { NodeSettings } from './config.ts';
import { interfaceAddresses, machineNames } from './machine-addresses.ts';

// With `http-tls-authority`, a node issues its own certificate. That needs neither a majority nor room on the disk,
// because the certificate stays in memory.

export type HostSettings = Partial<Pick<NodeSettings, 'httpAllowedHosts' | 'advertiseHttp'>>;

/** The latest certificate, and all that it depends on. */
let issued: { readonly basis: string; readonly tls: Tls } | undefined;

/** The node's certificate. It is the same object until the day changes, or a name or address of the machine. */
export async function ownTls(authorityPath: string, settings: HostSettings, nowMs = Date.now()): Promise<Tls> {
  const hosts = hostsOf(settings);
  const basis = JSON.stringify([authorityPath, hosts, Math.floor(nowMs / dayMs)]);
  if (issued?.basis === basis) return issued.tls;
  const authority = authorityOf(await readSettings(authorityPath));
  const { issueCertificate } = await import('./certificates.ts');
  issued = { basis, tls: await issueCertificate(authority, hosts, nowMs) };
  return issued.tls;
}

const authorityOf = (pem: string): Authority => ({
  cert: new X509Certificate(pem).toString(),
  key: createPrivateKey(pem).export({ type: 'pkcs8', format: 'pem' }),
});

function hostsOf({ httpAllowedHosts = [], advertiseHttp }: HostSettings): readonly string[] {
  const advertised = advertiseHttp === undefined ? [] : [bareHostOf(advertiseHttp)];
  const hosts = ['localhost', '127.0.0.1', '::1', ...machineNames(), ...httpAllowedHosts, ...advertised, ...interfaceAddresses()];
  return [...new Set(hosts.filter((host) => /^[\w.:-]+$/.test(host)).map((host) => host.toLowerCase()))].toSorted();
}
