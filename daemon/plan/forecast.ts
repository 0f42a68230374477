import { fit, inFlightAt, type Level, levelsOf, type Model, predicted } from './model.ts';
import { type Scrape, type Span, spansOf, valueIn } from './scrapes.ts';

export interface Observations {
  readonly scrapes: readonly Scrape[];
  /** Rows of `bench kv`. They show what the machines can do, not what the cluster has to do. */
  readonly benched: readonly Level[];
}

export interface Assumptions {
  /** The factor by which the load and the state grow in a week. */
  readonly weeklyGrowth: number;
  /** The present load. Default: the highest in the scrapes. */
  readonly load?: number | undefined;
  readonly targetP99Ms?: number | undefined;
  /** Limits of the disk and of the leader's network. */
  readonly flushesPerSecond: number;
  readonly megabits: number;
}

/** A resource. `factor` is the growth at which it ends: Infinity if it never does, undefined if there are no data. */
interface Estimate {
  readonly resource: 'event loop' | 'memory' | 'keys' | 'flushes' | 'bandwidth' | 'p99';
  readonly factor: number | undefined;
  readonly detail: string;
}

export interface Resource extends Omit<Estimate, 'factor'> {
  /** Both are null if the end is not known, and the weeks also if nothing grows. */
  readonly factor: number | null;
  readonly weeks: number | null;
  /** Whether it is known to last at least to the horizon. */
  readonly isBeyond: boolean;
}

export interface Plan {
  readonly load: number;
  readonly highestLoad: number;
  /** The weeks until the load is twice the highest that was seen; null if it doesn't grow. */
  readonly horizonWeeks: number | null;
  readonly levels: readonly (Level & { readonly inFlight: number; readonly predicted: number | null })[];
  readonly model: Model | null;
  readonly whyNoModel: string | null;
  readonly resources: readonly Resource[];
  readonly first: Resource | null;
  readonly advice: readonly string[];
}

/** At this utilisation a turn takes five times as long as at rest. */
const fullUtilisation = 0.8;
/** With a larger error, the model doesn't describe this cluster. */
const maxError = 0.5;

/** Says which resource ends first. Never extrapolates beyond twice of what was seen. */
export function forecast({ scrapes, benched }: Observations, assumed: Assumptions): Plan {
  const all = spansOf(scrapes);
  // A follower that catches up applies more than any client has sent.
  const leading = all.some(({ isLeader }) => isLeader) ? all.filter(({ isLeader }) => isLeader) : all;
  const busiest = highest(leading, ({ load }) => load);
  const spans = all.filter(({ load }) => load <= 1.25 * (busiest?.load ?? 0));
  const levels = [...levelsOf(spans), ...benched].toSorted((a, b) => a.load - b.load);
  const highestLoad = Math.max(busiest?.load ?? 0, levels.at(-1)?.load ?? 0);
  const load = assumed.load ?? busiest?.load ?? highestLoad;
  const fitted = fit(levels);
  const model = typeof fitted === 'string' ? null : fitted;
  const weeksTo = (factor: number): number | null =>
    factor <= 1 ? 0 : assumed.weeklyGrowth > 1 ? Math.log(factor) / Math.log(assumed.weeklyGrowth) : null;
  const horizon = load > 0 ? (2 * highestLoad) / load : 2;
  const latest = highest(all, ({ ts }) => ts);
  const ofState = [memory(all, latest), keys(latest)];
  const estimates = [eventLoop(model, load), ...ofState, flushes(busiest, load, assumed), bandwidth(busiest, load, assumed)];
  const resources = [...estimates, ...p99(levels, load, assumed)].map(({ factor, ...rest }): Resource => {
    const isBeyond = factor !== undefined && factor > (ofState.some(({ resource }) => resource === rest.resource) ? 2 : horizon);
    return factor === undefined || isBeyond
      ? { ...rest, factor: null, weeks: null, isBeyond }
      : { ...rest, factor, weeks: weeksTo(factor), isBeyond };
  });
  const first = highest(
    resources.filter(({ factor }) => factor !== null),
    ({ factor }) => -(factor ?? 0),
  );
  return {
    load,
    highestLoad,
    horizonWeeks: weeksTo(horizon),
    levels: levels.map((level) => ({ ...level, inFlight: inFlightAt(level), predicted: model === null ? null : predicted(model, level) })),
    model,
    whyNoModel: typeof fitted === 'string' ? fitted : null,
    resources,
    first: first ?? null,
    advice: adviceFor(first?.resource, latest === undefined ? 0 : valueIn(latest.last, 'build_info')),
  };
}

const highest = <T>(items: readonly T[], of: (item: T) => number): T | undefined =>
  items.reduce<T | undefined>((best, item) => (best === undefined || of(item) > of(best) ? item : best), undefined);

export const rounded = (value: number): string => Number(value.toPrecision(3)).toLocaleString('en-US', { maximumFractionDigits: 3 });

