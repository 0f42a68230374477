import { InvalidArgumentError } from 'commander';
import { dayMs } from '../../src/core/time.ts';

const form = /^(?:(\d{4}-\d\d-\d\d|today|tomorrow)[t\s]*)?(?:(\d\d?):(\d\d)(:\d\d(?:\.\d+)?)?\s*(z|utc|[+-]\d\d:?\d\d)?)?$/;

const minuteMs = 60_000;

/** The offset of this machine's time zone from UTC at a time. `Temporal` would take a `TZ` such as `JST-9` for UTC. */
const localOffsetMs = (unixMs: number): number => -new Date(unixMs).getTimezoneOffset() * minuteMs;

/**
 * Reads `2027-03-04 22:00`, `tomorrow 8:00` or `22:00`, which is the next such time. Without an offset, it is the time
 * of this machine's zone. Returns it in UTC.
 *
 * @throws InvalidArgumentError if it means no time, or two.
 */
export function startTime(text: string, nowMs = Date.now()): string {
  const [whole, day, hour = '0', minute = '00', second = '', zone] = form.exec(text.trim().toLowerCase()) ?? [];
  if (!whole)
    throw new InvalidArgumentError('Expected a time such as 22:00, tomorrow 8:00, or with the year first 2027-03-04T22:00+01:00.');
  const offsetAt = zone === undefined ? localOffsetMs : () => -Date.parse(`1970-01-01T00:00${/\d/.test(zone) ? zone : 'Z'}`);
  if (Number.isNaN(offsetAt(nowMs))) throw new InvalidArgumentError(`There is no offset ${zone}.`);
  const time = `${hour.padStart(2, '0')}:${minute}${second}`;
  const clockIn = (days: number): string => new Date(nowMs + offsetAt(nowMs) + days * dayMs).toISOString();
  const isTomorrow = day === 'tomorrow' || (day === undefined && time < clockIn(0).slice(11, 11 + time.length));
  const date = day !== undefined && /\d/.test(day) ? day : clockIn(isTomorrow ? 1 : 0).slice(0, 10);
  const clockMs = Date.parse(`${date}T${time}Z`);
  if (Number.isNaN(clockMs) || !new Date(clockMs).toISOString().startsWith(date))
    throw new InvalidArgumentError(`There is no ${date} ${time}.`);
  const offsets = new Set([offsetAt(clockMs - dayMs), offsetAt(clockMs + dayMs)]);
  const [offset, another] = [...offsets].filter((each) => offsetAt(clockMs - each) === each);
  if (offset !== undefined && another === undefined) return new Date(clockMs - offset).toISOString();
  const change = offset === undefined ? 'skip' : 'repeat';
  throw new InvalidArgumentError(`The clocks ${change} ${time} on ${date}; add an offset such as +01:00.`);
}
