import { execFileSync } from 'node:child_process';
import { expect } from 'chai';
import * as fc from 'fast-check';
import type * as Cron from '../../src/tasks/cron.ts';
import { expectStated, judged, seed } from './judged.ts';

const { CronDates } = await judged<typeof Cron>('src/tasks/cron');

const fromTs = Date.UTC(2027, 0, 1, 0, 0, 30);
const dateCount = 12;

/** The next dates of each pattern by Python's croniter; null if it refuses the pattern. */
function datesByCroniter(patterns: readonly string[]): readonly (readonly number[] | null)[] {
  const script = `
import json, sys
from croniter import croniter, CroniterError
def dates(pattern):
    try:
        cron = croniter(pattern, ${fromTs / 1000}.0, second_at_beginning=True)
        return [1000 * round(cron.get_next()) for _ in range(${dateCount})]
    except CroniterError:
        return None
json.dump([dates(each) for each in json.load(sys.stdin)], sys.stdout)`;
  return JSON.parse(
    execFileSync('python', ['-c', script], { input: JSON.stringify(patterns), env: { ...process.env, TZ: 'UTC' } }).toString(),
  );
}

function ourDates(cron: string): readonly (number | undefined)[] | null {
  try {
    const dates = new CronDates({ cron, tz: 'UTC' });
    let ts: number | undefined = fromTs;
    const found = Array.from({ length: dateCount }, () => (ts = ts && dates.after(ts)));
    return found[0] === undefined ? null : found;
  } catch {
    return null;
  }
}

function differencesIn(patterns: readonly string[]): string[] {
  const theirs = datesByCroniter(patterns);
  const dateText = (ts: number | undefined): string => (ts === undefined ? 'none' : new Date(ts).toISOString());
  return patterns.flatMap((cron, at) => {
    const ours = ourDates(cron);
    const first = Array.from({ length: dateCount }).findIndex((_, nth) => ours?.[nth] !== theirs[at]?.[nth]);
    return first < 0 ? [] : `${cron}: ${dateText(ours?.[first])}, and croniter has ${dateText(theirs[at]?.[first])}`;
  });
}

const field = (...forms: string[]) => fc.constantFrom('*', ...forms);
const drawn = fc
  .tuple(
    field('0', '59', '05', '*/5', '*/7', '0/5', '7/20', '10-20', '10-50/15', '0,30', '1,30/10', '*/1'),
    field('*', '0', '23', '*/6', '0/2', '9/5', '9-17', '8-18/4', '0,12', '1-3,22'),
    field('*', '*', '1', '15', '28', '1,15', '*/10', '1/7', '5/10', '1-7', 'L', '?'),
    field('*', '*', '1', '12', '*/3', '2/3', 'JAN', 'feb', 'MAR-MAY', 'JAN/6', 'Jun,Dec'),
    field('*', '*', '0', '7', '1-5', '5-7', 'MON', 'sun', 'MON-FRI', 'SAT,SUN', 'FRI-SUN', '*/2', '1/2', 'TUE/3', '?'),
  )
  .map((fields) => fields.join(' '));

describe('references: cron patterns, beside croniter', () => {
  it('give the same dates', async () => {
    const named = ['@yearly', '@annually', '@monthly', '@weekly', '@daily', '@midnight', '@hourly', '@reboot', '@every 5m'];
    const rare = [
      '0/15 * * * * *',
      ' 0  2\t* * * ',
      '0 0 * * 5#2',
      '0 0 29 2 *',
      '0 0 30 2 *',
      '60 * * * *',
      '*/0 * * * *',
      '* * * *',
      '0 0 0 * *',
    ];

    const differences = differencesIn([...named, ...rare, ...(await fc.sample(drawn, { seed, numRuns: 400 }))]);

    expect(differences.slice(0, 20), `${differences.length} differences`).to.deep.equal([]);
  });

  for (const [cron, words] of [
    ['*/90 * * * *', 'a step that is longer than its field'],
    ['0 22-2 * * *', 'a range that wraps'],
  ] as const)
    it(`differ for ${cron}, as the reference says`, () => {
      expect(differencesIn([cron])).to.have.length(1);
      expectStated('reference/scheduling.md', words);
    });
});
