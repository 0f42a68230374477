import type { NodeId } from '../core/ids.ts';

/** A voter, and the spare that takes its place. */
export interface Exchange {
  readonly old: NodeId;
  readonly new: NodeId;
}

const waits = [
  'advise',
  'voter_missed',
  'spare_not_ready',
  'layout_broken',
  'new_leader',
  'change_pending',
  'permit',
  'split',
  'vote',
  'refused',
] as const;
/** Autopilot can't go on without a person. */
const stops = ['no_spare', 'no_quorum', 'region_majority', 'too_many_changes', 'guard_lapsed'] as const;

/** Why autopilot acts or doesn't (docs/deploy.md, "Autopilot"). */
export const reasons = ['off', 'healthy', 'exchange', ...waits, ...stops] as const;
export type Reason = (typeof reasons)[number];

export const states = ['off', 'idle', 'acting', 'waiting', 'stopped'] as const;

export function stateOf(reason: Reason): (typeof states)[number] {
  if (reason === 'off') return reason;
  if (reason === 'healthy') return 'idle';
  if (reason === 'exchange') return 'acting';
  return stops.some((stop) => stop === reason) ? 'stopped' : 'waiting';
}

export interface Finding {
  readonly reason: Reason;
  /** The same for people, with the next step. */
  readonly detail: string;
  /** The exchange that autopilot makes, or would make without that reason. */
  readonly exchange?: Exchange | undefined;
}
