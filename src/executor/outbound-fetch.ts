import { once } from 'node:events';
import { type HttpsOptions, secureFetch } from '../client/link/secure-fetch.ts';
import type { Environment } from '../core/environment.ts';
import { proxyFor } from '../network/proxy-choice.ts';
import { TunnelAgent } from '../network/tunnel-agent.ts';

type Fetch = ReturnType<typeof secureFetch>;

/**
 * `secureFetch` for servers outside the cluster. It tunnels https through the proxy of the environment, so that the
 * proxy sees only a host and a port. It follows no redirect.
 */
export function outboundFetch(env: Environment, options: Pick<HttpsOptions, 'timeout' | 'maxTextBytes'>): Fetch {
  const direct = secureFetch(options);
  let tunnelled: Fetch | undefined;
  return async (url, init) => {
    const proxy = proxyFor(new URL(url), env);
    if (proxy === undefined) return await direct(url, init);
    tunnelled ??= secureFetch(options, new TunnelAgent(proxy, options.timeout));
    // Node.js reports the abort of a request only once the request has its socket.
    const answered = new AbortController();
    const aborted = once(init.signal, 'abort', { signal: answered.signal }).then(() => Promise.reject(init.signal.reason));
    return await Promise.race([tunnelled(url, init), aborted]).finally(() => answered.abort());
  };
}
