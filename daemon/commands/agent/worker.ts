import { setTimeout as pause } from 'node:timers/promises';
import {
  type AgentRegistration,
  createClient,
  createWorker,
  QuorateError,
  type TaskHandler,
  type WorkerOptions,
} from '../../../src/client/index.ts';
import { type ChangeExecutorOptions, createChangeExecutor } from '../../../src/coding/change-executor.ts';
import { checkVoting } from '../../../src/coding/change/approval.ts';
import type { ChangeOptions } from '../../../src/coding/change/options.ts';
import { withoutForgeToken } from '../../../src/coding/forge/open-forge.ts';
import { Git, noGitPlace } from '../../../src/coding/git/git.ts';
import { RemoteAwayError } from '../../../src/coding/git/known-remote.ts';
import { announceWorker } from '../../../src/coding/git/source.ts';
import type { CodingDriver } from '../../../src/coding/sandbox/coding-driver.ts';
import { anySignal } from '../../../src/core/abort-signals.ts';
import { afterAwake } from '../../../src/core/awake-timer.ts';
import { retryPauseMs } from '../../../src/core/backoff.ts';
import type { Environment } from '../../../src/core/environment.ts';
import { messageOf } from '../../../src/core/errors.ts';
import { modelCapability } from '../../../src/core/instructions.ts';
import { landingType } from '../../../src/core/landing.ts';
import { noBroadcastsCapability } from '../../../src/core/reserved-names.ts';
import { typesLabel } from '../../../src/core/source.ts';
import { backgroundTime } from '../../../src/core/system-time.ts';
import type { ExecutorHost } from '../../../src/executor/execution/host.ts';
import type { ResultRules } from '../../../src/executor/execution/result.ts';
import { WorkerBrokenError } from '../../../src/executor/execution/unavailable.ts';
import { createExecutor, type Executor } from '../../../src/executor/executor.ts';
import { keepingAwake } from '../../../src/process/keep-awake.ts';
import type { SecretValues } from '../../../src/process/secret-values.ts';
import { SetupError } from '../../../src/process/setup-error.ts';
import { removeLeftovers } from '../../../src/process/temporary-files.ts';
import { watchdog } from '../../../src/process/watchdog.ts';
import { maxLabelLength } from '../../../src/state/bounds.ts';
import type { Context } from '../../cli/context.ts';
import { CliError, exitCodes, interrupted } from '../../cli/errors.ts';
import { ApiError } from '../../cli/http.ts';
import { type ClientSettings, reachOf } from '../../cli/settings.ts';
import type { DetachedWorker } from '../../machine/workers.ts';
import type { CommandAccess } from './command-access.ts';
import type { Judge } from './judge.ts';

export interface CommandWorkerOptions {
  readonly settings: ClientSettings;
  readonly agent: AgentRegistration;
  /** The longest outage that a command outlasts; 0 for a worker without patience. */
  readonly patienceMs: number;
  /** Shell command or coding agent for each task. Without it, the worker claims no tasks. */
  readonly driver: CodingDriver | undefined;
  /** Set with `--worktree`. */
  readonly worktree: ChangeOptions | undefined;
  readonly rules: ResultRules;
  readonly maySpawn: boolean;
  readonly stallMs?: number | undefined;
  /** It claims only tasks of these types. Undefined: of all. */
  readonly types: readonly string[] | undefined;
  /** Time that a stopping worker gives its running tasks. */
  readonly graceMs: number;
  /** Casts the node's ballots. */
  readonly judge: Judge | undefined;
  /** Set in the background, where it tells the starting command how far the start has come. */
  readonly detached?: DetachedWorker | undefined;
  /** Set if the commands must not act as the user. */
  readonly access?: CommandAccess | undefined;
  readonly env: Environment;
  readonly secrets: SecretValues;
  /** Prints one line for people. */
  readonly log: (text: string) => void;
}

/** Rejections of a registration that a later attempt would get as well. */
const final: ReadonlySet<string> = new Set(['invalid_argument', 'unauthorized', 'forbidden']);
/** Delay between attempts to register. */
const retryMs = 1000;
/** Time after the grace at which it stops waiting for nodes that don't answer. */
const leaveMs = 3_000;
/** Time between two searches for the temporary files of killed workers. */
const cleanEveryMs = 3_600_000;

