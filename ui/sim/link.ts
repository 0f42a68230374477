import { catalog } from './catalog.ts';

/** A run, as the address names it: `#scenario=split-brain&seed=42`. */
export interface Link {
  /** A name, or a whole text. */
  readonly scenario: string;
  readonly seed: string;
  /** The second at which the picture stands still. */
  readonly at?: string | undefined;
  /** The trace hash that the link's maker saw. */
  readonly trace?: string | undefined;
}

export const maxTextLength = 100_000;

/** A text has a space or a line break, and a name has none. */
export const isName = (scenario: string): boolean => !/\s/.test(scenario);

export function linkOf(hash: string): Link {
  const { scenario = 'split-brain', seed = '1', at, trace } = Object.fromEntries(new URLSearchParams(hash.slice(1)));
  return { scenario, seed, at, trace };
}

export const hashOf = (link: Link): string =>
  `#${new URLSearchParams(Object.entries(link).filter((entry): entry is [string, string] => entry[1] !== undefined)).toString()}`;

/** Says why the link can't be run. The worker reads the text. */
export function flawOf({ scenario, seed }: Link): string | undefined {
  if (!/^\d{1,10}$/.test(seed) || Number(seed) >= 2 ** 32) return `the seed must be a whole number from 0 to ${2 ** 32 - 1}`;
  if (scenario.length > maxTextLength) return `the scenario has ${scenario.length} characters; the limit is ${maxTextLength}`;
  if (isName(scenario) && !catalog.some(({ name }) => name === scenario))
    return `there is no scenario "${scenario.slice(0, 60)}"; choose one from the list`;
  return undefined;
}
