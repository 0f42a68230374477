import type { TaskSource } from '../../core/source.ts';
import { failedWith } from '../answers.ts';
import type { WriteOptions } from '../types.ts';
import type { Requester } from './requester.ts';

interface SourceBinding {
  readonly outcome: 'here' | 'elsewhere' | 'unserved';
  readonly source: Omit<TaskSource, 'commit'> & { readonly commit?: string };
  readonly race?: string;
}

/** Each call waits out an outage. It returns undefined if the cluster has a state version without sources. */
export function sourceCalls(via: Requester) {
  const post = <Answer>(id: string, path: string, body: object, options: WriteOptions): Promise<Answer | undefined> =>
    via.patiently(options.signal, () =>
      via.send<Answer>('POST', `/v1/tasks/${encodeURIComponent(id)}/${path}`, body, options).catch((error: unknown) => {
        if (failedWith(error, 'not_found', 'upgrade_unfinished')) return undefined;
        throw error;
      }),
    );
  return {
    bind: (id: string, body: { readonly fence: number; readonly offer: TaskSource }, options: WriteOptions) =>
      post<SourceBinding>(id, 'source', body, options),
    reportFailure: (id: string, body: { readonly fence: number; readonly commit: string }, options: WriteOptions) =>
      post<unknown>(id, 'base-failure', body, options),
  };
}
