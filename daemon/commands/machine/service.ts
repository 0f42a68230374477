import { execFile } from 'node:child_process';
import { realpath, rm } from 'node:fs/promises';
import { dirname } from 'node:path';
import type { Command } from 'commander';
import { isThere, writeDurably } from '../../../src/storage/files.ts';
import type { Context } from '../../cli/context.ts';
import { CliError, exitCodes } from '../../cli/errors.ts';
import { example } from '../../cli/example.ts';
import { makeDirectory } from '../../cli/files.ts';
import { printerOf } from '../../cli/session.ts';
import { readMembership } from '../../machine/home.ts';
import { type UserService, userServiceOf } from '../../machine/service.ts';

/** `service install` and `service uninstall`. */
export function addServiceCommands(program: Command, context: Context): void {
  const service = program.command('service').description("start this machine's node and workers again after a reboot");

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
      await writeDurably(path, text, 0o644);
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
}

/** Returns the path of the file that it has removed, if there was one. */
export async function uninstallService(context: Context): Promise<string | undefined> {
  const { path, disable } = await ownService(context);
  if (!(await isThere(path))) return undefined;
  // Without its file the service can't start, even if this fails.
  await firstFailure(disable, context);
  await rm(path);
  return path;
}

/** The real path, because version managers put links into folders that end with the shell. */
const ownService = async ({ executable, env }: Context): Promise<UserService> =>
  userServiceOf(process.platform, [process.execPath, await realpath(executable)], env);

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
