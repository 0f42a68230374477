import { type HttpsOptions, secureFetch } from '../../client/link/secure-fetch.ts';
import type { Tls } from './client-port.ts';

export type Fetch = ReturnType<typeof secureFetch>;

/** Asks other nodes, and shows this node's latest certificate to those that want one. */
export function fetchAs(tlsNow: () => Tls | undefined, options: HttpsOptions = {}): Fetch {
  let last: { readonly tls: Tls | undefined; readonly fetch: Fetch } | undefined;
  return (url, init) => {
    const tls = tlsNow();
    if (last === undefined || last.tls !== tls)
      last = { tls, fetch: secureFetch({ ca: tls?.authority?.cert, ...options, cert: tls?.cert.toString(), key: tls?.key.toString() }) };
    return last.fetch(url, init);
  };
}
