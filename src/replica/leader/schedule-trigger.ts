import { BoundedMap } from '../../core/bounded-map.ts';
import type { LogIndex } from '../../core/ids.ts';
import { maxDateTs } from '../../state/bounds.ts';
import type { Command } from '../../state/commands.ts';
import type { Schedule } from '../../state/schedules.ts';
import { CronDates } from '../../tasks/cron.ts';

/** A date that the leader comes to later than this was missed. */
const missedMs = 60_000;
/** Limit of the schedules that fire in one heartbeat. */
const maxFired = 64;
/** Limit of the years in which one heartbeat looks for their dates. */
const maxSearchedYears = 192;
/** Limit of the patterns that stay parsed. Each takes 170 KB, because croner has a list of all years. */
const maxKeptPatterns = 100;

/** The leader's part of schedules: it computes the dates, and proposes each once it has come. */
export class ScheduleTrigger {
  /** Schedules whose next date is proposed. Each date that is applied replaces its schedule's record. */
  #proposed = new WeakSet<Schedule>();
  /** By time zone and pattern. */
  readonly #dates = new BoundedMap<string, CronDates>(maxKeptPatterns);

  maintain(schedules: Iterable<Schedule>, ts: number, propose: (command: Command) => LogIndex | undefined): void {
    const due = [...schedules].filter((each) => (each.nextTs ?? Infinity) <= ts && !this.#proposed.has(each));
    let searchedYears = 0;
    for (const schedule of due.toSorted((a, b) => (a.nextTs ?? 0) - (b.nextTs ?? 0)).slice(0, maxFired)) {
      const atTs = schedule.nextTs ?? 0;
      const dates = this.#datesOf(schedule);
      const yearsBefore = dates?.searchedYears ?? 0;
      const last = schedule.missed === 'all' ? atTs : (dates?.lastUntil(atTs, ts) ?? atTs);
      const dateTs = schedule.missed === 'none' && ts - last > missedMs ? undefined : last;
      const next = dates?.after(last) ?? Infinity;
      if (propose({ op: 'FireSchedule', schedule: schedule.name, atTs, dateTs, nextTs: next > maxDateTs ? undefined : next }) === undefined)
        return;
      this.#proposed.add(schedule);
      searchedYears += (dates?.searchedYears ?? 0) - yearsBefore;
      if (searchedYears >= maxSearchedYears) return;
    }
  }

  end(): void {
    this.#proposed = new WeakSet();
  }

  /** Undefined if this node can't read the pattern or the time zone. The schedule then ends, visibly. */
  #datesOf(schedule: Schedule): CronDates | undefined {
    const key = JSON.stringify([schedule.tz, schedule.cron]);
    try {
      const dates = this.#dates.get(key) ?? new CronDates(schedule);
      this.#dates.set(key, dates);
      return dates;
    } catch {
      return undefined;
    }
  }
}