function eventLoop(model: Model | null, load: number): Estimate {
  const resource = 'event loop';
  if (model === null) return { resource, factor: undefined, detail: 'there is no model' };
  if (model.error > maxError) return { resource, factor: undefined, detail: "the model's error is too large" };
  const used = (model.cMs * load) / 1000;
  return { resource, factor: fullUtilisation / used, detail: `${rounded(100 * used)} % used; full at ${100 * fullUtilisation} %` };
}

/** The node with the least room, in the last hour. */
function memory(spans: readonly Span[], latest: Span | undefined): Estimate {
  const shareOf = ({ last }: Span): number => valueIn(last, 'state_bytes') / valueIn(last, 'state_limit_bytes');
  const recent = spans.filter((span) => span.ts >= (latest?.ts ?? 0) - 3_600_000 && shareOf(span) >= 0);
  const fullest = highest(recent, shareOf);
  if (fullest === undefined) return { resource: 'memory', factor: undefined, detail: 'no metrics' };
  const [used, limit] = (['state_bytes', 'state_limit_bytes'] as const).map((name) => rounded(valueIn(fullest.last, name) / 2 ** 20));
  return { resource: 'memory', factor: 1 / shareOf(fullest), detail: `the state takes ${used} of ${limit} MB; twice that is in the heap` };
}

/** The limits on keys are fixed, and with the default heap they are reached long before the memory's. */
function keys(latest: Span | undefined): Estimate {
  const fill = latest === undefined ? Number.NaN : valueIn(latest.last, 'keys_fill_ratio');
  if (!(fill >= 0)) return { resource: 'keys', factor: undefined, detail: 'no metrics' };
  return { resource: 'keys', factor: 1 / fill, detail: `${rounded(100 * fill)} % of the limit on their number or their text` };
}

/** A node flushes once at a time, and its batches grow. So it needs at most one flush for each duration of one. */
function flushes(busiest: Span | undefined, load: number, { flushesPerSecond: limit }: Assumptions): Estimate {
  if (busiest === undefined || !(busiest.flushes > 0 && busiest.load > 0))
    return { resource: 'flushes', factor: undefined, detail: 'no metrics of a node at work' };
  const rate = busiest.flushes / busiest.seconds;
  const most = busiest.flushes / busiest.flushSeconds;
  const factor = most < limit ? Infinity : (limit / rate) * (busiest.load / load);
  return { resource: 'flushes', factor, detail: `${rounded(rate)} of ${limit} a second; a node can't make more than ${rounded(most)}` };
}

function bandwidth(busiest: Span | undefined, load: number, { megabits: limit }: Assumptions): Estimate {
  if (busiest?.isLeader !== true || !(busiest.bytesSent > 0 && busiest.load > 0))
    return { resource: 'bandwidth', factor: undefined, detail: 'no metrics of a leader at work' };
  const megabits = ((8e-6 * busiest.bytesSent) / busiest.seconds) * (load / busiest.load);
  return { resource: 'bandwidth', factor: limit / megabits, detail: `the leader sends ${rounded(megabits)} of ${limit} Mbit/s` };
}

/** The model has only means, so p99 comes from observations. It ends where all observed loads from there on miss it. */
function p99(levels: readonly Level[], load: number, { targetP99Ms: target }: Assumptions): readonly Estimate[] {
  if (target === undefined) return [];
  const known = levels.filter(({ p99Ms }) => p99Ms !== null);
  const met = known.findLastIndex(({ p99Ms }) => (p99Ms ?? 0) <= target);
  const missed = known[met + 1];
  const shown = missed ?? known[met];
  if (shown === undefined) return [{ resource: 'p99', factor: undefined, detail: 'too few writes were observed' }];
  const detail = `${rounded(shown.p99Ms ?? 0)} ms at ${rounded(shown.load)} commands/s; the target is ${target} ms`;
  return [{ resource: 'p99', factor: missed === undefined ? undefined : missed.load / load, detail }];
}

const forResource: Partial<Record<Estimate['resource'], string>> = {
  memory: 'delete keys and dead letters, or give the nodes a larger --max-old-space-size',
  keys: 'delete keys, give them a time to live, or keep large values outside the cluster',
  flushes: 'give the nodes disks with more operations a second',
  bandwidth: 'keep large payloads outside the cluster, or give the nodes a faster network',
};

function adviceFor(resource: Estimate['resource'] | undefined, nodeMajor: number): readonly string[] {
  const own = resource === undefined ? undefined : forResource[resource];
  const cells = 'split the cluster into cells';
  if (own !== undefined) return [own, cells];
  return [
    ...(nodeMajor >= 24 ? [] : ['run a newer Node.js, 24 or later']),
    "spread the clients' requests over more nodes, away from the leader; don't add voters",
    'add learners for reads',
    cells,
  ];
}
