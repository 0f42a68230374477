import type { WriteOptions } from '../types.ts';
import type { Requester } from './requester.ts';

interface NewVote {
  readonly kind: string;
  readonly subject: string;
  readonly payload: string;
  readonly timeoutMs: number;
  readonly validMs: number;
}

export const voteCalls = (via: Requester) => ({
  open: (vote: NewVote, options: WriteOptions) => via.send<{ id: string }>('POST', '/v1/votes', vote, options),
  /** Sends an empty list, which opens nothing, but needs the same rights. */
  checkRights: (options: WriteOptions) => via.send<unknown>('POST', '/v1/votes', [], options),
});
