import { STATUS_CODES } from 'node:http';
import type { Failure, FailureCode } from '../core/errors.ts';

/** The HTTP status of each failure code. */
const statuses: Readonly<Record<FailureCode, number>> = {
  invalid_argument: 400,
  not_found: 404,
  unknown_agent: 404,
  unknown_task: 404,
  version_mismatch: 409,
  stale_generation: 409,
  stale_fence: 409,
  lock_busy: 409,
  lock_lost: 409,
  id_conflict: 409,
  step_conflict: 409,
  already_completed: 409,
  wrong_state: 409,
  idempotency_conflict: 409,
  certificate_required: 409,
  bad_certificate: 400,
  locked: 423,
  change_pending: 409,
  not_caught_up: 409,
  would_lose_quorum: 409,
  unauthorized: 401,
  forbidden: 403,
  token_refused: 403,
  operator_required: 401,
  operator_refused: 403,
  session_expired: 409,
  byzantine_unavailable: 409,
  already_voted: 409,
  upgrade_unfinished: 409,
  wrong_cell: 421,
  raft_divergence: 503,
  no_quorum: 503,
  no_leader: 503,
  unavailable: 503,
  outcome_unknown: 504,
  timeout: 504,
  aborted: 504,
  overloaded: 429,
  too_large: 413,
  internal: 500,
};

/** Problem details (RFC 9457). */
export interface Problem {
  readonly type: 'about:blank';
  readonly title: string;
  readonly status: number;
  readonly code: string;
  readonly detail: string;
  readonly [field: string]: unknown;
}

export function problem(status: number, code: string, detail: string, data: Readonly<Record<string, unknown>> = {}): Problem {
  return { ...data, type: 'about:blank', title: STATUS_CODES[status] ?? 'Error', status, code, detail };
}

export const removedNode: Failure = { code: 'unavailable', detail: 'this node was removed from the cluster; use another node' };

export const problemOf = (failure: Failure): Problem => problem(statuses[failure.code], failure.code, failure.detail, failure.data);

/** The path of a request target. It isn't parsed as a URL, because `//` is a valid path but not a valid URL. */
export const pathOf = (target: string): string => target.split('?', 1)[0] ?? target;

/** A complete HTTP response, for a socket that the HTTP server no longer handles. */
export function rawProblem(found: Problem): string {
  const body = JSON.stringify(found);
  const head = [
    `HTTP/1.1 ${found.status} ${found.title}`,
    'Connection: close',
    'Content-Type: application/problem+json',
    `Content-Length: ${Buffer.byteLength(body)}`,
  ];
  return `${head.join('\r\n')}\r\n\r\n${body}`;
}

/** The answer of a node without tokens to another user of its machine. */
export const foreignUser = problem(
  403,
  'forbidden',
  'a node without tokens serves only its own user and root; to admit others, set auth = "token", or insecure-open = true for everybody',
);
