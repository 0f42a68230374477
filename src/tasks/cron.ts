import { Cron, CronPattern } from 'croner';
import { dateAt } from '../core/dates.ts';

/** The longest time between dates of a pattern without years: 29 February on one day of the week. */
const maxGapYears = 40;

/**
 * The first date after `ts` of a pattern that a client gave; undefined if the next 40 of its years have none.
 *
 * @throws Error if the pattern or the time zone is not valid.
 */
export function firstDateOf(given: { readonly cron: string; readonly tz: string }, ts: number): number | undefined {
  const dates = new CronDates(given);
  const fields = given.cron.trim().split(/\s+/);
  // A name, such as @daily.
  if (fields.length < 5) return dates.after(ts);
  // If no day fits, croner goes through up to 8,000 years, which takes seconds. In the west it may still be last year.
  const lastYear = dateAt(ts).getUTCFullYear() - 1;
  const years = new CronPattern(given.cron).year.flatMap((isNamed, year) => (isNamed && year >= lastYear ? [year] : []));
  if (years.length === 0) return undefined;
  const soon = [...(fields.length === 5 ? ['0'] : []), ...fields.slice(0, 6), years.slice(0, maxGapYears + 2).join()].join(' ');
  return new CronDates({ cron: soon, tz: given.tz }).after(ts);
}

/** The dates of a schedule. Time zones differ between versions of Node, so `apply` never computes one. */
export class CronDates {
  readonly #cron: Cron;

  /** @throws Error if the pattern or the time zone is not valid. */
  constructor({ cron, tz }: { readonly cron: string; readonly tz: string }) {
    // With a colon, croner would read the pattern as one date.
    if (cron.includes(':')) throw new RangeError('the pattern must have five or six fields, like 0 2 * * *');
    this.#cron = new Cron(cron, { timezone: new Intl.DateTimeFormat('en', { timeZone: tz }).resolvedOptions().timeZone });
  }

  /** The first date after `ts`; undefined if there is none. */
  after(ts: number): number | undefined {
    // In the hour that clocks repeat, the same local time may lie before `ts`.
    for (const from of [ts, ts + 1_800_000, ts + 3_600_000]) {
      const next = this.#cron.nextRun(dateAt(from))?.getTime();
      if (next === undefined || next > ts) return next;
    }
    return undefined;
  }

  /** The last date up to `ts`, given one such date. Halves the time between them, because it may be years. */
  lastUntil(known: number, ts: number): number {
    let [last, from, to] = [known, known, ts];
    while (from < to) {
      // The first probe ends the search if no date was missed.
      const middle = from === known ? from : Math.floor((from + to) / 2);
      const next = this.after(middle);
      if (next !== undefined && next <= ts) [last, from] = [next, next];
      else to = middle;
    }
    return last;
  }
}
