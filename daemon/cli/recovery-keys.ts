import { type Command, Option } from 'commander';
import { majority } from '../../src/core/quorum.ts';
import type { RecoveryKeys } from '../../src/verify/promotion.ts';
import { list, wholeNumber } from './arguments.ts';
import { usageError } from './errors.ts';

export interface RecoveryFlags {
  readonly recoveryKeys?: readonly string[];
  readonly recoveryQuorum?: number;
}

const maxKeys = 99;

/** The options of a command that writes a genesis. */
export const withRecoveryOptions = (command: Command): Command =>
  command
    .option('--recovery-keys <ids>', 'comma-separated keys of the persons who sign a promotion, from `quorate dr keygen`', list)
    .option('--recovery-quorum <n>', 'signatures that a promotion needs (default and least: more than half)', wholeNumber(1, maxKeys));

/** The option of a command that makes a new cluster of an old state. */
export const earlierRecoveriesOption = (): Option =>
  new Option(
    '--earlier-recoveries <n>',
    'recoveries of clusters that were recovered after this state was written; fences continue above theirs (default 0)',
  ).argParser(wholeNumber(0, 7));

/** @throws CliError if the flags are wrong. */
export async function recoveryOf({ recoveryKeys: keys, recoveryQuorum }: RecoveryFlags): Promise<RecoveryKeys | undefined> {
  if (keys === undefined) {
    if (recoveryQuorum === undefined) return undefined;
    throw usageError('--recovery-quorum needs --recovery-keys', 'add them, or leave it out');
  }
  const { isPeerId } = await import('../../src/index.ts');
  const wrong = keys.findIndex((key) => !key.startsWith('12D3') || !isPeerId(key));
  // Not the text itself, which may be a private key.
  if (wrong >= 0) throw usageError(`--recovery-keys: number ${wrong + 1} is not the id of a key`, 'name what `quorate dr keygen` printed');
  if (new Set(keys).size < keys.length || keys.length > maxKeys)
    throw usageError(`--recovery-keys must name 1 to ${maxKeys} different keys`, 'name one for each person');
  const least = majority(keys.length);
  const quorum = recoveryQuorum ?? least;
  if (quorum < least || quorum > keys.length)
    throw usageError(
      `--recovery-quorum is ${quorum}; it must be ${least} to ${keys.length}`,
      'ask for more than half of the keys, so that two groups cannot each promote a node',
    );
  return { keys, quorum };
}
