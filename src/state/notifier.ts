import type { LogIndex } from '../core/ids.ts';

export const receiverKinds = ['ntfy', 'slack', 'webhook'] as const;

export const notifierLimits = {
  urlLength: 1024,
  secretLength: 1024,
  minStallMs: 1000,
  maxStallMs: 86_400_000,
  failureLength: 200,
} as const;

/** The receiver of the summaries of batches, and how the last delivery went. */
export interface NotifierSetup {
  readonly kind: (typeof receiverKinds)[number];
  /** A secret, because it lets anyone post. */
  readonly url: string;
  /** The key of a webhook's signature, in base64. */
  readonly secret: string | undefined;
  readonly stalledAfterMs: number;
  /** The index of the command that made this setup. */
  readonly index: LogIndex;
  /** A batch that hasn't changed since this time gets no summary. */
  readonly sinceTs: number;
  readonly owesTest: boolean;
  readonly deliveredTs: number | undefined;
  /** The reason why the last try has failed, if it has. */
  readonly failure: string | undefined;
}

export interface NotifierTable {
  /** Undefined while summaries are turned off. */
  setup: NotifierSetup | undefined;
}
