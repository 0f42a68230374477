import type { Execution } from '../../executor/execution/execution.ts';
import { briefReasonOf } from '../change/flag-command.ts';
import { runFreshCheck, type CheckOutcome, undisturbed } from '../change/fresh-check.ts';
import type { ChangeParts } from '../change/options.ts';

/** `flake` is the failure of a check that has passed when it was repeated. */
export type RepeatedCheck = CheckOutcome & { readonly flake?: string | undefined };

/** Checks a commit for a landing. A failed check is repeated, because it costs less than a tool's turn and a review. */
export async function repeatedCheck(parts: ChangeParts, execution: Execution, commit: string, base: string): Promise<RepeatedCheck> {
  const attempt = (): Promise<CheckOutcome> => runFreshCheck(parts, execution, { commit, base, shownFolder: '.', upTo: 'check' });
  const first = await undisturbed(parts, execution, attempt);
  if (first.failure === undefined) return first;
  execution.note(`the check of ${commit.slice(0, 12)} has failed, and is repeated`);
  return { ...(await undisturbed(parts, execution, attempt)), flake: briefReasonOf(first) };
}
