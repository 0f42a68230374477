import { BinaryReader, BinaryWriter, WireType } from '@bufbuild/protobuf/wire';
import { type Attributes, errorStatus, type SpanEncoding, spanKinds, type SpanName, type TraceSpan } from './spans.ts';

// The numbers of the fields, from trace_service.proto of opentelemetry-proto, and the files that it imports.
const fields = {
  request: { resourceSpans: 1 },
  resourceSpans: { resource: 1, scopeSpans: 2 },
  resource: { attributes: 1 },
  scopeSpans: { scope: 1, spans: 2 },
  scope: { name: 1 },
  /** A span and a link begin alike. */
  name: { traceId: 1, spanId: 2, traceState: 3 },
  span: { parentSpanId: 4, name: 5, kind: 6, start: 7, end: 8, attributes: 9, links: 13, status: 15 },
  status: { message: 2, code: 3 },
  keyValue: { key: 1, value: 2 },
  value: { string: 1, int: 3, double: 4 },
  response: { partialSuccess: 1 },
  partialSuccess: { rejectedSpans: 1 },
} as const;

const putText = (out: BinaryWriter, field: number, text: string): BinaryWriter => out.tag(field, WireType.LengthDelimited).string(text);
const putId = (out: BinaryWriter, field: number, hex: string): BinaryWriter =>
  out.tag(field, WireType.LengthDelimited).bytes(Uint8Array.fromHex(hex));
const putTime = (out: BinaryWriter, field: number, ts: number): BinaryWriter =>
  out.tag(field, WireType.Bit64).fixed64(BigInt(Math.round(ts)) * 1_000_000n);

function putMessage(out: BinaryWriter, field: number, putFields: () => unknown): void {
  out.tag(field, WireType.LengthDelimited).fork();
  putFields();
  out.join();
}

/** OTLP in Protocol Buffers, for HTTP and gRPC. */
export const otlpProtobuf: SpanEncoding = {
  contentType: 'application/x-protobuf',
  requestOf(resource, spans) {
    const out = new BinaryWriter();
    putMessage(out, fields.request.resourceSpans, () => {
      putMessage(out, fields.resourceSpans.resource, () => putAttributes(out, fields.resource.attributes, resource));
      putMessage(out, fields.resourceSpans.scopeSpans, () => {
        putMessage(out, fields.scopeSpans.scope, () => putText(out, fields.scope.name, 'quorate'));
        for (const span of spans) putMessage(out, fields.scopeSpans.spans, () => putSpan(out, span));
      });
    });
    return out.finish();
  },
  rejectedIn(response) {
    const partial = readerAt(response, fields.response.partialSuccess)?.bytes();
    return Number((partial && readerAt(partial, fields.partialSuccess.rejectedSpans)?.int64()) ?? 0);
  },
};

function putSpan(out: BinaryWriter, span: TraceSpan): void {
  const { parentSpanId, name, kind, startTs, endTs, attributes, error, link } = span;
  putName(out, span);
  if (parentSpanId !== undefined) putId(out, fields.span.parentSpanId, parentSpanId);
  putText(out, fields.span.name, name);
  out.tag(fields.span.kind, WireType.Varint).uint32(spanKinds[kind]);
  putTime(out, fields.span.start, startTs);
  putTime(out, fields.span.end, Math.max(startTs, endTs));
  for (const group of attributes) putAttributes(out, fields.span.attributes, group);
  if (link !== undefined) putMessage(out, fields.span.links, () => putName(out, link));
  if (error === undefined) return;
  putMessage(out, fields.span.status, () => {
    putText(out, fields.status.message, error);
    out.tag(fields.status.code, WireType.Varint).uint32(errorStatus);
  });
}

function putName(out: BinaryWriter, { traceId, spanId, traceState }: SpanName): void {
  putId(out, fields.name.traceId, traceId);
  putId(out, fields.name.spanId, spanId);
  if (traceState !== undefined) putText(out, fields.name.traceState, traceState);
}

function putAttributes(out: BinaryWriter, field: number, attributes: Attributes): void {
  for (const [key, value] of Object.entries(attributes)) {
    if (value === undefined) continue;
    putMessage(out, field, () => {
      putText(out, fields.keyValue.key, key);
      putMessage(out, fields.keyValue.value, () => putValue(out, value));
    });
  }
}

function putValue(out: BinaryWriter, value: string | number): BinaryWriter {
  if (typeof value === 'string') return putText(out, fields.value.string, value);
  if (Number.isSafeInteger(value)) return out.tag(fields.value.int, WireType.Varint).int64(value);
  return out.tag(fields.value.double, WireType.Bit64).double(value);
}

/** A reader that stands at the value of this field of the message. */
function readerAt(message: Uint8Array, wanted: number): BinaryReader | undefined {
  const input = new BinaryReader(message);
  while (input.pos < input.len) {
    const [field, type] = input.tag();
    if (field === wanted) return input;
    input.skip(type, field);
  }
  return undefined;
}
