import { type Random, sample } from '../../../src/core/random.ts';

/** The features from which a mix is made. */
const features = [
  'agreement',
  'approvals',
  'batch budgets',
  'batch pauses',
  'batches',
  'cancellations',
  'children',
  'clean-ups',
  'deadlines',
  'handovers',
  'joins',
  'keys',
  'large results',
  'losses',
  'predecessors',
  'questions',
  'queue limits',
  'races',
  'rests',
  'retention',
  'retries',
  'reuse',
  'revivals',
  'rewinds',
  'schedules',
  'seats',
  'steps',
  'task budgets',
  'timeouts',
  'waits',
] as const;
export type Feature = (typeof features)[number];

/** The features without which one would have nothing to act on. */
const needs: Partial<Record<Feature, readonly Feature[]>> = {
  agreement: ['races'],
  'batch budgets': ['batches'],
  'batch pauses': ['batches'],
  'clean-ups': ['cancellations'],
  joins: ['children'],
  'large results': ['joins'],
  questions: ['joins', 'cancellations', 'retries'],
  reuse: ['batches'],
  revivals: ['batches', 'retention', 'cancellations'],
  rewinds: ['steps', 'retries'],
};

const withNeeds = (feature: Feature): readonly Feature[] => [feature, ...(needs[feature] ?? []).flatMap(withNeeds)];

/** The features with the most rules. Other drills and worlds have little of them, so they are drawn thrice as often. */
const intricate: readonly Feature[] = [
  'agreement',
  'batch budgets',
  'clean-ups',
  'joins',
  'retries',
  'revivals',
  'rewinds',
  'task budgets',
];

/** The features that the rules of a feature name. Each comes along in half of the mixes. */
const neighbours: Partial<Record<Feature, readonly Feature[]>> = {
  'batch budgets': ['children', 'races'],
  'clean-ups': ['deadlines', 'retries'],
  joins: ['cancellations', 'retention', 'large results'],
  retries: ['losses', 'predecessors', 'steps'],
  revivals: ['joins', 'steps', 'waits'],
  rewinds: ['children', 'waits'],
  'task budgets': ['children', 'retries'],
};

export function drawFeatures(random: Random): ReadonlySet<Feature> {
  const drawn = sample([...features, ...intricate, ...intricate], 2 + random.below(5), random);
  const near = drawn.flatMap((feature) => neighbours[feature] ?? []).filter(() => random.below(2) === 0);
  return new Set([...drawn, ...near].flatMap(withNeeds));
}

export const pairOf = (a: Feature, b: Feature): string => (a < b ? `${a} + ${b}` : `${b} + ${a}`);

/** The task of a date is no row. */
const canMeet = (a: Feature, b: Feature): boolean => ![a, b].includes('schedules') || ![a, b].flatMap(withNeeds).includes('batches');

/** All pairs of features that can act on one family or batch. */
export const pairs: readonly string[] = features.flatMap((a) => features.filter((b) => a < b && canMeet(a, b)).map((b) => pairOf(a, b)));

/** The pairs that have met in none of these runs. */
export function neverMet(runs: readonly { readonly meetings?: readonly string[] | undefined }[]): readonly string[] {
  const met = new Set(runs.flatMap(({ meetings = [] }) => meetings));
  return pairs.filter((pair) => !met.has(pair));
}
