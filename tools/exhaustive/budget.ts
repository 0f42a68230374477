import { assert } from '../../src/core/assert.ts';

/** The events of which a history may have only a few. Deliveries of messages are free. */
export const events = ['timeouts', 'heartbeats', 'proposals', 'crashes', 'losses', 'changes', 'snapshots', 'sharedTurns'] as const;
export type Event = (typeof events)[number];

/** The bounds of one search. An event that is left out doesn't happen. */
export type Bounds = Readonly<Partial<Record<Event, number>>> & {
  /** Inputs that change a node, after the prepared situation. */
  readonly steps: number;
};

/** A count from 0 to 7 for each event, in four bits. The fourth bit catches the borrow of a subtraction. */
export type Budget = number;

const borrows = 0x8888_8888 | 0;

export const costOf = (event: Event): Budget => 1 << (4 * events.indexOf(event));

export function budgetOf(bounds: Bounds): Budget {
  assert(
    events.every((event) => (bounds[event] ?? 0) <= 7),
    'a count fits into three bits',
  );
  return events.reduce((sum, event) => sum + (bounds[event] ?? 0) * costOf(event), 0);
}

/** True if `budget` has at least as much of every event as `other`. */
export const affords = (budget: Budget, other: Budget): boolean => (((budget | borrows) - other) & borrows) === borrows;
