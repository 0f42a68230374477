import type { LogIndex } from '../core/ids.ts';

/** A snapshot file that was saved, or a drill that restored one. `ts` is the log's time of the report. */
export interface CopyReport {
  readonly ts: number;
  /** The log index and the state hash of the file; 0 and empty if a drill could not read it. */
  readonly index: LogIndex;
  readonly stateHash: string;
  /** Of a drill: how long it took, and how old the file was. */
  readonly tookMs: number;
  readonly ageMs: number;
}

/** A saved copy, a drill that passed, and one that failed. A drill that passes deletes the failure before it. */
export const reportKinds = ['copy', 'drill', 'failure'] as const;

/** The last report of each kind. */
export type Copies = Map<(typeof reportKinds)[number], CopyReport>;
