import { Cron, CronPattern } from 'croner';
import { BoundedMap } from '../core/bounded-map.ts';
import { dateAt, dayMs } from '../core/time.ts';

/** The longest time between dates of a pattern without years: 29 February on one day of the week. */
const maxGapYears = 40;

const yearOf = (ts: number): number => dateAt(ts).getUTCFullYear();

/** The last value of each field, from the seconds on. A week ends on Saturday, as in Kubernetes. */
const lastValues = [59, 59, 23, 31, 12, 6, 9999];

/** Writes each step from a single value, such as `5/15`, as a step through a range: `5-59/15`. */
function withClosedSteps(cron: string): string {
  const fields = cron.trim().split(/\s+/);
  const closed = fields.map((field, at) => field.replaceAll(/(?<=^|,)(\w+)\//g, `$1-${lastValues[fields.length === 5 ? at + 1 : at]}/`));
  return closed.every((field, at) => field === fields[at]) ? cron : closed.join(' ');
}

/** The usual names of time zones, by the given ones. There are some 600 zones. */
const zoneNames = new BoundedMap<string, string>(1000);

/** @throws RangeError if there is no such zone. */
function zoneNamed(given: string): string {
  const name = zoneNames.get(given) ?? new Intl.DateTimeFormat('en', { timeZone: given }).resolvedOptions().timeZone;
  zoneNames.set(given, name);
  return name;
}

/** The dates of a schedule. Time zones differ between versions of Node, so `apply` never computes one. */
export class CronDates {
  /** About how many years the searches have gone through. One takes up to a millisecond. */
  searchedYears = 0;
  readonly #given: string;
  readonly #timezone: string;
  /** 1 for each year that the pattern names. */
  readonly #years: Uint8Array;
  /** The parsed patterns of the last searches: one for the next date, and one for missed dates. */
  readonly #parsed = new BoundedMap<string, Cron>(2);

  /** @throws Error if the pattern or the time zone is not valid. */
  constructor({ cron, tz }: { readonly cron: string; readonly tz: string }) {
    // With a colon, croner would read the pattern as one date.
    if (cron.includes(':')) throw new RangeError('the pattern must have five or six fields, like 0 2 * * *');
    this.#given = withClosedSteps(cron);
    this.#timezone = zoneNamed(tz);
    this.#years = new Uint8Array(new CronPattern(this.#given).year);
  }

  /** The first date after `ts`; undefined if the next 40 of the pattern's years have none. */
  after(ts: number): number | undefined {
    const next = this.#next(this.#within(ts, Infinity), ts);
    this.searchedYears += next === undefined ? maxGapYears : Math.min(maxGapYears, yearOf(next) - yearOf(ts));
    return next;
  }

  /** The last date up to `ts`, given one such date. Halves the time between them, because it may be years. */
  lastUntil(known: number, ts: number): number {
    const cron = this.#within(known, ts);
    let last = known;
    let from = known;
    let to = ts;
    while (from < to) {
      // The first probe ends the search if no date was missed.
      const middle = from === known ? from : Math.floor((from + to) / 2);
      const next = this.#next(cron, middle);
      if (next !== undefined && next <= ts) {
        last = next;
        from = next;
      } else to = middle;
    }
    return last;
  }

  /** The pattern with only some of its years. If no day fits, croner goes through up to 8,000, which takes seconds. */
  #within(fromTs: number, toTs: number): Cron | undefined {
    const fields = this.#given.trim().split(/\s+/);
    // A name, such as @daily.
    if (fields.length < 5) return this.#parse(this.#given);
    const years: number[] = [];
    const lastYear = toTs === Infinity ? this.#years.length : yearOf(toTs + dayMs);
    // In the west it may still be last year, and in the east the next.
    for (let year = yearOf(fromTs - dayMs); year <= lastYear && years.length < maxGapYears + 2; year++)
      if (this.#years[year] === 1) years.push(year);
    if (years.length === 0) return undefined;
    return this.#parse([...(fields.length === 5 ? ['0'] : []), ...fields.slice(0, 6), years.join()].join(' '));
  }

  #parse(pattern: string): Cron {
    // Lists and ranges of hours run once each when clocks change, like a single hour.
    const cron = this.#parsed.get(pattern) ?? new Cron(pattern, { timezone: this.#timezone, fixedTimeRule: 'no-wildcard' });
    this.#parsed.set(pattern, cron);
    return cron;
  }

  #next(cron: Cron | undefined, ts: number): number | undefined {
    this.searchedYears++;
    // In the hour that clocks repeat, the same local time may lie before `ts`.
    for (const from of [ts, ts + 1_800_000, ts + 3_600_000]) {
      const next = cron?.nextRun(dateAt(from))?.getTime();
      if (next === undefined || next > ts) return next;
    }
    return undefined;
  }
}
