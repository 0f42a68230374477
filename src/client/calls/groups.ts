import { inPath } from '../arguments.ts';
import type { GroupCheckpoint, ReadOptions, WriteOptions } from '../types.ts';
import type { Requester } from './requester.ts';

export interface GroupRecord {
  readonly name: string;
  readonly holder: string | null;
  readonly fence: number;
  readonly checkpoint?: GroupCheckpoint;
  readonly members: readonly { readonly id: string; readonly role?: 'primary' | 'backup' }[];
}

export const groupCalls = (via: Requester) => ({
  list: (options: ReadOptions = {}) => via.list<GroupRecord>('/v1/groups', options),
  get: (name: string, options: ReadOptions = {}) => via.send<GroupRecord>('GET', `/v1/groups/${inPath(name)}`, undefined, options),
  /** Gives the seat to a member. With `fence`, only if the seat has not moved since. */
  move: (name: string, to: string, { fence, ...options }: WriteOptions & { readonly fence?: number | undefined } = {}) =>
    via.send<GroupRecord>('POST', `/v1/groups/${inPath(name)}/move`, { to, fence }, options),
  /** For the holder: records where the state is saved. At most once a second. */
  checkpoint: (name: string, fence: number, checkpoint: GroupCheckpoint, options: WriteOptions = {}) =>
    via.send<GroupRecord>('POST', `/v1/groups/${inPath(name)}/checkpoint`, { ...checkpoint, fence }, options),
  /** For the holder: sends a change of the state to the other members. Best effort, up to 64 KiB of JSON. */
  sendState: (name: string, fence: number, seq: number, data: unknown, options: WriteOptions = {}) =>
    via.send<{ delivered: number; reachable: number }>('POST', `/v1/groups/${inPath(name)}/state`, { fence, seq, data }, options),
});
