import { setTimeout as pause } from 'node:timers/promises';
import * as z from 'zod';
import { AgingMap } from '../../../src/core/aging-map.ts';
import { anySignal } from '../../../src/core/any-signal.ts';
import {
  createClient,
  createWorker,
  type QuorateClient,
  QuorateError,
  type TaskContext,
  type Worker,
  type WorkerTask,
} from '../../../src/client/index.ts';
import { messageOf } from '../../cli/errors.ts';
import { ApiError, type Http } from '../../cli/http.ts';
import type { ClientSettings, Environment } from '../../cli/settings.ts';
import { type PresetChoice, PresetRun, reservesOf } from './preset-run.ts';
import { type Job, maxOutputBytes, type ResultKind, resultOf, Subprocess } from './subprocess.ts';
import { TaskFiles } from './task-files.ts';

export interface CommandWorkerOptions {
  readonly settings: ClientSettings;
  readonly agent: {
    readonly id: string;
    readonly capabilities: readonly string[];
    readonly swarms?: readonly string[];
    readonly concurrency: number;
    readonly weight?: number;
    readonly ttlMs?: number;
    readonly role?: 'primary' | 'backup';
    readonly group?: string;
  };
  /** Shell command or coding agent for each task. Without it, the worker claims no tasks. */
  readonly exec: string | PresetChoice | undefined;
  /** How to handle output that is too long for a result. */
  readonly result: ResultKind;
  /** Casts the node's ballots. */
  readonly judge: Judge | undefined;
  readonly env: Environment;
  /** Prints one line for people. */
  readonly log: (text: string) => void;
}

/** Rejections of a registration that a later attempt would get as well. */
const final: ReadonlySet<string> = new Set(['invalid_argument', 'unauthorized', 'forbidden']);
/** Delay between attempts to register. */
const retryMs = 1000;
/** Time that a stopping worker gives its running tasks. */
const drainMs = 6_500;
/** Time after which it stops waiting for nodes that don't answer. After 10 s, a container's worker may be killed. */
const leaveMs = 9_500;

/**
 * Runs a command for each task or vote. A task's payload is on stdin; stdout becomes its result. Kills the command if
 * the lease is lost or the task is cancelled. When told to stop, waits a few seconds for running tasks and deregisters.
 *
 * @throws QuorateError if the cluster rejects the agent, or later its token: a service manager starts it again, perhaps
 * with a new one.
 */
export async function runCommands(options: CommandWorkerOptions, stop: AbortSignal): Promise<void> {
  const { settings, agent, exec, judge, log } = options;
  const { endpoints, token, tls, givenTimeoutMs } = settings;
  const client = createClient({ endpoints, token, tls, timeoutMs: givenTimeoutMs });
  const refused = new AbortController();
  const worker = createWorker({
    client,
    agent,
    onCommands: (commands) => judge?.hear(commands),
    onError: (error) => {
      if (error instanceof QuorateError && error.code === 'unauthorized') refused.abort(error);
      else log(`agent ${agent.id}: ${messageOf(error)}`);
    },
    onHeard: () => log(`agent ${agent.id}: the cluster answers again`),
  });
  if (exec !== undefined) {
    const jobOf = typeof exec === 'string' ? shellJobs(exec) : presetJobs(exec, client, log);
    worker.onTask('*', async (task, context) => runWithFiles(await jobOf(task, context), options, task, context));
  }
  worker.onSeat(({ isHolder, fence }) =>
    log(`agent ${agent.id} ${isHolder ? 'holds' : "doesn't hold"} the seat of group ${agent.group}${isHolder ? `, fence ${fence}` : ''}`),
  );
  try {
    if (!(await hasStarted(worker, stop, log))) return;
    log(`agent ${agent.id} registered, generation ${worker.generation}`);
    const end = anySignal(stop, refused.signal);
    if (!end.aborted) await new Promise((resolve) => end.addEventListener('abort', resolve, { once: true }));
    setTimeout(() => client.close(), leaveMs).unref();
    await worker.drain({ deadlineMs: drainMs });
    if (!stop.aborted) refused.signal.throwIfAborted();
  } finally {
    judge?.stop();
    client.close();
  }
}

