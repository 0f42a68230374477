/** An attribute without a value is left out. */
export type Attributes = Readonly<Record<string, string | number | undefined>>;

export interface SpanName {
  readonly traceId: string;
  readonly spanId: string;
  readonly traceState?: string | undefined;
}

export interface TraceSpan extends SpanName {
  readonly parentSpanId: string | undefined;
  readonly name: string;
  readonly kind: keyof typeof spanKinds;
  readonly startTs: number;
  readonly endTs: number;
  /** In groups, which spans share. */
  readonly attributes: readonly Attributes[];
  /** The message of a span that failed. */
  readonly error?: string | undefined;
  readonly link?: SpanName | undefined;
}

/** Makes spans when they are sent, so that a follower, and a leader without a collector, never pays for them. */
export type SpanSource = () => readonly TraceSpan[];

/** The numbers of OTLP. */
export const spanKinds = { internal: 1, producer: 4, consumer: 5 } as const;
export const errorStatus = 2;

/** One of OTLP's two ways to write a request to export spans, and to read its response. */
export interface SpanEncoding {
  readonly contentType: string;
  readonly requestOf: (resource: Attributes, spans: readonly TraceSpan[]) => string | Uint8Array;
  /** The number of spans that the collector has rejected. @throws if the response is not in this encoding. */
  readonly rejectedIn: (response: Uint8Array) => number;
}
