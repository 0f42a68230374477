import type { Surroundings } from '../../../../sim/what-if/cluster.ts';
import { usageError } from '../../../cli/errors.ts';

export interface WhatIfFlags extends Surroundings {
  readonly nodes?: number;
  readonly seeds?: number;
  readonly seed?: number;
  readonly calm?: number;
  readonly strategy?: string;
  readonly lease?: number;
  readonly loseAgent?: readonly { readonly agent: string; readonly afterMs: number }[];
  readonly from?: number;
  readonly to?: number;
}

export const surroundingFlags = ['heartbeat', 'election', 'rtt', 'loss', 'fsync'] as const;

/** @throws CliError for any other flag, because it would have no effect. */
export function allowOnly(flags: WhatIfFlags, allowed: readonly (keyof WhatIfFlags)[], what: string): void {
  const other = Object.keys(flags).find((flag) => !allowed.some((name) => name === flag));
  if (other === undefined) return;
  const flag = other.replace(/[A-Z]/, (letter) => `-${letter.toLowerCase()}`);
  throw usageError(`--${flag} has no effect on ${what}`, '`quorate sim what-if --help` says which flags fit which source');
}
