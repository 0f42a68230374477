import * as z from 'zod';
import { type HttpAnswer, secureFetch } from '../../src/client/link/secure-fetch.ts';
import { memberAnswer } from '../../src/contract/answers/members.ts';
import { pickFields } from '../../src/contract/lenient.ts';
import { anySignal } from '../../src/core/abort-signals.ts';
import { messageOf } from '../../src/core/errors.ts';
import { jsonIn } from '../../src/core/parse-json.ts';
import { CliError, exitCodes, interrupted, usageError } from '../cli/errors.ts';
import { ApiError, pause } from '../cli/http.ts';
import { checkInside } from '../cli/member-names.ts';
import { noteTo } from '../cli/output.ts';
import { readRecord } from '../cli/record-file.ts';
import { type Session, wayTo } from '../cli/session.ts';
import { bytesWithin, type Reader } from '../cli/user-file.ts';
import type { Observations } from './forecast.ts';
import { fullWeight, type Level } from './model.ts';
import { entryOf, metricNames, type Scrape, scrapesIn } from './scrapes.ts';

/** Limit of an answer. A week of 99 nodes from Prometheus has some 150 MB. */
const maxBytes = 256 * 2 ** 20;

const textOf = async (pieces: AsyncIterable<Uint8Array>): Promise<string> => String(await bytesWithin(pieces, 'the answer', maxBytes));

const benchRow = z.object({
  system: z.literal('quorate').optional(),
  load: z.enum(['writes', 'http']).optional(),
  outstanding: z.number().positive(),
  opsPerSecond: z.number().positive(),
  p99Ms: z.number().optional(),
});

