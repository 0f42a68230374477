import { QuorateError } from '../../src/core/errors.ts';

/** Exit codes of the process. Scripts rely on them. */
export const exitCodes = {
  ok: 0,
  error: 1,
  usage: 2,
  notFound: 3,
  unavailable: 4,
  conflict: 5,
  timeout: 6,
  denied: 7,
  /** Also used if a simulated run broke an invariant. */
  unhealthy: 8,
  /** A simulated run was safe but didn't recover. */
  stuck: 9,
  /** The program threw in a simulated run. */
  crashed: 10,
  /** An `expect` line of a scenario did not hold. */
  unmet: 11,
  interrupted: 130,
} as const;

export type ExitCode = (typeof exitCodes)[keyof typeof exitCodes];

const byFailure: Readonly<Record<string, ExitCode>> = {
  invalid_argument: exitCodes.usage,
  too_large: exitCodes.usage,
  not_found: exitCodes.notFound,
  unknown_agent: exitCodes.notFound,
  unknown_task: exitCodes.notFound,
  no_leader: exitCodes.unavailable,
  no_quorum: exitCodes.unavailable,
  unavailable: exitCodes.unavailable,
  overloaded: exitCodes.unavailable,
  version_mismatch: exitCodes.conflict,
  stale_generation: exitCodes.conflict,
  stale_fence: exitCodes.conflict,
  lock_busy: exitCodes.conflict,
  lock_lost: exitCodes.conflict,
  id_conflict: exitCodes.conflict,
  step_conflict: exitCodes.conflict,
  already_completed: exitCodes.conflict,
  wrong_state: exitCodes.conflict,
  wrong_cell: exitCodes.usage,
  idempotency_conflict: exitCodes.conflict,
  certificate_required: exitCodes.denied,
  bad_certificate: exitCodes.denied,
  locked: exitCodes.denied,
  change_pending: exitCodes.conflict,
  not_caught_up: exitCodes.conflict,
  would_lose_quorum: exitCodes.conflict,
  unauthorized: exitCodes.denied,
  forbidden: exitCodes.denied,
  token_refused: exitCodes.denied,
  operator_required: exitCodes.denied,
  operator_refused: exitCodes.denied,
  byzantine_unavailable: exitCodes.conflict,
  already_voted: exitCodes.conflict,
  upgrade_unfinished: exitCodes.conflict,
  session_expired: exitCodes.conflict,
  raft_divergence: exitCodes.unhealthy,
  timeout: exitCodes.timeout,
  outcome_unknown: exitCodes.timeout,
  aborted: exitCodes.interrupted,
  internal: exitCodes.error,
};

const byStatus: Readonly<Record<number, ExitCode>> = {
  400: exitCodes.usage,
  401: exitCodes.denied,
  403: exitCodes.denied,
  404: exitCodes.notFound,
  409: exitCodes.conflict,
  413: exitCodes.usage,
  429: exitCodes.unavailable,
  503: exitCodes.unavailable,
  504: exitCodes.timeout,
};

/** Maps the code of a failure to an exit code. An unknown code is mapped by its HTTP status. */
export const exitCodeOf = (code: string, status?: number): ExitCode => byFailure[code] ?? byStatus[status ?? 0] ?? exitCodes.error;

