import { existsSync } from 'node:fs';
import { FatalTaskError } from '../../client/index.ts';
import { asWork, leaseWatchOf } from '../../client/worker/handler-call.ts';
import { isCancelled } from '../../client/worker/task-runner.ts';
import type { Environment } from '../../core/environment.ts';
import { messageOf } from '../../core/errors.ts';
import { type Exit, ExitError } from '../../process/exit-error.ts';
import { leakText } from '../../process/secret-values.ts';
import { type Printed, Subprocess, type SubprocessOptions, type SubprocessResult } from '../../process/subprocess.ts';
import type { Execution } from '../execution/execution.ts';
import { hasEndedWithWorker } from '../execution/host.ts';
import { resultOfOutput } from '../execution/result.ts';
import { TaskFiles } from '../execution/task-files.ts';
import { unavailable, WorkerBrokenError } from '../execution/unavailable.ts';
import { BackgroundSteps } from '../steps/background-steps.ts';
import { CommandSteps } from '../steps/command-steps.ts';
import { withStepSocket } from '../steps/step-socket.ts';
import type { CommandSandbox, Workspace } from './driver.ts';
import { StallWatch } from './stall-watch.ts';

/** The process that a driver starts for a turn, and how its output is read. */
export interface TaskCommand extends Pick<SubprocessOptions, 'command' | 'stdin'> {
  /** Variables that replace those of the worker and the task. */
  readonly env?: Environment;
  /** The text of the file `QUORATE_PROMPT_FILE`. */
  readonly prompt?: string | undefined;
  readonly sandbox?: CommandSandbox | undefined;
  /** Aborts if the command is to be killed. */
  readonly stop?: AbortSignal;
  /** If the task is cancelled, the command gets this signal before it is killed. */
  readonly cancelSignal?: NodeJS.Signals | undefined;
  /** The fate of the processes that a successful command leaves behind. */
  readonly leftovers: 'stay' | 'end';
  onStdout(text: string): void;
  onStderr?(text: string): void;
  /** The error for an exit of the command or of one of its steps, if it is not always an `ExitError`. */
  errorOf?(ended: Exit): Error;
  /** The bytes that become the result. @throws Error if the attempt has failed. */
  outputOf(ended: SubprocessResult): Printed;
}

/**
 * Runs a command with the task's files and steps, and returns its result. A command that doesn't succeed ends only when
 * all its processes have. Each command reports its own totals to `task.usage`, and the execution adds them up.
 */
export async function runTaskCommand(command: TaskCommand, execution: Execution, workspace: Workspace): Promise<unknown> {
  const files = new TaskFiles(execution.task, await command.sandbox?.openHome(), command.prompt);
  try {
    const value = await asWork(execution.context, () => runWithSteps(command, execution, workspace, files));
    const flaw = files.readUsage();
    // Another attempt would spend as much again, and no budget would count it.
    if (flaw !== undefined) throw new FatalTaskError(`the usage in $QUORATE_USAGE_FILE can't be counted: ${flaw}`);
    return value;
  } finally {
    files.close();
    execution.carryOver();
  }
}

