import type { Context } from './context.ts';
import { CliError, exitCodes } from './errors.ts';

/** The cells whose items lack in what a command has printed, with the reasons. */
const missing = new WeakMap<Context, Map<number, string>>();

export const noteMissing = (context: Context, cell: number, why: string): void =>
  void missing.set(context, (missing.get(context) ?? new Map<number, string>()).set(cell, why));

/** For the end of a command. @throws CliError if its output lacks the items of a cell. */
export function failIfMissing(context: Context): void {
  const cells = missing.get(context);
  if (cells === undefined) return;
  missing.delete(context);
  const what = `the items of cell ${[...cells.keys()].join(', ')} are missing: ${[...cells.values()][0]}`;
  throw new CliError(exitCodes.unavailable, what, 'run `quorate doctor`');
}
