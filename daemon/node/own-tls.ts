import { createPrivateKey, X509Certificate } from 'node:crypto';
import type { Authority } from '../../src/api/port/authority.ts';
import type { Tls } from '../../src/api/port/client-port.ts';
import { dayMs } from '../../src/core/time.ts';
import { readSettings } from '../cli/user-file.ts';
import { bareHostOf, isWildcard } from './addresses.ts';
import type { NodeSettings } from './config.ts';
import { interfaceAddresses, machineNames } from './machine-addresses.ts';

// With `http-tls-authority`, a node issues its own certificate. That needs neither a majority nor room on the disk,
// because the certificate stays in memory.

export type HostSettings = Partial<Pick<NodeSettings, 'httpHost' | 'httpAllowedHosts' | 'advertiseHttp'>> & {
  /** The URL that the genesis has for this node. */
  readonly foundingHttp?: string | undefined;
};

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

function hostsOf({ httpHost = 'localhost', httpAllowedHosts = [], advertiseHttp, foundingHttp }: HostSettings): readonly string[] {
  const advertised = [advertiseHttp, foundingHttp].flatMap((url) => (url === undefined ? [] : bareHostOf(url)));
  const named = [...httpAllowedHosts, ...advertised, ...(isWildcard(httpHost) ? [] : [httpHost])];
  const hosts = ['localhost', '127.0.0.1', '::1', ...machineNames(), ...named, ...interfaceAddresses()];
  return [...new Set(hosts.filter((host) => /^[\w.:-]+$/.test(host)).map((host) => host.toLowerCase()))].toSorted();
}
