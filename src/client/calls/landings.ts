import { lookupsMs } from '../../core/landing.ts';
import type { HttpQuery } from '../link/http-options.ts';
import type { Requester } from './requester.ts';

const pathOf = (id: string, rest: string): string => `/v1/tasks/${encodeURIComponent(id)}/${rest}`;

/** Each call waits out an outage. The caller checks the answers, because this library loads no schemas. */
export const landingCalls = (via: Requester) => ({
  read: (id: string, what: 'landing' | 'change' | 'change/fate', query: HttpQuery, signal: AbortSignal): Promise<unknown> =>
    via.patiently(signal, () => via.get(pathOf(id, what), { signal, timeoutMs: via.timeoutMs + lookupsMs }, query)),
  send: (id: string, what: 'progress' | 'returns' | 'prune', body: object, signal: AbortSignal): Promise<unknown> =>
    via.patiently(signal, () => via.send('POST', pathOf(id, `landing/${what}`), body, { signal })),
});
