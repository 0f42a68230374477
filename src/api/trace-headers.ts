import { baggagePattern, fittingTracestate, maxBaggageLength, validTraceparent } from '../core/trace-headers.ts';
import { maxNameLength } from '../state/bounds.ts';
import type { TaskOptions } from '../tasks/task-options.ts';

// Proxies and tracing libraries add these headers without the caller's knowledge. So none of them may fail a request:
// one that is invalid is ignored.

type Header = (name: string) => string | undefined;
type TraceOptions = Pick<TaskOptions, 'traceparent' | 'tracestate' | 'baggage' | 'correlation'>;

/** A task's trace context and correlation: its own, or else the request's. Undefined if the headers offer nothing. */
export function traceOptionsOf(header: Header, own: TraceOptions = {}): TraceOptions | undefined {
  const parent = validTraceparent(header('traceparent'));
  const members = header('baggage');
  const id = header('x-correlation-id');
  if ((parent ?? members ?? id) === undefined) return undefined;
  const traceparent = own.traceparent ?? parent;
  // The vendors' state belongs to the header `traceparent`, and to no other trace.
  const hasState = parent !== undefined && validTraceparent(traceparent) === parent;
  const options = {
    traceparent,
    tracestate: own.tracestate ?? (hasState ? fittingTracestate(header('tracestate') ?? '') : undefined),
    baggage: own.baggage ?? fittingBaggage(members ?? ''),
    correlation: own.correlation ?? (isCorrelation(id ?? '') ? id : undefined),
  };
  return Object.values(options).every((value) => value === undefined) ? undefined : options;
}

/** The same headers without those that tasks can do without, if their command has no room for them. */
export const withoutSpareHeaders =
  (header: Header): Header =>
  (name) =>
    name === 'tracestate' || name === 'x-correlation-id' ? undefined : header(name);

/** A header has no encoding, so only ASCII is sure to equal the same id in a query. */
const isCorrelation = (id: string): boolean => id.length <= maxNameLength && /^[ -~]+$/.test(id);

/** W3C Baggage may lose its last members. An invalid member takes no other along. */
function fittingBaggage(header: string): string | undefined {
  const members = header
    .replaceAll('\t', ' ')
    .split(',')
    .filter((member) => baggagePattern.test(member.trim()))
    .join(',')
    .trim();
  const fitting = members.length <= maxBaggageLength ? members : members.slice(0, Math.max(0, members.lastIndexOf(',', maxBaggageLength)));
  return baggagePattern.test(fitting) ? fitting : undefined;
}
