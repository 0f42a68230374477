import { type Command, InvalidArgumentError } from 'commander';
import { endStates } from '../../../src/contract/history.ts';
import { isBareNumber } from '../../../src/core/quantities.ts';
import { dayMs } from '../../../src/core/time.ts';
import { durationMs, keyword, someOf, somePairs } from '../../cli/arguments.ts';
import { startTime } from '../../cli/start-time.ts';

/**
 * Reads `12h`, which is so long ago, `22:00`, which is the last such time, `yesterday 18:00`, `now`, or a date. Returns
 * Unix milliseconds. @throws InvalidArgumentError
 */
export function pastTime(text: string, nowMs = Date.now()): number {
  if (keyword(text) === 'now') return nowMs;
  if (/^\d{13}$/.test(text)) return Number(text);
  // It may be days, a year, or Unix seconds.
  const agoMs = isBareNumber(text) ? undefined : durationMs(text.replace(/\s+ago$/i, ''));
  if (agoMs !== undefined) return Math.max(0, nowMs - agoMs);
  if (!/^\s*(\d{4}-|\d\d?:|today|yesterday)/i.test(text))
    throw new InvalidArgumentError('Expected a duration such as 12h or 7d, or a time such as 22:00, yesterday or 2027-03-04T22:00+01:00.');
  return Math.max(0, Date.parse(startTime(text.replace(/yesterday/i, 'today'), /today/i.test(text) ? nowMs : nowMs - dayMs)));
}

/** Adds the flags of a `HistoryFilter`. */
export const withFilter = (command: Command): Command =>
  command
    .optionsGroup('Filters:')
    .option('--since <time>', 'only tasks that ended since then, such as 12h, 22:00 or 2027-03-04', (text) => pastTime(text))
    .option('--until <time>', 'only those that ended before then', (text) => pastTime(text))
    .option('--state <list>', `only those that ended so: ${endStates.join(', ')}`, someOf(endStates))
    .option('--queue <name>', 'only those of this queue')
    .option('--type <type>', 'only those of this type')
    .option('--agent <id>', 'only those that ended at this agent')
    .option('--label <pairs>', 'only those with these labels, as comma-separated name=value pairs', somePairs)
    .option('--correlation <id>', 'only those with this correlation')
    .option('--batch <id>', 'only those of this batch')
    .option('--prefix <prefix>', 'only those whose id begins with this')
    .option('--search <text>', 'only those with this in their id or title');
