import { execFile } from 'node:child_process';
import { rm } from 'node:fs/promises';
import { dirname } from 'node:path';
import type { Command } from 'commander';
import { isThere, writeDurably } from '../../../src/storage/files.ts';
import type { Context } from '../../cli/context.ts';
import { CliError, exitCodes } from '../../cli/errors.ts';
import { example } from '../../cli/example.ts';
import { makeDirectory } from '../../cli/files.ts';
import { printerOf } from '../../cli/session.ts';
import { inTurn, readMembership } from '../../machine/home.ts';
import { Keeper } from '../../machine/keeper.ts';
import { OwnNode } from '../../machine/own-node.ts';
import { ownService, type UserService } from '../../machine/service.ts';
import { DetachedWorker } from '../../machine/workers.ts';

/** `service install` and `service uninstall`. */
export function addServiceCommands(program: Command, context: Context): void {
  const service = program.command('service').description("start this machine's node and workers again after a reboot or a crash");

  service
    .command('install')
    .description('have a systemd user unit or a launchd agent run `quorate up`')
    .addHelpText('after', example('quorate service install'))
    .action(async (_flags: unknown, command: Command) => {
      const printer = printerOf(command, context);
      if ((await readMembership(context.env)) === undefined)
        throw new CliError(exitCodes.notFound, 'this machine is in no cluster', 'run `quorate up` or `quorate join` first');
      const { path, text, enable, linger } = await ownService(context);
      await makeDirectory(dirname(path), 0o755);
      // The URL of a proxy may have a password.
      await writeDurably(path, text, 0o600);
      // After `down`, the machine stays down until the next `up`.
      await inTurn(context, async () => {
        if (await isAnythingRunning(context)) await new Keeper(context).start();
      });
      const failure = await firstFailure(enable, context);
      if (failure !== undefined)
        throw new CliError(
          exitCodes.error,
          `${path} is written but not enabled: ${failure}`,
          'repeat this in a login of this user; without systemd, let your system run `quorate up` at its start',
        );
      const starts = linger !== undefined && (await firstFailure([linger], context)) === undefined ? 'boot' : 'login';
      printer.value({ path, starts }, () => `installed ${path}: node and workers start at each ${starts}`);
      if (linger !== undefined && starts === 'login')
        printer.note(`They stop when you log out. To change both, run: sudo ${linger.join(' ')}`);
    });

  service
    .command('uninstall')
    .description('remove that service; what is running goes on')
    .addHelpText('after', example('quorate service uninstall'))
    .action(async (_flags: unknown, command: Command) => {
      const removed = await uninstallService(context);
      printerOf(command, context).value({ removed: removed ?? null }, () =>
        removed === undefined ? 'no service is installed' : `removed ${removed}`,
      );
    });

  service
    .command('keep', { hidden: true })
    .description('start the node and the detached workers again when they end; `up` runs this under the service')
    .addHelpText('after', example('quorate service keep'))
    .action(() => new Keeper(context).run());
}

async function isAnythingRunning(context: Context): Promise<boolean> {
  const workers = await DetachedWorker.all(context.env);
  const plans = await Promise.all(workers.map((worker) => worker.plan()));
  const hasNode = (await readMembership(context.env))?.kind === 'node';
  const processes = [...workers.filter((_, at) => plans[at] !== undefined), ...(hasNode ? [new OwnNode(context)] : [])];
  // A machine that has nothing to run yet counts as up.
  return processes.length === 0 || (await Promise.all(processes.map(({ process: run }) => run.pid()))).some((pid) => pid !== undefined);
}

export const isServiceInstalled = async (context: Context): Promise<boolean> => isThere((await ownService(context)).path);

/** Returns the path of the file that it has removed, if there was one. */
export async function uninstallService(context: Context): Promise<string | undefined> {
  const { path, disable } = await ownService(context);
  await new Keeper(context).stop();
  if (!(await isThere(path))) return undefined;
  // Without its file the service can't start, even if this fails.
  await firstFailure(disable, context);
  await rm(path);
  return path;
}

/** Runs commands in order. Returns the message of the first that fails. */
async function firstFailure(commands: UserService['enable'], { env, interrupt: signal }: Context): Promise<string | undefined> {
  for (const [program = '', ...args] of commands) {
    const failure = await new Promise<string | undefined>((resolve) => {
      execFile(program, args, { env, signal }, (error, _out, said) => resolve(error === null ? undefined : said.trim() || error.message));
    });
    if (failure !== undefined) return `\`${program} ${args.join(' ')}\` says: ${failure}`;
  }
  return undefined;
}
