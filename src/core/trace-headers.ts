/** The headers of W3C Trace Context and W3C Baggage, which travel together. */
export interface TraceHeaders {
  readonly traceparent: string | undefined;
  readonly tracestate: string | undefined;
  readonly baggage: string | undefined;
}

/** The headers among the fields of a task or a request. On a stream, an absent one arrives as null. */
export const pickTraceHeaders = (fields: { readonly [Name in keyof TraceHeaders]?: string | null | undefined }): TraceHeaders => ({
  traceparent: fields.traceparent ?? undefined,
  tracestate: fields.tracestate ?? undefined,
  baggage: fields.baggage ?? undefined,
});
