import { isObject } from '../../core/object-of.ts';
import type { Receiver } from './courier.ts';

// Spans as OTLP over HTTP has them in JSON: ids are hexadecimal, kinds are numbers, and 64-bit integers are text.

export interface OtlpSettings {
  /** The whole URL, with its path. */
  readonly url: string;
  readonly headers: Readonly<Record<string, string>>;
  /** Attributes of the resource, such as `service.name`. */
  readonly resource: Readonly<Record<string, string>>;
  /** Time limit for a batch, with its retries. */
  readonly timeoutMs: number;
}

/** Made by `attributesOf`. It is text already, because spans share most of it. */
export type Attributes = string;

export interface SpanName {
  readonly traceId: string;
  readonly spanId: string;
  readonly traceState?: string | undefined;
}

export interface TraceSpan extends SpanName {
  readonly parentSpanId: string | undefined;
  readonly name: string;
  readonly kind: keyof typeof kinds;
  readonly startTs: number;
  readonly endTs: number;
  readonly attributes: readonly Attributes[];
  /** The message of a span that failed. */
  readonly error?: string | undefined;
  readonly link?: SpanName | undefined;
}

/** Makes spans when they are sent, so that a follower, and a leader without a collector, never pays for them. */
export type SpanSource = () => readonly TraceSpan[];

const kinds = { internal: 1, producer: 4, consumer: 5 } as const;
const errorStatus = 2;

/** An OTLP collector as the receiver of a courier. */
export const collectorOf = ({ url, headers, resource, timeoutMs }: OtlpSettings): Receiver<SpanSource> => ({
  name: 'the collector of traces',
  url,
  // Five seconds of full load at the default shares, and a few MB.
  maxQueued: 16_384,
  batchSize: 512,
  gatherMs: 500,
  requestMs: timeoutMs,
  giveUpMs: timeoutMs,
  isTemporary: (status) => [429, 502, 503, 504].includes(status),
  requestFor(sources) {
    const spans = sources.flatMap((source) => source().map(spanText)).join(',');
    const scopeSpans = `[{"scope":{"name":"quorate"},"spans":[${spans}]}]`;
    return { headers, body: `{"resourceSpans":[{"resource":{"attributes":[${attributesOf(resource)}]},"scopeSpans":${scopeSpans}}]}` };
  },
  rejectedIn,
});

function spanText(span: TraceSpan): string {
  const { parentSpanId, name, kind, startTs, endTs, attributes, error, link } = span;
  const parent = parentSpanId === undefined ? '' : `,"parentSpanId":"${parentSpanId}"`;
  const times = `"startTimeUnixNano":"${Math.round(startTs)}000000","endTimeUnixNano":"${Math.round(Math.max(startTs, endTs))}000000"`;
  const status = error === undefined ? '' : `,"status":{"code":${errorStatus},"message":${quoted(error)}}`;
  const links = link === undefined ? '' : `,"links":[{${nameText(link)}}]`;
  const head = `${nameText(span)}${parent},"name":${quoted(name)},"kind":${kinds[kind]}`;
  return `{${head},${times},"attributes":[${attributes.filter(Boolean).join(',')}]${status}${links}}`;
}

const nameText = ({ traceId, spanId, traceState }: SpanName): string =>
  `"traceId":"${traceId}","spanId":"${spanId}"${traceState === undefined ? '' : `,"traceState":${quoted(traceState)}`}`;

/** Attributes as the items of a list in JSON. */
export function attributesOf(values: Readonly<Record<string, string | number | undefined>>): Attributes {
  let text = '';
  for (const key in values) {
    const value = values[key];
    if (value !== undefined) text += (text === '' ? '' : ',') + openingOf(key) + valueText(value);
  }
  return text;
}

/** The text before the value, for the first keys that were used. Baggage may have any number of others. */
const openings = new Map<string, string>();

function openingOf(key: string): string {
  const known = openings.get(key);
  if (known !== undefined) return known;
  const opening = ['{"key":', quoted(key), ',"value":{"'].join('');
  if (openings.size < 256) openings.set(key, opening);
  return opening;
}

const valueText = (value: string | number): string =>
  typeof value === 'string'
    ? `stringValue":${quoted(value)}}}`
    : Number.isSafeInteger(value)
      ? `intValue":"${value}"}}`
      : `doubleValue":${value}}}`;

/** Replaces half of a surrogate pair, for which a collector may reject the whole batch. */
const quoted = (text: string): string => (/^[\w .:@-]*$/.test(text) ? `"${text}"` : JSON.stringify(Buffer.from(text).toString()));

function rejectedIn(response: string): number {
  try {
    const answer: unknown = JSON.parse(response);
    const partial = isObject(answer) ? answer['partialSuccess'] : undefined;
    const count = isObject(partial) ? Number(partial['rejectedSpans']) : 0;
    return Number.isSafeInteger(count) && count > 0 ? count : 0;
  } catch {
    return 0;
  }
}
