import type { ReadOptions, TaskSubmission, WriteOptions } from '../types.ts';
import type { Requester } from './requester.ts';

export interface RouteRule {
  readonly id: string;
  readonly when: Readonly<Record<string, string | { readonly re: string }>>;
  readonly to: string | readonly { readonly queue: string; readonly weight?: number }[];
  readonly by?: string;
}

export interface RouteTable {
  readonly rules: readonly RouteRule[];
  readonly version: number;
}

export const routeCalls = (via: Requester) => ({
  get: (options: ReadOptions = {}) => via.send<RouteTable>('GET', '/v1/routes', undefined, options),
  /** Replaces all rules. With `ifVersion`, only if that is still their version. */
  set: (rules: readonly RouteRule[], { ifVersion, ...options }: WriteOptions & { readonly ifVersion?: number | undefined } = {}) =>
    via.send<RouteTable>('PUT', '/v1/routes', { rules, ifVersion }, options),
  /** The queue that such a task would get. */
  test: (task: Partial<Pick<TaskSubmission, 'id' | 'type' | 'swarm' | 'key' | 'labels'>>, options: ReadOptions = {}) =>
    via.send<{ queue: string; rule: string | null }>('POST', '/v1/routes/test', task, options),
});
