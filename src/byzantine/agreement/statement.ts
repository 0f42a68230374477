import type { Value } from '../ballots/witness.ts';

export interface Vote {
  readonly view: number;
  readonly value: Value;
}

/** The four phases of a view, as indices; the paper counts from 1. */
export type Phase = 0 | 1 | 2 | 3;

/** One value for each of the four phases, in order. */
export type OfPhase<T> = readonly [T, T, T, T];

/**
 * A member's complete position in one vote. A newer statement replaces all earlier ones, so lost, repeated or reordered
 * statements do no harm.
 */
export interface Statement {
  /** The sender's count of its starts, from 1. With `revision` it orders the statements of one sender. */
  readonly boot: number;
  /** Grows with every change, also across boots; from 0. */
  readonly revision: number;
  /** `view`: the sender's current view, from 0. Its votes in lower views are final. */
  readonly view: number;
  /** `vc`: the highest view that the sender requests; `view <= viewChange`. */
  readonly viewChange: number;
  /** `fr`: for each phase, its latest vote below `view`. */
  readonly frozen: OfPhase<Vote | undefined>;
  /** `pv`: for phases 1 and 2, its latest vote below `view` for a value other than the frozen one. */
  readonly previous: readonly [Vote | undefined, Vote | undefined];
  /** `cur`: its votes in `view`. */
  readonly current: OfPhase<Value | undefined>;
  /** `prop`: the value it proposes as the leader of `view`. */
  readonly proposed: Value | undefined;
  /** `dec`: the value it knows to be decided. */
  readonly decided: Value | undefined;
}

const none = [undefined, undefined, undefined, undefined] as const;

export const firstStatement = (boot: number): Statement => ({
  boot,
  revision: 0,
  view: 0,
  viewChange: 0,
  frozen: none,
  previous: [undefined, undefined],
  current: none,
  proposed: undefined,
  decided: undefined,
});

/** True if the sender made `a` after `b`. */
export const isNewer = (a: { boot: number; revision: number }, b: { boot: number; revision: number } | undefined): boolean =>
  b === undefined || a.boot > b.boot || (a.boot === b.boot && a.revision > b.revision);

/** Adds a vote in the current view. */
export const withVote = (statement: Statement, phase: Phase, value: Value): Statement => ({
  ...statement,
  current: replaced(statement.current, phase, value),
});

/** Moves the statement to a later view and freezes its votes. */
export function inView(statement: Statement, view: number): Statement {
  let { frozen, previous } = statement;
  for (const phase of phases) {
    const value = statement.current[phase];
    if (value === undefined) continue;
    const before = frozen[phase];
    if (phase < 2 && before !== undefined && before.value !== value) previous = phase === 0 ? [before, previous[1]] : [previous[0], before];
    frozen = replaced(frozen, phase, { view: statement.view, value });
  }
  return {
    ...statement,
    view,
    viewChange: Math.max(statement.viewChange, view),
    frozen,
    previous,
    current: none,
    proposed: undefined,
  };
}

/** The latest vote of the phase for a value other than the frozen one. It is kept only for phases 1 and 2. */
export const previousVote = ({ previous }: Statement, phase: Phase): Vote | undefined =>
  phase === 0 ? previous[0] : phase === 1 ? previous[1] : undefined;

const phases: readonly Phase[] = [0, 1, 2, 3];

const replaced = <T>([a, b, c, d]: OfPhase<T>, phase: Phase, to: T): OfPhase<T> => [
  phase === 0 ? to : a,
  phase === 1 ? to : b,
  phase === 2 ? to : c,
  phase === 3 ? to : d,
];

/** All values in the statement, at most 12. */
export function valuesOf({ frozen, previous, current, proposed, decided }: Statement): Set<Value> {
  const values = new Set<Value>();
  for (const vote of [...frozen, ...previous]) if (vote !== undefined) values.add(vote.value);
  for (const value of [...current, proposed, decided]) if (value !== undefined) values.add(value);
  return values;
}

/** The reason why no honest member sends this statement; undefined if one may. */
export function contradictionIn(statement: Statement, mayPropose: boolean): string | undefined {
  const { view, viewChange, frozen, previous, proposed } = statement;
  if (viewChange < view) return 'it requests a view below its own';
  if (frozen.some((vote) => vote !== undefined && vote.view >= view)) return 'a frozen vote is not older than its view';
  for (const [phase, vote] of previous.entries()) {
    const last = frozen[phase];
    if (vote === undefined) continue;
    if (last === undefined || vote.view >= last.view) return 'a previous vote is not older than the frozen vote';
    if (vote.value === last.value) return 'a previous vote has the same value as the frozen vote';
  }
  if (proposed !== undefined && (view === 0 || !mayPropose)) return 'it proposes a value but is not the leader';
  return undefined;
}

/** The reason why no honest member sends `after` after `before`; undefined if one may. */
export function regressionOf(before: Statement, after: Statement): string | undefined {
  if (after.view < before.view || after.viewChange < before.viewChange) return 'its view went backwards';
  if (before.decided !== undefined && after.decided !== before.decided) return 'a decision changed';
  const isSameView = after.view === before.view;
  if (isSameView && before.proposed !== undefined && after.proposed !== before.proposed) return 'a proposal changed';
  for (const phase of phases) {
    const value = before.current[phase];
    const last = after.frozen[phase];
    if (isSameView && value !== undefined && after.current[phase] !== value) return 'a vote changed';
    if (isSameView && !isSameVote(before.frozen[phase], last)) return 'a frozen vote changed';
    if (!isSameView && value !== undefined && !isKept({ view: before.view, value }, last)) return 'a vote was lost';
    if (!isSameView && !isKept(before.frozen[phase], last)) return 'a frozen vote was lost';
  }
  for (const phase of [0, 1] as const) {
    const earlier = before.previous[phase];
    const later = after.previous[phase];
    if (isSameView ? !isSameVote(earlier, later) : !isKept(earlier, later)) return 'a previous vote was lost';
  }
  return undefined;
}

const isSameVote = (a: Vote | undefined, b: Vote | undefined): boolean => a?.view === b?.view && a?.value === b?.value;

/** True if the later record of a vote is the same, or of a higher view. */
const isKept = (before: Vote | undefined, after: Vote | undefined): boolean =>
  before === undefined || (after !== undefined && after.view > before.view) || isSameVote(before, after);