/**
 * Runs a command for each task or vote. A task's payload is on stdin; stdout becomes its result. Kills the command if
 * the lease is lost or the task is cancelled. When told to stop, waits for running tasks and deregisters.
 *
 * @throws QuorateError if the cluster rejects the agent, or later its token: a service manager starts it again, perhaps
 * with a new one.
 * @throws CliError if no task can succeed here until a person acts.
 */
export async function runCommands(options: CommandWorkerOptions, { interrupt: stop, stopSlowly }: Context): Promise<void> {
  const { settings, driver, worktree, rules, maySpawn, graceMs, judge, env, secrets, log } = options;
  const hurry = stopSlowly(graceMs);
  const { endpoints, memory, token, tls, givenTimeoutMs } = settings;
  // A judge casts the ballots of one node.
  const learnVoters = judge === undefined && settings.learnVoters;
  const client = createClient({ endpoints, token, tls, learnVoters, memory, timeoutMs: givenTimeoutMs });
  // Ends the executor's work in the background, whatever has ended the worker.
  const done = new AbortController();
  setInterval(() => void removeLeftovers(), cleanEveryMs).unref();
  try {
    if (worktree !== undefined) await announceWorker(new Git(process.cwd(), { ...env, ...noGitPlace }));
    await removeLeftovers();
    const host = { client, rules, maySpawn, stallMs: options.stallMs, env, secrets, stop: anySignal(stop, done.signal), hurry, log };
    if (driver !== undefined || judge !== undefined) await watchdog.prove();
    const prepareAccess = async (): Promise<void> => await options.access?.prepare(stop);
    const create = driver && (() => executorFor({ ...host, driver, folder: process.cwd(), prepareAccess }, worktree));
    const executor = create && (await onceRemoteAnswers(create, stop, options));
    if (!stop.aborted) await serve(options, executor, host);
  } catch (error) {
    throw error instanceof SetupError ? new CliError(exitCodes.error, error.message, error.next) : error;
  } finally {
    done.abort();
    judge?.stop();
    client.close();
    await options.access?.close();
  }
}

/** Waits for a remote that this checkout has pushed to before. Returns undefined if it is told to stop. */
async function onceRemoteAnswers(
  create: () => Promise<Executor>,
  stop: AbortSignal,
  { log, detached }: CommandWorkerOptions,
): Promise<Executor | undefined> {
  for (let failures = 1; !stop.aborted; failures++) {
    try {
      return await create();
    } catch (error) {
      if (!(error instanceof RemoteAwayError)) throw error;
      log(`waiting: ${error.message}`);
      await detached?.reach('waiting');
      await pause(retryPauseMs({ firstMs: retryMs, maxMs: 30 * retryMs }, failures), undefined, { signal: stop }).catch(() => {});
    }
  }
  return undefined;
}

/** The agent with its repository, and with the types by which the cluster tells whether it would take a change. */
function registrationOf({ agent, worktree, types, judge }: CommandWorkerOptions, executor: Executor | undefined): AgentRegistration {
  // A judge has `onCommands`, but only for votes.
  const capabilities = [...agent.capabilities, ...(executor?.capabilities ?? []), ...(judge === undefined ? [] : [noBroadcastsCapability])];
  const listed = worktree && types?.join(',');
  const own = listed === undefined || listed.length > maxLabelLength ? undefined : { [typesLabel]: listed };
  return { ...agent, capabilities, labels: { ...agent.labels, ...own } };
}

