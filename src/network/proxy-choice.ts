import { BlockList, isIP } from 'node:net';
import type { Environment } from '../core/environment.ts';

// The variables mean what they mean to curl, and so to git: https://curl.se/docs/manpage.html#ENVIRONMENT

const firstOf = (env: Environment, ...names: readonly string[]): string =>
  names.map((name) => env[name]?.trim() ?? '').find((value) => value !== '') ?? '';

/** The host of a URL, without the brackets of IPv6 and without a final dot. */
export const bareHost = (host: string): string => host.toLowerCase().replaceAll(/^\[|]$|\.$/g, '');

/** The proxy for a URL. Plain http has none, because the proxy would see its key. A SOCKS proxy counts as none. */
export function proxyFor(url: URL, env: Environment): URL | undefined {
  const named = firstOf(env, 'https_proxy', 'HTTPS_PROXY', 'all_proxy', 'ALL_PROXY');
  if (url.protocol !== 'https:' || named === '') return undefined;
  const exceptions = firstOf(env, 'no_proxy', 'NO_PROXY').split(/[\s,]+/);
  if (exceptions.some((each) => isException(each, url))) return undefined;
  // To `URL`, the backslash of `DOMAIN\user` would end the host.
  const text = (named.includes('://') ? named : `http://${named}`).replaceAll('\\', '%5C');
  if (/^socks/i.test(text)) return undefined;
  // The message lacks the value, which may have a password.
  if (!/^https?:/i.test(text) || !URL.canParse(text))
    throw Object.assign(new Error('HTTPS_PROXY is no URL such as http://HOST:PORT'), { code: 'PROXY_NOTFOUND' });
  return new URL(text);
}

/** An entry is `*`, a domain with its subdomains, an address, or a range of addresses. It may end with a port. */
function isException(entry: string, { hostname, port }: URL): boolean {
  const [, place = entry, ownPort] = /^(\[.*]|[^:]*):(\d+)$/.exec(entry) ?? [];
  if (ownPort !== undefined && ownPort !== (port || '443')) return false;
  const host = bareHost(hostname);
  const [name = '', bits] = bareHost(place).split('/');
  if (name === '*') return true;
  if (isIP(host) === 0) return name !== '' && `.${host}`.endsWith(`.${name.replace(/^\*?\./, '')}`);
  const [family, length] = isIP(host) === 4 ? (['ipv4', 32] as const) : (['ipv6', 128] as const);
  if (isIP(name) !== isIP(host) || !/^\d+$/.test(bits ?? '0') || Number(bits) > length) return false;
  const range = new BlockList();
  range.addSubnet(name, Number(bits ?? length), family);
  return range.check(host, family);
}