/**
 * Retries until it succeeds. Returns false if it is told to stop.
 *
 * @throws QuorateError if the cluster rejects the agent.
 */
async function hasStarted(worker: Worker, stop: AbortSignal, log: (text: string) => void): Promise<boolean> {
  while (!stop.aborted) {
    try {
      await worker.start(stop);
      return true;
    } catch (error) {
      if (stop.aborted) return false;
      if (!(error instanceof QuorateError) || final.has(error.code)) throw error;
      log(`cannot register yet: ${messageOf(error)}`);
      await pause(retryMs, undefined, { signal: stop }).catch(() => {});
    }
  }
  return false;
}

type JobOf = (task: WorkerTask, context: TaskContext) => Promise<Job> | Job;

const shellJobs =
  (command: string): JobOf =>
  ({ payload }, context) => ({
    command,
    stdin: JSON.stringify(payload),
    onStdout: (text) => context.output(text),
    outputOf({ exitCode, stderr, ...output }) {
      if (exitCode !== 0) throw new Error(`exit ${exitCode ?? 'by signal'}${stderr === '' ? '' : `: ${stderr}`}`);
      return output;
    },
  });

function presetJobs(preset: PresetChoice, client: QuorateClient, log: (text: string) => void): JobOf {
  let hasWarned = false;
  return async (task, context) => {
    const reserves = await reservesOf(client, task.queue).catch((error: unknown) => {
      if (!hasWarned) log(`queue ${task.queue} can't be read, so only what ${preset.name} reports counts for budgets: ${messageOf(error)}`);
      hasWarned = true;
      return {};
    });
    return new PresetRun(preset, task, context, reserves);
  };
}

async function runWithFiles(job: Job, options: CommandWorkerOptions, task: WorkerTask, context: TaskContext): Promise<unknown> {
  const files = new TaskFiles(task);
  // A preset reports the usage itself. A file could replace its figures, or leave no room for its units.
  const hidden = job instanceof PresetRun ? { QUORATE_USAGE_FILE: undefined } : {};
  try {
    return await runCommand(job, { ...options, env: { ...options.env, ...files.env, ...hidden } }, task, context);
  } finally {
    const flaw = files.close();
    if (flaw !== undefined) options.log(`task ${task.id}: its usage file is ignored: ${flaw}`);
  }
}

async function runCommand(
  job: Job,
  { env, log, result }: CommandWorkerOptions,
  { id, type }: WorkerTask,
  context: TaskContext,
): Promise<unknown> {
  const { signal, attempt, fence } = context;
  signal.throwIfAborted();
  const process = new Subprocess({
    command: job.command,
    stdin: job.stdin,
    env: { ...env, QUORATE_TASK_ID: id, QUORATE_TASK_TYPE: type, QUORATE_ATTEMPT: String(attempt), QUORATE_FENCE: String(fence) },
    maxStdoutBytes: maxOutputBytes,
    onStdout: (text) => job.onStdout(text),
    onStderr: (text) => context.output(text),
  });
  for (const each of [signal, job.stop]) each?.addEventListener('abort', () => process.kill(), { once: true });
  const ended = await process.result;
  const say = (outcome: string): void => log(`task ${id}  attempt ${attempt}  ${signal.aborted ? messageOf(signal.reason) : outcome}`);
  try {
    const value = resultOf(job.outputOf(ended), result);
    say(ended.isCut ? 'done; it left processes that still had its output open, and what they print is lost' : 'done');
    return value;
  } catch (error) {
    const isPlainExit = ended.exitCode !== 0 && typeof job.command === 'string';
    say(isPlainExit ? `failed with exit ${ended.exitCode ?? 'by signal'}` : `failed: ${messageOf(error)}`);
    // Children in the background would run beside the next attempt.
    process.kill();
    throw error;
  } finally {
    await process.gone();
  }
}

