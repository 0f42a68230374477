import * as z from 'zod';
import { vitalsAnswer } from '../../src/contract/answers/upgrade.ts';
import { pickFields } from '../../src/contract/lenient.ts';
import { latencyBoundOf, latencyBuckets } from '../../src/core/latency-buckets.ts';

export const vitalsSchema = pickFields(vitalsAnswer, 'uptimeMs', 'slots', 'elections', 'crashes', 'repairedIndex');
export type Vitals = z.infer<typeof vitalsSchema> & { readonly name: string };

/** The requests of all nodes in a span of time. */
export const trafficSchema = z.object({
  seconds: z.number(),
  requests: z.number(),
  failed: z.number(),
  writes: z.number(),
  p99Ms: z.number(),
});
export type Traffic = z.infer<typeof trafficSchema>;

export interface Finding {
  readonly check: string;
  readonly verdict: 'ok' | 'go back' | 'not known';
  readonly detail: string;
}

/** The figures that are judged: the last `sinceMs`, of which the last `stepMs` follow the step. */
export interface Evidence {
  readonly nodes: readonly Vitals[];
  readonly sinceMs: number;
  readonly stepMs: number;
  readonly before: Traffic;
}

const minuteMs = 60_000;
const crashesMs = 10 * minuteMs;
const failuresMs = 2 * minuteMs;
export const latencyMs = 5 * minuteMs;
/** A p99 of fewer writes is their maximum. */
const leastWrites = 100;

/** The requests whose age is in `[fromMs, fromMs + forMs)`. */
export function trafficOf(nodes: readonly Vitals[], fromMs: number, forMs: number): Traffic {
  const slots = nodes.flatMap((node) => node.slots).filter(({ ageMs }) => ageMs >= fromMs && ageMs < fromMs + forMs);
  const sum = (of: (slot: (typeof slots)[number]) => number): number => slots.reduce((total, slot) => total + of(slot), 0);
  const buckets = Array.from({ length: latencyBuckets }, (_, at) => sum((slot) => slot.writes[at] ?? 0));
  const writes = buckets.reduce((total, count) => total + count, 0);
  let below = 0;
  const p99Ms = latencyBoundOf(buckets.findIndex((count) => (below += count) >= 0.99 * writes));
  const seenMs = Math.min(forMs, Math.max(0, ...nodes.map(({ uptimeMs }) => uptimeMs - fromMs)));
  return { seconds: seenMs / 1000, requests: sum((slot) => slot.requests), failed: sum((slot) => slot.failed), writes, p99Ms };
}

/** The rules of docs/upgrades.md that rest on what the nodes have seen. */
export function judge(evidence: Evidence): readonly Finding[] {
  return Object.entries({ crashes, 'failed requests': failures, 'p99 of writes': latency, 'leader changes': elections }).map(
    ([check, rule]) => {
      const [verdict, detail] = evidence.nodes.length === 0 ? noVitals : rule(evidence);
      return { check, verdict, detail };
    },
  );
}

type Verdict = readonly [Finding['verdict'], string];

const noVitals: Verdict = ['not known', 'no node tells what it has seen'];

function crashes({ nodes }: Evidence): Verdict {
  const counts = nodes.map(({ name, crashes: ages }) => ({ name, count: ages.filter((ageMs) => ageMs < crashesMs).length }));
  const told = counts.filter(({ count }) => count > 0).map(({ name, count }) => `${name}: ${count}`);
  return [counts.some(({ count }) => count >= 2) ? 'go back' : 'ok', `${told.join(', ') || 'none'} in 10 min`];
}

const shareOf = ({ failed, requests }: Traffic): number => failed / Math.max(1, requests);
const countOf = ({ failed, requests }: Traffic): string => `${failed} of ${requests}`;

function failures({ nodes, stepMs, before }: Evidence): Verdict {
  const spanMs = Math.min(failuresMs, stepMs);
  const starts = Array.from({ length: Math.ceil((stepMs - spanMs) / 10_000) + 1 }, (_, at) => Math.min(at * 10_000, stepMs - spanMs));
  const bad = starts
    .map((fromMs) => trafficOf(nodes, fromMs, spanMs))
    .find((span) => span.failed >= 10 && shareOf(span) > 0.001 && shareOf(span) >= 10 * shareOf(before));
  const earlier = before.requests === 0 ? 'none seen before' : `${countOf(before)} before`;
  if (bad !== undefined) return ['go back', `${countOf(bad)} within ${Math.ceil(spanMs / 1000)} s; ${earlier}`];
  const all = trafficOf(nodes, 0, stepMs);
  return all.requests === 0 ? ['not known', 'there were no requests'] : ['ok', `${countOf(all)}; ${earlier}`];
}

function latency({ nodes, stepMs, before }: Evidence): Verdict {
  if (stepMs < latencyMs) return ['not known', 'it takes 5 min after the step'];
  const minutes = Array.from({ length: latencyMs / minuteMs }, (_, at) => trafficOf(nodes, at * minuteMs, minuteMs));
  if (before.writes < leastWrites) return ['not known', `${before.writes} writes were seen before; ${leastWrites} required`];
  if (minutes.some(({ writes }) => writes < leastWrites)) return ['not known', `a minute had fewer than ${leastWrites} writes`];
  const now = trafficOf(nodes, 0, latencyMs);
  const rate = now.writes / now.seconds;
  const earlier = before.writes / before.seconds;
  const detail = `${now.p99Ms.toFixed(1)} ms at ${rate.toFixed(0)} writes/s; before: ${before.p99Ms.toFixed(1)} ms at ${earlier.toFixed(0)}`;
  // Less load explains no slower writes, and writers that wait for their answers send less to a slow cluster.
  if (rate > 2 * earlier) return ['not known', `the load has more than doubled: ${detail}`];
  // The margin is for rounding: four buckets are exactly twice the time.
  return [minutes.every(({ p99Ms }) => p99Ms >= 1.99 * before.p99Ms) ? 'go back' : 'ok', detail];
}

function elections({ nodes, sinceMs }: Evidence): Verdict {
  const seen = nodes.flatMap((node) => node.elections);
  // A node that was away has missed the request for its vote.
  const asked = new Set(seen.filter((one) => one.asked).map(({ term }) => term));
  const unasked = new Set(seen.filter(({ term, ageMs }) => ageMs < sinceMs && !asked.has(term)).map(({ term }) => term));
  return [unasked.size > 1 ? 'go back' : 'ok', `${unasked.size} that no leader asked for`];
}
