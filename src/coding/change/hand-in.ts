import { type Change, changeFiles } from '../../contract/coding/change.ts';
import { QuorateError } from '../../core/errors.ts';
import { isTemporary } from '../../core/retry.ts';
import type { Execution } from '../../executor/execution/execution.ts';
import type { CommandEnd } from './flag-command.ts';

/** Attaches the files of a change. If its queue keeps none, the task still ends, because git has the work. */
export async function handIn(
  { context, note }: Execution,
  change: Change,
  patch: Uint8Array | undefined,
  check: CommandEnd | undefined,
  resolution?: Uint8Array,
): Promise<void> {
  const inGit = `only git has it, in ${change.branch ?? change.commit}`;
  if (patch === undefined) note(`the diff is over 8 MiB, so ${inGit}`);
  const log = [check?.output.trimEnd(), check?.failure].filter(Boolean).join('\n');
  try {
    if (patch !== undefined) await context.attach(changeFiles.patch, patch);
    if (resolution !== undefined) await context.attach(changeFiles.resolution, resolution);
    if (log !== '') await context.attach(changeFiles.check, `${log}\n`);
    // Last, because readers take it as the sign that the others are there.
    await context.attach(changeFiles.facts, JSON.stringify(change));
  } catch (error) {
    if (!(error instanceof QuorateError) || isTemporary(error) || context.signal.aborted) throw error;
    note(`the diff is not attached, so ${inGit}: ${error.message}`);
  }
}
