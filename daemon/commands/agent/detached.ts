import type { Command } from 'commander';
import { devName } from '../../../src/client/contexts/contexts-file.ts';
import type { Environment } from '../../../src/core/environment.ts';
import { wholeNumber } from '../../cli/arguments.ts';
import type { Context } from '../../cli/context.ts';
import { CliError, exitCodes, interrupted, usageError } from '../../cli/errors.ts';
import { example } from '../../cli/example.ts';
import { pause } from '../../cli/http.ts';
import { visible } from '../../cli/output.ts';
import { printerOf, type Session } from '../../cli/session.ts';
import { tail } from '../../cli/tail.ts';
import { pollMs } from '../../machine/background.ts';
import { inTurn } from '../../machine/home.ts';
import { toolsOf } from '../../machine/worker-tools.ts';
import { DetachedWorker, type WorkerStage } from '../../machine/workers.ts';

/**
 * Runs this `agent run` again in the background, and returns once it has registered. `commands` are the worker's.
 *
 * @throws CliError if it fails.
 */
export async function detachWorker(id: string, commands: readonly string[], session: Session): Promise<void> {
  const { context, printer, cluster } = session;
  const worker = new DetachedWorker(id, context.env);
  // A later `context use` must not move the worker to another cluster.
  const env = { ...context.env, QUORATE_CONTEXT: cluster.context ?? devName };
  const plan = { args: process.argv.slice(2), folder: process.cwd(), env, tools: toolsOf(commands, env) };
  await inTurn(context, async () => {
    if ((await worker.process.pid()) !== undefined)
      throw new CliError(
        exitCodes.conflict,
        `the worker ${id} is already running here`,
        `run \`quorate agent stop ${id}\`, or choose another --id`,
      );
    await worker.start(plan, context);
  });
  try {
    const stage = await followStart(worker, session);
    if (stage !== 'registered') throw await failedStart(worker, stage);
    await worker.keepPlan(plan);
  } catch (error) {
    await worker.process.stop();
    throw error;
  }
  const answer = { id, pid: await worker.process.pid(), log: worker.process.log };
  printer.value(answer, () => `agent ${id} runs in the background`);
  if (printer.format === 'table') printer.note(`Its log: quorate agent logs ${id}\nTo stop it: quorate agent stop ${id}`);
}

/** Shows the worker's warnings until its start has an outcome. The line about that outcome is left to the caller. */
async function followStart(worker: DetachedWorker, { context: { interrupt }, printer }: Session): Promise<WorkerStage> {
  for (let shown = 0; !interrupt.aborted; await pause(pollMs, interrupt)) {
    const stage = await worker.stage();
    const lines = (await worker.process.output()).slice(shown, -1);
    for (const line of lines) printer.note(line);
    shown += lines.length;
    if (stage !== 'starting') return stage;
  }
  throw interrupted();
}

async function failedStart({ process: run }: DetachedWorker, stage: WorkerStage): Promise<CliError> {
  const why = `the worker has not started: ${await run.lastWords()}`;
  if (stage === 'waiting') return new CliError(exitCodes.unavailable, why, 'see `quorate status`');
  return new CliError(Object.values(exitCodes).find((code) => code === run.exitCode) || exitCodes.error, why);
}

const idArgument = ['[id]', 'id of the agent (default: the only detached worker of this machine)'] as const;

/** `agent logs` and `agent stop`. */
export function addDetachedCommands(agent: Command, context: Context): void {
  agent
    .command('logs')
    .description('print the end of the log of a worker that was started here with --detach')
    .argument(...idArgument)
    .option('-f, --follow', 'keep printing new lines until Ctrl-C')
    .option('--lines <n>', 'number of lines', wholeNumber(0, 1_000_000), 100)
    .addHelpText('after', example('quorate agent logs worker-1 --follow'))
    .action(async (id: string | undefined, { follow = false, lines }: { readonly follow?: boolean; readonly lines: number }) => {
      const worker = await chosenWorker(id, context.env);
      for await (const text of tail(worker.process.log, { lines, follow }, context.interrupt)) context.out(visible(text, '\n\t'));
      if (context.interrupt.aborted) throw interrupted();
    });

  agent
    .command('stop')
    .description("stop a worker that was started here with --detach; `up` won't start it again")
    .argument(...idArgument)
    .addHelpText('after', example('quorate agent stop worker-1'))
    .action(async (id: string | undefined, _flags: unknown, command: Command) => {
      const worker = await chosenWorker(id, context.env);
      await worker.retire(context.interrupt);
      printerOf(command, context).value({ stopped: worker.id }, () => `agent ${worker.id} is stopped`);
    });
}

/** Without an id, a worker that was stopped for good counts only if there is no other. @throws CliError */
async function chosenWorker(id: string | undefined, env: Environment): Promise<DetachedWorker> {
  const all = await DetachedWorker.all(env);
  const plans = await Promise.all(all.map((worker) => worker.plan()));
  const current = plans.some(Boolean) ? all.filter((_, at) => plans[at] !== undefined) : all;
  const choice = `name one of ${current.map((worker) => worker.id).join(', ')}`;
  const [found, second] = id === undefined ? current : all.filter((worker) => worker.id === id);
  if (second !== undefined) throw usageError('this machine has several detached workers', choice);
  if (found !== undefined) return found;
  const next = all.length > 0 ? choice : 'start one with `quorate agent run --detach`';
  throw new CliError(exitCodes.notFound, `this machine has no detached worker ${id ?? ''}`.trim(), next);
}
