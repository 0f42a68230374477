/** The metrics of one process at one time, by name. A bucket's name ends with its bound: `…_bucket 0.005`. */
export type Scrape = ReadonlyMap<string, number>;

/** The metrics that a plan is made of, after `quorate_`. */
export const metricNames = [
  'build_info',
  'start_time_seconds',
  'uptime_seconds',
  'raft_is_leader',
  'raft_term',
  'raft_proposals_applied_total',
  'write_duration_seconds_bucket',
  'write_duration_seconds_sum',
  'write_duration_seconds_count',
  'storage_fsync_duration_seconds_sum',
  'storage_fsync_duration_seconds_count',
  'peer_bytes_sent_total',
  'state_bytes',
  'state_limit_bytes',
  'keys_fill_ratio',
] as const;

type MetricName = (typeof metricNames)[number];

export const valueIn = (scrape: Scrape, name: MetricName): number => scrape.get(name) ?? Number.NaN;

/** The entry of a scrape for one value, if a plan uses it. `build_info` gets Node.js' major version. */
export function entryOf(series: string, labels: Readonly<Record<string, string>>, value: number): readonly [string, number] | undefined {
  const name = metricNames.find((each) => series === `quorate_${each}`);
  if (name === undefined || !Number.isFinite(value)) return undefined;
  if (name === 'build_info') return [name, Number(/\d+/.exec(labels['node'] ?? '')?.[0])];
  return [labels['le'] === undefined ? name : `${name} ${labels['le'] === '+Inf' ? Infinity : Number(labels['le'])}`, value];
}

/** Reads answers of `/metrics`. Several may follow each other: the next one begins where a series is repeated. */
export function scrapesIn(text: string): readonly Scrape[] {
  let scrape = new Map<string, number>();
  const scrapes = [scrape];
  for (const [, series = '', labels = '', value] of text.matchAll(/^(quorate_\w+)(\{[^\n]{0,200}\})? (\S+)/gm)) {
    const pairs = [...labels.matchAll(/(\w+)="([^"]*)"/g)].map(([, name = '', label = '']) => [name, label] as const);
    const entry = entryOf(series, Object.fromEntries(pairs), Number(value));
    if (entry === undefined) continue;
    if (scrape.has(entry[0])) scrapes.push((scrape = new Map()));
    scrape.set(...entry);
  }
  return scrapes.filter((each) => each.has('uptime_seconds'));
}

/** The work of one node between two scrapes. */
export interface Span {
  /** Unix time of its end. */
  readonly ts: number;
  readonly seconds: number;
  readonly isLeader: boolean;
  /** Commands of the whole cluster in a second. */
  readonly load: number;
  /** Writes of this node's own clients, their mean duration, and how many took at most each bound. */
  readonly writes: number;
  readonly meanMs: number;
  readonly buckets: readonly (readonly [boundMs: number, count: number])[];
  readonly flushes: number;
  readonly flushSeconds: number;
  readonly bytesSent: number;
  /** The scrape at its end. */
  readonly last: Scrape;
}

/** Pairs each scrape with the one before it of the same process. Leaves out spans with an election. */
export function spansOf(scrapes: readonly Scrape[]): readonly Span[] {
  const by = (name: MetricName, a: Scrape, b: Scrape): number => valueIn(a, name) - valueIn(b, name);
  const sorted = scrapes.toSorted((a, b) => by('start_time_seconds', a, b) || by('uptime_seconds', a, b));
  return sorted.flatMap((last, at): Span[] => {
    const first = sorted[at - 1] ?? last;
    const rise = (name: MetricName): number => by(name, last, first);
    const seconds = rise('uptime_seconds');
    const writes = rise('write_duration_seconds_count');
    const load = rise('raft_proposals_applied_total') / seconds;
    if (rise('start_time_seconds') !== 0 || rise('raft_term') !== 0 || !(seconds > 0 && load >= 0 && writes >= 0)) return [];
    const buckets = [...last]
      .filter(([name]) => name.includes(' '))
      .map(([name, count]) => [1000 * Number(name.split(' ')[1]), count - (first.get(name) ?? 0)] as const);
    return [
      {
        ts: 1000 * (valueIn(last, 'start_time_seconds') + valueIn(last, 'uptime_seconds')),
        seconds,
        isLeader: valueIn(first, 'raft_is_leader') === 1,
        load,
        writes,
        meanMs: (1000 * rise('write_duration_seconds_sum')) / writes,
        buckets,
        flushes: rise('storage_fsync_duration_seconds_count'),
        flushSeconds: rise('storage_fsync_duration_seconds_sum'),
        bytesSent: rise('peer_bytes_sent_total'),
        last,
      },
    ];
  });
}
