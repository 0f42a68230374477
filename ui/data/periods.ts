import { dayMs } from '../../src/core/time.ts';
import { place } from './place.ts';
import { nodeMs } from './stream.ts';

const minuteMs = 60_000;
const hourMs = 3_600_000;

/** The periods that pages offer, by their names in the address. */
export const periods = new Map([
  ['1h', { words: 'hour', ms: hourMs }],
  ['12h', { words: '12 hours', ms: 12 * hourMs }],
  ['24h', { words: '24 hours', ms: dayMs }],
  ['7d', { words: '7 days', ms: 7 * dayMs }],
  ['30d', { words: '30 days', ms: 30 * dayMs }],
]);

/** The period of this page. */
export const shownPeriod = (usual = '24h'): string =>
  periods.has(place.value.query['last'] ?? '') ? (place.value.query['last'] ?? usual) : usual;

/** The time that a period's name or a date stands for. NaN if it is neither. */
export const timeOf = (text: string): number => {
  const period = periods.get(text);
  return period === undefined ? Date.parse(text) : nodeMs() - period.ms;
};

const stepsMs = [1000, 5000, 15_000, minuteMs, 5 * minuteMs, 15 * minuteMs, 30 * minuteMs, hourMs, 3 * hourMs, 12 * hourMs, dayMs];
const maxSteps = 61;

/** A time that is cut into the bars of a chart. */
export interface Steps {
  readonly since: number;
  readonly stepMs: number;
  readonly count: number;
}

/** Begins at a round time, so that bars keep their tasks from one read to the next. */
export function stepsBetween(fromMs: number, toMs: number): Steps {
  const stepMs = stepsMs.find((each) => each * maxSteps >= toMs - fromMs) ?? dayMs * Math.ceil((toMs - fromMs) / maxSteps / dayMs);
  const since = fromMs - (fromMs % stepMs);
  return { since, stepMs, count: Math.floor((toMs - since) / stepMs) + 1 };
}
