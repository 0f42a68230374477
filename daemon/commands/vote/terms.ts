import type { Command } from 'commander';
import { durationFrom, list, wholeNumber } from '../../cli/arguments.ts';

// The flags that `vote` and `step vote` share. A step must not load the client library for them.

/** Adds the flags that say what a vote asks. */
export const withVoteTerms = (command: Command, usualTime: string): Command =>
  command
    .option('--kind <kind>', 'kind of decision, which selects the policy of the nodes (default decision)')
    .option('--payload <text>', 'what is voted on, at most 64 KiB: text, @file, or - for stdin')
    .option('--options <list>', 'comma-separated options (default approve,reject)', list)
    .option('--min-support <n>', 'ballots that an option needs to win (default the quorum)', wholeNumber(1, 128))
    .option('--open-for <duration>', `time to vote (default ${usualTime})`, durationFrom('100ms', '7d'));

const approval = /^(approved?|accept(ed)?|yes)$/i;
const rejection = /^(reject(ed)?|no|deny|denied|declined?|veto)$/i;

/**
 * Whether a script must stop after this option has won. A vote that can be approved has no other success. A choice
 * among other options, such as `blue,green`, has done its work with any winner.
 */
export const isRejection = (winner: string, options: readonly string[]): boolean =>
  options.some((option) => approval.test(option)) ? !approval.test(winner) : rejection.test(winner);
