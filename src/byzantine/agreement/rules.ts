import type { Value } from '../ballots/witness.ts';
import type { GroupSizes } from '../quorum.ts';
import type { Phase, Statement, Vote } from './statement.ts';
import { previousVote } from './statement.ts';

/** The newest statement of each member, by member index. */
export type Statements = readonly (Statement | undefined)[];

/**
 * The value that the sender voted for in this view and phase, if its statement says so. There is at most one, because
 * the statement's fields `current`, `frozen` and `previous` hold votes of different views.
 */
function voteIn(s: Statement, view: number, phase: Phase): Value | undefined {
  if (s.view === view) return s.current[phase];
  const last = s.frozen[phase];
  if (last?.view === view) return last.value;
  const before = previousVote(s, phase);
  return before?.view === view ? before.value : undefined;
}

/** True if a quorum voted for the value. An old statement still counts: votes below a member's view never change. */
export function isAccepted(statements: Statements, { quorum }: GroupSizes, view: number, phase: Phase, value: Value): boolean {
  let count = 0;
  for (const s of statements) if (s !== undefined && voteIn(s, view, phase) === value) count++;
  return count >= quorum;
}

/**
 * The highest view at which the statement *claims* `value`; it claims the value at every lower view too. Every value is
 * claimed at view 0. A value is claimed at a view r > 0 if one of these is true:
 * - The sender's last vote is in r or later, and is for `value`.
 * - The sender voted for two different values in r or later.
 */
export function claimsUpTo({ frozen, previous }: Statement, value: Value, phase: 0 | 1): number {
  const last = frozen[phase];
  return (last?.value === value ? last.view : previous[phase]?.view) ?? 0;
}

/**
 * The two phases that `isSafe` looks at, as indices from 0. A vote in the `decisive` phase may have led to a decision;
 * votes in the `claims` phase vouch for a value. A leader's proposal is checked by phases 3 and 2, and a member's first
 * vote by phases 4 and 1.
 */
export interface Level {
  readonly decisive: 2 | 3;
  readonly claims: 0 | 1;
}

export const toPropose: Level = { decisive: 2, claims: 1 };
export const toVote: Level = { decisive: 3, claims: 0 };

/**
 * True if no value other than `value` can have been decided below `view`. This looks only at statements made in exactly
 * this view. They must include a quorum, and there must be a lower view r2 for which:
 * - A quorum has no decisive vote at or after r2, except for `value` at r2.
 * - F+1 members claim `value` at r2.
 *
 * A higher r2 has fewer claims and fewer decisive votes after it. So only the highest r2 that F+1 members claim is
 * checked. r2 = 0 covers members that cast no decisive vote. The cost does not depend on the view numbers.
 */
export function isSafe(statements: Statements, { quorum, honestPart }: GroupSizes, view: number, value: Value, level: Level): boolean {
  if (view === 0) return true;
  const here: Statement[] = [];
  for (const s of statements) if (s?.view === view) here.push(s);
  if (here.length < quorum) return false;
  const claimed = nthHighest(
    here.map((s) => claimsUpTo(s, value, level.claims)),
    honestPart,
  );
  let count = 0;
  for (const { frozen } of here) {
    const last = frozen[level.decisive];
    if (last === undefined || last.view < claimed || (last.view === claimed && last.value === value)) count++;
  }
  return count >= quorum;
}

/** The `n`-th highest number, with n from 1; 0 if there are fewer. */
const nthHighest = (numbers: readonly number[], n: number): number => numbers.toSorted((a, b) => b - a)[n - 1] ?? 0;

/** R4 and R5: the highest view that this many members request, if it is above `view`. */
export function askedAbove(statements: Statements, members: number, view: number): number | undefined {
  let count = 0;
  for (const s of statements) if (s !== undefined && s.viewChange > view) count++;
  if (count < members) return undefined;
  return nthHighest(
    statements.map((s) => s?.viewChange ?? 0),
    members,
  );
}

/** R1: the highest view above `view` in which a quorum voted for one value in phase 1, 2 or 3. */
export function acceptedAbove(statements: Statements, sizes: GroupSizes, view: number): number | undefined {
  let highest: number | undefined;
  for (const s of statements) {
    // All frozen votes are below the sender's own view.
    if (s === undefined || s.view <= (highest ?? view)) continue;
    for (const phase of [0, 1, 2] as const) {
      const votes = [atView(s.view, s.current[phase]), s.frozen[phase], previousVote(s, phase)];
      for (const vote of votes) {
        if (vote === undefined || vote.view <= (highest ?? view)) continue;
        if (isAccepted(statements, sizes, vote.view, phase, vote.value)) highest = vote.view;
      }
    }
  }
  return highest;
}

/** R2: the value that a quorum voted for in this view and phase; there is at most one. */
export function acceptedIn(statements: Statements, sizes: GroupSizes, view: number, phase: Phase): Value | undefined {
  let tried: Value | undefined;
  for (const s of statements) {
    const value = s === undefined ? undefined : voteIn(s, view, phase);
    // Members mostly vote for the same value, so one count is usually enough.
    if (value === undefined || value === tried) continue;
    if (isAccepted(statements, sizes, view, phase, value)) return value;
    tried = value;
  }
  return undefined;
}

/**
 * R3: the decided values. A value is decided if a quorum voted for it in phase 4 of one view, or if F+1 members report
 * it as decided. `known` was decided before. There is more than one value only if more than F members are Byzantine.
 */
export function decisions(statements: Statements, sizes: GroupSizes, known?: Value): Value[] {
  const values = known === undefined ? [] : [known];
  // Members mostly report the same value, so it is counted once.
  let tried: Value | undefined = undefined;
  let triedView: number = 0;
  let triedWord: Value | undefined = undefined;
  const tryVote = (view: number, value: Value | undefined): void => {
    if (value === undefined || values.includes(value) || (value === tried && view === triedView)) return;
    tried = value;
    triedView = view;
    if (isAccepted(statements, sizes, view, 3, value)) values.push(value);
  };
  for (const s of statements) {
    if (s === undefined) continue;
    tryVote(s.view, s.current[3]);
    const last = s.frozen[3];
    if (last !== undefined) tryVote(last.view, last.value);
    const word = s.decided;
    if (word === undefined || word === triedWord || values.includes(word)) continue;
    triedWord = word;
    let count = 0;
    for (const other of statements) if (other?.decided === word) count++;
    if (count >= sizes.honestPart) values.push(word);
  }
  return values;
}

const atView = (view: number, value: Value | undefined): Vote | undefined => (value === undefined ? undefined : { view, value });
