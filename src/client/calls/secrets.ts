import type { ClusterHttp } from '../link/http.ts';
import type { MemberSource, SecretRequest } from './sealing.ts';

/** The client's calls about secrets. The first one loads the code that encrypts. `nodes` reach one node each. */
export const secretCalls = (http: ClusterHttp, endpoints: readonly string[], nodes: () => readonly ClusterHttp[]) => ({
  /**
   * Encrypts and stores a value. `genesis`, from a source you trust, proves who the members are. Only
   * nodes on this machine need none.
   */
  put: async (name: string, value: string, options: Omit<MemberSource, 'nodes'> = {}) => {
    const { checkOwnNodes, putSecret } = await import('./sealing.ts');
    if (options.genesis === undefined) checkOwnNodes(endpoints);
    return await putSecret(http, name, value, { ...options, nodes: nodes() });
  },
  /** Opens the vote on reading a secret. Keep the result to yourself: it contains the private key that reads it. */
  ask: async (name: string, options: { readonly openForMs?: number } = {}): Promise<SecretRequest> =>
    (await import('./sealing.ts')).askForSecret(http, name, options.openForMs),
  /** Returns the value once the members have approved the request. Waits for that up to `waitMs`. */
  read: async (request: SecretRequest, options: { readonly waitMs?: number } = {}): Promise<string> =>
    (await import('./sealing.ts')).readSecret(http, request, options.waitMs),
});
