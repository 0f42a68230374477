/**
 * Reasons why a request failed. The HTTP API and the CLI's exit codes use the same codes.
 *
 * A failure is *definite* if the command did not and will not take effect. Only then is it safe to retry blindly.
 */
export const failureCodes = [
  'invalid_argument',
  'not_found',
  'unknown_agent',
  'unknown_task',
  'version_mismatch',
  'stale_generation',
  'stale_fence',
  'lock_busy',
  'lock_lost',
  'id_conflict',
  'step_conflict',
  'already_completed',
  'wrong_state',
  'idempotency_conflict',
  'certificate_required',
  'bad_certificate',
  'locked',
  'change_pending',
  'not_caught_up',
  'would_lose_quorum',
  'unauthorized',
  'forbidden',
  'token_refused',
  'operator_required',
  'operator_refused',
  'session_expired',
  'byzantine_unavailable',
  'already_voted',
  'raft_divergence',
  'upgrade_unfinished',
  'wrong_cell',
  'no_quorum',
  'no_leader',
  'outcome_unknown',
  'overloaded',
  'too_large',
  'unavailable',
  'timeout',
  'aborted',
  'internal',
] as const;
export type FailureCode = (typeof failureCodes)[number];

/** Reads a code from another node or release. Unknown codes become `internal`. */
export const failureCode = (text: unknown): FailureCode => failureCodes.find((code) => code === text) ?? 'internal';

export interface Failure {
  readonly code: FailureCode;
  /** One sentence for people. */
  readonly detail: string;
  /** Facts that help the caller, such as the current `version` of a key or the `leader`. */
  readonly data?: Readonly<Record<string, unknown>>;
}

/** True if the command, or all commands of the call, certainly did not and will not take effect. */
export const isDefinite = ({ code, data }: Failure): boolean =>
  !['outcome_unknown', 'timeout', 'aborted', 'session_expired'].includes(code) && data?.['isPartial'] !== true;

/** The result of a request. */
export type Answer<T> = { readonly ok: true; readonly value: T } | { readonly ok: false; readonly failure: Failure };

/** An expected failure, thrown only at the edges. Protocols return a `Failure` as a value. */
export class QuorateError extends Error {
  override readonly name = 'QuorateError';
  readonly failure: Failure;

  constructor(failure: Failure, options?: { cause?: unknown }) {
    super(`${failure.code}: ${failure.detail}`, options);
    this.failure = failure;
  }

  get code(): FailureCode {
    return this.failure.code;
  }

  get isDefinite(): boolean {
    return isDefinite(this.failure);
  }
}

export const failure = (code: FailureCode, detail: string, data?: Failure['data']): Failure =>
  data === undefined ? { code, detail } : { code, detail, data };

/** Code of a system error, for example ENOENT; empty if there is none. */
export const codeOf = (error: unknown): string =>
  error instanceof Error && 'code' in error && typeof error.code === 'string' ? error.code : '';

/** The message of a caught value. An `AggregateError` of Node.js has none, and gives its name. */
export const messageOf = (error: unknown): string => (error instanceof Error ? error.message || error.name : String(error));

/** EDQUOT on Linux and on macOS. Node.js has no name for it. */
const quotaErrors: readonly unknown[] = [-122, -69];

/** Whether a write has failed because the disk is full, or the user's quota on it. */
export const isDiskFull = (error: unknown): boolean =>
  ['ENOSPC', 'EDQUOT'].includes(codeOf(error)) || (error instanceof Error && 'errno' in error && quotaErrors.includes(error.errno));
