import type { TaskSource } from '../../core/source.ts';
import type { WriteOptions } from '../types.ts';
import type { Requester } from './requester.ts';

interface SourceBinding {
  readonly outcome: 'here' | 'elsewhere' | 'unserved';
  readonly source: Omit<TaskSource, 'commit'> & { readonly commit?: string };
  readonly race?: string;
}

/** Each call waits out an outage. */
export function sourceCalls(via: Requester) {
  const post = <Answer>(id: string, path: string, body: object, options: WriteOptions): Promise<Answer> =>
    via.patiently(options.signal, () => via.send<Answer>('POST', `/v1/tasks/${encodeURIComponent(id)}/${path}`, body, options));
  return {
    bind: (id: string, body: { readonly fence: number; readonly offer: TaskSource }, options: WriteOptions) =>
      post<SourceBinding>(id, 'source', body, options),
    reportFailure: (id: string, body: { readonly fence: number; readonly commit: string }, options: WriteOptions) =>
      post<unknown>(id, 'base-failure', body, options),
  };
}