async function serve(
  options: CommandWorkerOptions,
  executor: Executor | undefined,
  { client, stop, hurry }: Pick<ExecutorHost, 'client' | 'stop' | 'hurry'>,
): Promise<void> {
  const { worktree, types = ['*'], graceMs, judge, log } = options;
  const agent = registrationOf(options, executor);
  const refused = new AbortController();
  const worker = createWorker({
    client,
    agent,
    patienceMs: options.patienceMs,
    onRegistered: armingWatchdog(options),
    onCommands: judge && ((commands) => judge.hear(commands)),
    onError: (error) => {
      if (error instanceof QuorateError && error.code === 'unauthorized') refused.abort(error);
      else log(`agent ${agent.id}: ${messageOf(error)}`);
    },
    onHeard: () => log(`agent ${agent.id}: the cluster answers again`),
  });
  worker.onSeat(({ isHolder, fence }) =>
    log(`agent ${agent.id} ${isHolder ? 'holds' : "doesn't hold"} the seat of group ${agent.group}${isHolder ? `, fence ${fence}` : ''}`),
  );
  const start = async (): Promise<void> => {
    if (worktree?.vote === true) await checkVoting(client, stop);
    await options.access?.open(stop);
    await worker.start(stop);
  };
  if (executor !== undefined) {
    const handler = watched(keepingAwake(executor, options.env), refused, { stop, hurry, log });
    for (const type of new Set(worktree === undefined || types.includes('*') ? types : [...types, landingType]))
      worker.onTask(type, handler);
  }
  if (!(await hasStarted(start, stop, options))) return;
  if (agent.capabilities.includes(modelCapability))
    log('the model takes tasks with --prompt, --fields or --schema; start it with --types for tasks whose payload is the prompt');
  log(`agent ${agent.id} registered, generation ${worker.generation}`);
  await options.detached?.reach('registered');
  const end = anySignal(stop, refused.signal);
  if (!end.aborted) await new Promise((resolve) => end.addEventListener('abort', resolve, { once: true }));
  afterAwake(backgroundTime, graceMs + leaveMs, () => client.close());
  await worker.drain({ deadlineMs: graceMs, signal: hurry });
  watchdog.setNotice(undefined);
  if (hurry.aborted) throw interrupted();
  if (!stop.aborted) refused.signal.throwIfAborted();
}

/** Gives the watchdog each registration of a patient agent, so that its tasks don't wait after a crash. */
function armingWatchdog({ settings, agent }: CommandWorkerOptions): WorkerOptions['onRegistered'] {
  const client = reachOf(settings);
  const generations = new Map<number | undefined, number>();
  return (registered) => {
    if (registered.holdMs === undefined) return;
    generations.set(registered.cell, registered.generation);
    const registrations = [...generations].map(([cell, generation]) => ({ cell, generation }));
    watchdog.setNotice({ client, agent: agent.id, registrations });
  };
}

/** Aborts `refused` if the worker is broken, and tells the user if a stop waits for running tasks. */
function watched(
  handler: TaskHandler,
  refused: AbortController,
  { stop, hurry, log }: Pick<ExecutorHost, 'stop' | 'hurry' | 'log'>,
): TaskHandler {
  let running = 0;
  stop.addEventListener('abort', () => {
    if (running > 0 && !hurry.aborted) log('stopping: running tasks have the time of --grace; a second signal stops them at once');
  });
  return async (task, context) => {
    running++;
    try {
      return await handler(task, context);
    } catch (error) {
      const next = 'no task has lost an attempt; fix the sign-in, key, credit or arguments, and start the worker again';
      if (error instanceof WorkerBrokenError) refused.abort(new CliError(exitCodes.error, `the worker stops: ${error.message}`, next));
      throw error;
    } finally {
      running--;
    }
  };
}

/**
 * Retries until it succeeds. Returns false if it is told to stop.
 *
 * @throws QuorateError if the cluster rejects the agent.
 */
async function hasStarted(start: () => Promise<void>, stop: AbortSignal, { log, detached }: CommandWorkerOptions): Promise<boolean> {
  while (!stop.aborted) {
    try {
      await start();
      return true;
    } catch (error) {
      if (stop.aborted) return false;
      if (!(error instanceof QuorateError || error instanceof ApiError) || final.has(error.code)) throw error;
      log(`cannot register yet: ${messageOf(error)}`);
      await detached?.reach('waiting');
      await pause(retryMs, undefined, { signal: stop }).catch(() => {});
    }
  }
  return false;
}

function executorFor(options: Omit<ChangeExecutorOptions, 'worktree'>, worktree: CommandWorkerOptions['worktree']): Promise<Executor> {
  if (worktree !== undefined) return createChangeExecutor({ ...options, worktree });
  return createExecutor({ ...options, env: withoutForgeToken(options.env, undefined) });
}