const advice: Readonly<Record<string, string>> = {
  no_leader: 'wait for an election, then see `quorate status`',
  no_quorum:
    'the network is split, or nodes are down: `quorate partition status` shows the sides; name a node of a side with a majority in --endpoints, or read keys and tasks with --consistency local',
  unavailable: 'run `quorate doctor`, or name other nodes with --endpoints',
  overloaded: 'retry in a moment',
  version_mismatch: 'read the key again and retry with its version',
  stale_generation: 'the agent was registered again; use the latest generation',
  stale_fence: 'the task was assigned to another agent; discard the result',
  lock_busy: '`quorate explain lock NAME` shows its holders and waiters',
  lock_lost: 'another holder may have begun; take the lock again, and check what was left half done',
  id_conflict: 'choose another --id, or submit exactly the same task',
  timeout: 'retry, or raise --timeout',
  outcome_unknown:
    'the write may have taken effect, or may still, whatever a read shows; repeat only a write that cannot happen twice, such as `kv put --if-version` or `task submit --id`',
  bad_certificate: 'check it with `quorate vote verify`',
  change_pending: 'wait until the previous change is done, then retry',
  not_caught_up: 'retry in a moment; `quorate member list` shows the members',
  unauthorized:
    'set --token, QUORATE_TOKEN or QUORATE_TOKEN_FILE; `cluster init` wrote the first one to admin.token; a revoked machine runs `quorate leave`, and joins again; after `dr promote` or `snapshot restore`, create one with `quorate token create --can admin --ttl 30d --data-dir DIR` (docs/security.md)',
  forbidden: 'ask an administrator for a token with this right: quorate token create',
  token_refused: 'create a new one with `quorate member token`',
  operator_required: 'set --data-dir to the data directory of that node, or QUORATE_TOKEN_FILE to its operator.token',
  operator_refused: 'set --data-dir to the data directory of the node that --endpoints names',
  would_lose_quorum: 'first start the voters that are down (`quorate status` shows them), or remove those',
  byzantine_unavailable:
    'votes need at least 4 voters; `quorate member promote NAME` makes a learner one, and `quorate invite` adds a machine',
  already_voted: 'ballots are final',
  upgrade_unfinished: '`quorate upgrade status` shows which nodes are behind',
  raft_divergence: 'see `quorate status` and repair the node whose log differs',
  unknown_agent: '`quorate agent list` shows the agents',
  unknown_task: '`quorate task list` shows the tasks',
};

/** The next step if a majority runs, but a vote needs more. */
export const tooFewVotersAdvice =
  'start the voters that are down; if they are gone for good, see docs/operations.md, "When too few voters are left for a vote"';

/** The next step if a promotion has ended the cluster. */
export const supersededAdvice =
  'name nodes of the new cluster with --endpoints or `quorate context add`; the old ones join it with empty directories';

/** The next step for a failure, if there is one. */
export const adviceOf = (code: string): string | undefined => advice[code];

/** An error that ends the command with one line: the reason and the next step. */
export class CliError extends Error {
  override readonly name = 'CliError';
  readonly exitCode: ExitCode;
  /** The next step for the user. */
  readonly next: string | undefined;

  constructor(exitCode: ExitCode, why: string, next?: string, options?: { cause?: unknown }) {
    super(why, options);
    this.exitCode = exitCode;
    this.next = next;
  }
}

/** Ends the process with the exit code of a program that it has run. That program has said what went wrong. */
export class CommandExit extends Error {
  override readonly name = 'CommandExit';
  readonly exitCode: number;

  constructor(exitCode: number) {
    super(`the command has exited with ${exitCode}`);
    this.exitCode = exitCode;
  }
}

/** The same error with a further step for the user: how to go on without doing anything twice. */
export function withStep({ exitCode, message, next }: CliError, step: string, why = message): CliError {
  // After a timeout or Ctrl-C, this step is better than to retry or to look for oneself.
  const before = next === undefined || exitCode === exitCodes.timeout || exitCode === exitCodes.interrupted ? '' : `${next}; then `;
  return new CliError(exitCode, why, `${before}${step}`);
}

export const usageError = (why: string, next?: string): CliError => new CliError(exitCodes.usage, why, next);

export const interrupted = (next?: string): CliError => new CliError(exitCodes.interrupted, 'interrupted', next);

export const isInterruption = (error: unknown): boolean => error instanceof CliError && error.exitCode === exitCodes.interrupted;

/** Gives the errors of the client library an exit code and the next step. */
export const forPeople = <T>(work: Promise<T>): Promise<T> =>
  work.catch((error: unknown) => {
    if (!(error instanceof QuorateError)) throw error;
    const { code, detail } = error.failure;
    throw new CliError(exitCodeOf(code), detail, adviceOf(code), { cause: error });
  });