const benchedIn = (text: string): Level[] =>
  (text.match(/^\{.*/gm) ?? []).flatMap((line) => {
    const row = benchRow.safeParse(jsonIn(line)).data;
    if (row === undefined) return [];
    return [{ load: row.opsPerSecond, meanMs: (1000 * row.outstanding) / row.opsPerSecond, p99Ms: row.p99Ms ?? null, weight: fullWeight }];
  });

/** Reads saved answers of `/metrics`, and the output of `bench kv -o json`. @throws CliError if a file has neither. */
export async function fromFiles(files: readonly string[], reader: Reader): Promise<Observations> {
  const parts: Observations[] = [];
  for (const file of files) {
    const text = await readRecord(file, reader);
    const part = { scrapes: scrapesIn(text), benched: benchedIn(text) };
    if (part.scrapes.length + part.benched.length === 0)
      throw usageError(`${file} has no figures of a node`, "save a node's /metrics, or the output of `quorate bench kv -o json`");
    for (const [line] of text.matchAll(/^\{.*\}$/gm))
      if (jsonIn(line) === undefined) noteTo(reader, `${file}: a line that is not JSON is left out: ${line.slice(0, 80)}`);
    parts.push(part);
  }
  return { scrapes: parts.flatMap(({ scrapes }) => scrapes), benched: parts.flatMap(({ benched }) => benched) };
}

const membersSchema = z.object({ members: z.array(pickFields(memberAnswer, 'http', 'voter')) });

/** Reads the metrics of all members once a second, or 300 times in a longer span. A member that is down is left out. */
export async function fromCluster(session: Session, durationMs: number): Promise<readonly Scrape[]> {
  const { members } = membersSchema.parse(await session.http.request('GET', '/v1/status'));
  await checkInside(members);
  const nodes = members.map((member) => wayTo(member, session).at(member.http));
  const { interrupt } = session.context;
  const stepMs = Math.max(1000, durationMs / 300);
  const asked: Promise<readonly Scrape[]>[] = [];
  const errors: unknown[] = [];
  for (let passedMs = 0; passedMs <= durationMs && !interrupt.aborted; passedMs += stepMs) {
    if (passedMs > 0) await pause(stepMs, interrupt);
    for (const http of nodes) {
      const text = http.download('/metrics', session.settings.timeoutMs).then(textOf);
      asked.push(
        text.then(scrapesIn, (error: unknown) => {
          errors.push(error);
          return [];
        }),
      );
    }
  }
  const scrapes = (await Promise.all(asked)).flat();
  if (interrupt.aborted) throw interrupted();
  if (scrapes.length === 0 && errors[0] instanceof ApiError) throw errors[0];
  return scrapes;
}

const seriesSchema = z.object({ metric: z.record(z.string(), z.string()), values: z.array(z.tuple([z.number(), z.string()])) });
const answerSchema = z.union([z.object({ data: z.object({ result: z.array(seriesSchema) }) }), z.object({ error: z.string() })]);
type Series = z.infer<typeof seriesSchema>;

/** Prometheus gives a series at most 11,000 points. A week has 2,016 spans of 5 minutes. */
const points = 2016;

/** Reads the history of one cluster. `cluster` is the value of that label. @throws CliError */
export async function fromPrometheus(session: Session, url: URL, sinceMs: number, cluster?: string): Promise<readonly Scrape[]> {
  const only = cluster === undefined ? '' : `,cluster=${JSON.stringify(cluster)}`;
  const end = Date.now() / 1000;
  const stepFrom = (start: number): number => Math.ceil((end - start) / points);
  const ask = (names: readonly string[], start: number): Promise<readonly Series[]> => {
    const step = stepFrom(start);
    const range = { start: String(end - step * Math.ceil((end - start) / step)), end: String(end), step: String(step) };
    return query(session, url, { query: `{__name__=~"quorate_(${names.join('|')})"${only}}`, ...range });
  };
  const outline = await ask(['uptime_seconds'], end - sinceMs / 1000);
  const clusters = new Set(outline.map(({ metric }) => metric['cluster'] ?? ''));
  if (clusters.size > 1) throw usageError(`Prometheus has the clusters ${[...clusters].join(', ')}`, 'choose one with --cluster');
  if (outline.length === 0)
    throw new CliError(
      exitCodes.notFound,
      `Prometheus has no quorate_uptime_seconds{${only.slice(1)}}`,
      'check its targets, and --cluster',
    );
  // A history that is shorter than asked for gets shorter steps.
  const oldest = Math.min(...outline.map(({ values }) => values[0]?.[0] ?? end)) - stepFrom(end - sinceMs / 1000);
  const scrapes = new Map<string, Map<string, number>>();
  for (const { metric, values } of await ask(metricNames, Math.max(oldest, end - sinceMs / 1000)))
    for (const [time, value] of values) {
      const entry = entryOf(metric['__name__'] ?? '', metric, Number(value));
      const key = `${time} ${metric['instance']}`;
      if (entry !== undefined) scrapes.set(key, (scrapes.get(key) ?? new Map<string, number>()).set(...entry));
    }
  return [...scrapes.values()].filter((scrape) => scrape.has('uptime_seconds'));
}

/** The cluster's token is never sent here. A user and a password may be part of the URL. */
async function query({ settings, context }: Session, base: URL, fields: Readonly<Record<string, string>>): Promise<readonly Series[]> {
  const url = new URL(base);
  url.pathname = `${url.pathname.replace(/\/$/, '')}/api/v1/query_range`;
  url.search = new URLSearchParams(fields).toString();
  const signal = anySignal(context.interrupt, AbortSignal.timeout(settings.givenTimeoutMs ?? 120_000));
  const bodyOf = async ({ status, body }: HttpAnswer) => ({ status, text: body === null ? '' : await textOf(body) });
  const { status, text } = await secureFetch({ ...settings.tls, keepAlive: false })(url.href, { method: 'GET', headers: {}, signal })
    .then(bodyOf)
    .catch((error: unknown) => {
      if (context.interrupt.aborted) throw interrupted();
      throw new CliError(exitCodes.unavailable, `Prometheus at ${base.origin} can't be read: ${messageOf(error)}`, 'check --prometheus');
    });
  const answer = answerSchema.safeParse(jsonIn(text)).data;
  if (answer !== undefined && 'data' in answer) return answer.data.result;
  const said = answer === undefined ? 'and not as Prometheus would' : answer.error.slice(0, 200);
  throw new CliError(exitCodes.error, `${base.origin} answers with status ${status}, ${said}`, 'check --prometheus, or shorten --since');
}