function runWithSteps(command: TaskCommand, execution: Execution, workspace: Workspace, files: TaskFiles): Promise<unknown> {
  const { task, context, checkpoint, spend, host, stepValues: values } = execution;
  let subprocess: Subprocess | undefined;
  let watch: StallWatch | undefined;
  const errorOf = (exit: Exit['exit']): Error => {
    const ended = { exit, stderr: subprocess?.stderr };
    if (hasEndedWithWorker(host, ended)) return new WorkerBrokenError('the worker stops');
    if (wasKilledByWatchdog(subprocess, exit)) return frozenError(task);
    if (watch?.stalled.aborted === true) return new Error(messageOf(watch.stalled.reason));
    return background.error() ?? command.errorOf?.(ended) ?? new ExitError(ended, task.id);
  };
  const background = new BackgroundSteps(execution.ended);
  const steps = new CommandSteps({
    background,
    context,
    checkpoint,
    values,
    spend,
    errorOf,
    maySpawn: host.maySpawn,
    secrets: host.secrets,
    saveFiles: workspace.saveFiles,
    workersSteps: workspace.workersSteps,
    readUsage: () => files.readUsage(),
  });
  return withStepSocket(
    (link) => {
      watch?.onActivity();
      return steps.serve(link).finally(() => watch?.onActivity());
    },
    async (path) => {
      const env = {
        ...execution.env,
        ...files.env,
        ...workspace.env,
        ...command.env,
        QUORATE_STEP_SOCKET: path,
        QUORATE_STEP_KEY: undefined,
      };
      const started = (await command.sandbox?.confine('exec', command.command, env)) ?? { command: command.command, env };
      execution.ended.throwIfAborted();
      subprocess = new Subprocess({
        ...started,
        stdin: command.stdin,
        cwd: workspace.folder,
        secrets: host.secrets,
        lease: leaseWatchOf(context),
        onStart(family) {
          workspace.onStart?.(family);
          background.onStart(family);
        },
        onExit: () => {
          background.onExit();
          steps.onScriptEnded();
        },
        onStdout(text) {
          watch?.onActivity();
          command.onStdout(text);
        },
        onStderr(text) {
          watch?.onActivity();
          context.output(text);
          command.onStderr?.(text);
        },
      });
      watch = new StallWatch(execution, workspace.folder);
      return await supervise(subprocess, command, execution, workspace, { background, watch });
    },
  );
}

async function supervise(
  subprocess: Subprocess,
  command: TaskCommand,
  execution: Execution,
  { folder, leftovers }: Workspace,
  { background, watch }: { readonly background: BackgroundSteps; readonly watch: StallWatch },
): Promise<unknown> {
  const { task, context, note, host } = execution;
  const kill = (): void => subprocess.kill(isCancelled(context.signal) ? command.cancelSignal : undefined);
  const killNow = (): void => subprocess.killNow();
  for (const each of [execution.ended, command.stop, watch.stalled]) each?.addEventListener('abort', kill, { once: true });
  host.hurry.addEventListener('abort', killNow);
  try {
    const ended = await subprocess.result.catch((error: unknown) => {
      // A task's variable with a NUL would fail at every worker.
      if (error instanceof TypeError) throw error;
      throw unavailable(task, `no command can start: ${existsSync(folder) ? messageOf(error) : `the folder ${folder} is gone`}`);
    });
    if (command.stop?.aborted !== true && hasEndedWithWorker(host, ended)) throw new WorkerBrokenError('the worker stops');
    if (wasKilledByWatchdog(subprocess, ended.exit)) throw frozenError(task);
    const value = valueOf(command.outputOf(ended), execution);
    await background.demandAwaited();
    // A command that is told to end may exit with 0.
    watch.stalled.throwIfAborted();
    if ((leftovers ?? command.leftovers) === 'end') subprocess.kill();
    else if (ended.isCut) note('it left processes that still had its output open, and what they print is lost');
    return value;
  } catch (error) {
    // Children in the background would run beside the next attempt.
    subprocess.kill();
    throw watch.stalled.aborted ? watch.stalled.reason : error;
  } finally {
    watch.close();
    await subprocess.gone().finally(() => host.hurry.removeEventListener('abort', killNow));
  }
}

/** The caller of a step that is killed counts as ended by a signal too. */
const wasKilledByWatchdog = (subprocess: Subprocess | undefined, exit: Exit['exit']): boolean =>
  subprocess?.wasOverdue === true && typeof exit === 'string';

/** The cluster may have kept the task for this worker, which can begin it again at once. */
const frozenError = (task: Execution['task']): Error =>
  unavailable(task, 'the command was killed, because its worker stood still for longer than the lease', { retryAfterMs: 1 });

/** @throws FatalTaskError if the output is data, and has a secret. */
function valueOf(printed: Printed, { host: { rules, secrets, answers }, note }: Execution): unknown {
  const variable = answers === 'data' ? secrets.variableIn(printed.bytes) : undefined;
  if (variable !== undefined) throw new FatalTaskError(leakText('the result', variable));
  const { value, loss } = resultOfOutput({ ...printed, bytes: secrets.maskBytes(printed.bytes) }, rules);
  if (loss !== undefined) note(loss);
  return value;
}
