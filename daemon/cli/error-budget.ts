import { InvalidArgumentError } from 'commander';

// An objective of 0.9999 allows the cluster to be without writes for 0.0001 of a month. That time is the error budget.

/** 30 days. */
const monthMs = 30 * 86_400_000;

export const defaultObjective = 0.9999;

/** Time without writes that the objective allows in a month. */
export const budgetMs = (objective: number): number => Math.round((1 - objective) * monthMs);

/** Share of a month's budget that this time without writes costs: 1 is all of it. */
export const budgetShare = (downMs: number, objective: number): number => downMs / budgetMs(objective);

/** Number of such events that fit into a month's budget; null for one that costs nothing. */
export const eventsThatFit = (downMs: number, objective: number): number | null =>
  downMs > 0 ? Math.floor(budgetMs(objective) / downMs) : null;

/** Writes a share as a percentage with at most this many significant digits: `0.0579 %`. */
export const percentText = (share: number, digits = 3): string =>
  `${(100 * share).toLocaleString('en-US', { maximumSignificantDigits: digits, useGrouping: false })} %`;

/** For commander: `5%` or `5` as the share 0.05, within limits in percent. */
export const percentFrom =
  (least: number, most: number) =>
  (text: string): number => {
    const percent = Number(/^(\d+(?:\.\d+)?) ?%?$/.exec(text)?.[1]);
    if (!(percent >= least && percent <= most)) throw new InvalidArgumentError(`Expected a percentage from ${least}% to ${most}%.`);
    // 99.99 / 100 is 0.9998999999999999.
    return Number((percent / 100).toPrecision(12));
  };

/** For commander: an objective such as `99.99%`. */
export const objectivePercent = percentFrom(50, 99.9999);
