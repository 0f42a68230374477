import { type Failure, failure, failureCode, QuorateError } from '../../core/errors.ts';

/** How a request has lost its node: a proxy says that it has none, or the connection has broken. */
export type NodeLoss = 'gateway' | 'connection';

const gatewayStatuses: ReadonlySet<number> = new Set([502, 503, 504]);

/** A response other than 2xx, or no response at all. */
export class HttpError extends QuorateError {
  /** The HTTP status; 0 if no node responded. */
  readonly status: number;
  /** The code as the node sent it, even if this version doesn't know it. */
  readonly sentCode: string;
  readonly loss: NodeLoss | undefined;

  constructor(
    why: Failure,
    status: number,
    options?: { readonly cause?: unknown; readonly sentCode?: string; readonly loss?: NodeLoss | undefined },
  ) {
    super(why, options);
    this.status = status;
    this.sentCode = options?.sentCode ?? why.code;
    this.loss = options?.loss;
  }
}

/**
 * The more important of two failures: a write that may have been executed, then a node's answer, then an unreachable
 * node. Between equals the later one wins; for unreachable nodes the details are joined.
 */
export function worseOf(before: HttpError | undefined, after: HttpError): HttpError {
  const weight = ({ code, status }: HttpError): number => (code === 'outcome_unknown' ? 2 : status === 0 ? 0 : 1);
  if (before === undefined || weight(after) > weight(before)) return after;
  if (weight(after) < weight(before)) return before;
  if (weight(after) > 0) return after;
  if (before.failure.detail.includes(after.failure.detail)) return before;
  return new HttpError(failure(after.code, `${before.failure.detail}; ${after.failure.detail}`), 0, { cause: after.cause });
}

/** The error for a response that is not a success. */
export function httpErrorOf(endpoint: string, status: number, problem: unknown, isRead: boolean): HttpError {
  const fields: Record<string, unknown> = typeof problem === 'object' && problem !== null ? { ...problem } : {};
  const { type: _type, title, code, detail, ...data } = fields;
  if (typeof code !== 'string') {
    // Every problem from a node has a code. This is a proxy that has lost its node, or another server.
    const said = `what answers at ${endpoint}, with status ${status}, is not a node; check the address, and any proxy in between`;
    const loss = gatewayStatuses.has(status) ? 'gateway' : undefined;
    return new HttpError(failure(isRead ? 'unavailable' : 'outcome_unknown', said), 0, { loss });
  }
  const said = [detail, title].find((each) => typeof each === 'string') ?? `the node answered with status ${status}`;
  return new HttpError(failure(failureCode(code), said, data), status, { sentCode: code });
}
