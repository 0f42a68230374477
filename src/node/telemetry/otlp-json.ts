import { isObject } from '../../core/object-of.ts';
import { type Attributes, errorStatus, type SpanEncoding, spanKinds, type SpanName, type TraceSpan } from './spans.ts';

/** OTLP in JSON: ids are hexadecimal, kinds are numbers, and 64-bit integers are text. */
export const otlpJson: SpanEncoding = {
  contentType: 'application/json',
  requestOf(resource, spans) {
    const scopeSpans = `[{"scope":{"name":"quorate"},"spans":[${spans.map(spanText).join(',')}]}]`;
    return `{"resourceSpans":[{"resource":{"attributes":[${attributesText(resource)}]},"scopeSpans":${scopeSpans}}]}`;
  },
  rejectedIn(response) {
    const answer: unknown = JSON.parse(new TextDecoder().decode(response));
    const partial = isObject(answer) ? answer['partialSuccess'] : undefined;
    return isObject(partial) ? Number(partial['rejectedSpans']) : 0;
  },
};

function spanText(span: TraceSpan): string {
  const { parentSpanId, name, kind, startTs, endTs, attributes, error, link } = span;
  const parent = parentSpanId === undefined ? '' : `,"parentSpanId":"${parentSpanId}"`;
  const times = `"startTimeUnixNano":"${Math.round(startTs)}000000","endTimeUnixNano":"${Math.round(Math.max(startTs, endTs))}000000"`;
  const status = error === undefined ? '' : `,"status":{"code":${errorStatus},"message":${quoted(error)}}`;
  const links = link === undefined ? '' : `,"links":[{${nameText(link)}}]`;
  const head = `${nameText(span)}${parent},"name":${quoted(name)},"kind":${spanKinds[kind]}`;
  return `{${head},${times},"attributes":[${attributes.map(attributesText).filter(Boolean).join(',')}]${status}${links}}`;
}

const nameText = ({ traceId, spanId, traceState }: SpanName): string =>
  `"traceId":"${traceId}","spanId":"${spanId}"${traceState === undefined ? '' : `,"traceState":${quoted(traceState)}`}`;

/** Attributes as the items of a list in JSON. */
function attributesText(values: Attributes): string {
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