export interface JudgeOptions {
  /** Shell command for each vote. */
  readonly exec: string;
  /** As the operator gave them. Others can replace those in the log, by which the node asks. */
  readonly capabilities: readonly string[];
  /** Client of the node whose ballots are cast, with no other endpoint. */
  readonly http: Http;
  readonly env: Environment;
  /** Prints one line for people. */
  readonly log: (text: string) => void;
}

const questionSchema = z.object({ type: z.literal('vote'), id: z.string(), kind: z.string(), subject: z.string() });
const topicSchema = questionSchema.pick({ kind: true, subject: true });
type Question = z.infer<typeof questionSchema>;

/** Maximum number of running commands. The next heartbeat asks for the remaining votes again. */
const maxJudging = 4;
/** Limit of remembered votes whose ballots were refused. A forgotten one is judged again. */
const maxRefused = 10_000;

/** True if the node refuses the vote's payload, for example because its task was retried. Waiting doesn't help then. */
const isFinalRefusal = (kind: string, error: unknown): boolean =>
  ['task-approve', 'secret-unlock'].includes(kind) && error instanceof ApiError && error.code === 'wrong_state';

/**
 * Casts a node's ballots. Runs a command for each vote that a heartbeat asks about, with the vote as JSON on stdin and
 * `QUORATE_VOTE_ID`, `_KIND` and `_SUBJECT` in its environment. On exit 0 its output is the choice. On any other exit
 * no ballot is cast, and a later heartbeat asks again.
 */
export class Judge {
  readonly #options: JudgeOptions;
  readonly #judging = new Map<string, Subprocess | undefined>();
  /** Heartbeats ask about these votes until they end, and each run of the command may cost money. */
  readonly #refused = new AgingMap<string, true>();

  constructor(options: JudgeOptions) {
    this.#options = options;
  }

  hear(commands: readonly unknown[]): void {
    for (const command of commands) {
      const question = questionSchema.safeParse(command);
      if (!question.success || this.#judging.has(question.data.id) || this.#judging.size >= maxJudging) continue;
      if (!this.#refused.has(question.data.id)) void this.#judge(question.data);
    }
  }

  /** Stops the running commands. Their votes are asked for again later. */
  stop(): void {
    for (const command of this.#judging.values()) command?.killNow();
  }

  async #judge({ id, kind, subject }: Question): Promise<void> {
    const { exec, capabilities, http, env, log } = this.#options;
    const path = `/v1/votes/${encodeURIComponent(id)}`;
    this.#judging.set(id, undefined);
    try {
      if (!capabilities.includes(`opinion:${kind}`)) return log(`no opinion on ${subject}: --capabilities lacks opinion:${kind}`);
      const vote = await http.request('GET', path);
      // The question may come from another node than the one whose ballot is cast.
      const own = topicSchema.parse(vote);
      if (own.kind !== kind || own.subject !== subject) return log(`no ballot on ${subject}: the vote has another kind or subject`);
      const about = { QUORATE_VOTE_ID: id, QUORATE_VOTE_KIND: kind, QUORATE_VOTE_SUBJECT: subject };
      const command = new Subprocess({ command: exec, stdin: JSON.stringify(vote), env: { ...env, ...about } });
      this.#judging.set(id, command);
      const { exitCode, stdout, stderr } = await command.result;
      if (exitCode !== 0) command.kill();
      await command.gone();
      if (exitCode !== 0) return log(`no opinion on ${subject}: ${stderr === '' ? `exit code ${exitCode ?? 'none'}` : stderr}`);
      await http.request('POST', `${path}/ballots`, { body: { choice: stdout }, isRepeatable: true });
      log(`voted ${stdout} on ${subject}`);
    } catch (error) {
      if (isFinalRefusal(kind, error)) this.#refused.set(id, true);
      if (this.#refused.size > maxRefused) this.#refused.delete(this.#refused.oldest ?? '');
      log(`no ballot on ${subject}: ${messageOf(error)}`);
    } finally {
      this.#judging.delete(id);
    }
  }
}
