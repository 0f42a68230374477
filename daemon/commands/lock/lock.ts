import { isDeepStrictEqual } from 'node:util';
import type { Command } from 'commander';
import type { Environment } from '../../../src/core/environment.ts';
import { lockBounds } from '../../../src/state/bounds.ts';
import { brokenLockSchema, lockPath } from '../../cli/answers/locks.ts';
import { duration, durationFrom, durationText, wholeNumber } from '../../cli/arguments.ts';
import { clusterVariables } from '../../cli/cluster-variables.ts';
import type { Context } from '../../cli/context.ts';
import { CommandExit, usageError } from '../../cli/errors.ts';
import { example } from '../../cli/example.ts';
import { openSession, type Session } from '../../cli/session.ts';
import type { GlobalFlags } from '../../cli/settings.ts';
import { runUnderLock } from './run-under-lock.ts';
import { followLock, listLocks, showLock } from './show-locks.ts';

/** The flags that need a command. */
interface RunFlags {
  readonly slots?: number;
  readonly wait?: number;
  readonly ttl?: number;
  readonly value?: string;
  readonly leaveRunning?: boolean;
  readonly hold?: number;
  readonly ifBusy?: number;
}

interface LockFlags extends RunFlags {
  readonly watch?: boolean;
  readonly break?: boolean;
}

const { tickets, minTtlMs, defaultTtlMs, maxTtlMs, maxHoldMs, graceMs } = lockBounds;
const afterDashes = 'write the command after --, as in `quorate lock deploy -- ./deploy.sh`';

export function addLockCommand(program: Command, context: Context): void {
  program
    .command('lock')
    .description('run a command while holding a lock, and exit as the command does; without a command, show holders and waiters')
    .usage('[options] [name] [-- command...]')
    .argument('[name]', 'without a name, list all locks that are held')
    .argument('[command...]', 'a program and its arguments; it finds its fence in QUORATE_LOCK_FENCE')
    .option('--slots <n>', 'holders at a time (default 1); all must name the same number', wholeNumber(1, tickets))
    .option('--wait <duration>', 'exit with 5 if the lock is not free in this time; 0s only tries (default: no limit)', duration)
    .option(
      '--if-busy <code>',
      'if --wait ends first, print nothing and exit with this code; a lost lock still gives 5',
      wholeNumber(0, 255),
    )
    .option(
      '--hold <duration>',
      'keep the lock taken for at least this long after its grant, also once the command has ended',
      durationFrom('0s', durationText(maxHoldMs)),
    )
    .option(
      '--ttl <duration>',
      `if this machine is lost, the lock passes on after this long (default ${durationText(defaultTtlMs)})`,
      durationFrom(durationText(minTtlMs), durationText(maxTtlMs)),
    )
    .option('--value <text>', "shown to readers of the lock, such as an elected leader's address")
    .option('--leave-running', "after the command's own exit, keep the processes that it has left, such as a daemon")
    .option('--watch', 'without a command: print holders and waiters now and at every change')
    .option(
      '--break',
      `as an administrator, end the present holders; the lock passes on within ${durationText(graceMs)}, even if their commands still run`,
    )
    .addHelpText('after', example('quorate lock deploy -- ./deploy.sh'))
    .action(async (name: string | undefined, argv: readonly string[], given: LockFlags, command: Command) => {
      const { watch = false, break: breaks = false, ...flags } = given;
      const typed = typedArguments(program);
      const session = openSession(command, context);
      if (watch && breaks) throw usageError('--watch and --break exclude each other', 'leave out one of them');
      if (name !== undefined && argv.length > 0) {
        if (watch || breaks) throw usageError(`${watch ? '--watch' : '--break'} runs no command`, 'leave out one of them');
        if (!isDeepStrictEqual(typed.slice(-argv.length), argv))
          throw usageError("the command's arguments are mixed with those of quorate", afterDashes);
        return await run(name, argv, flags, session, variablesOf(command, session));
      }
      // An empty variable after `--` must not look like a command that has succeeded.
      if (Object.keys(flags).length > 0 || typed.at(-1) === '--') throw usageError('the command is missing', afterDashes);
      if (name === undefined && (watch || breaks)) throw usageError('the name of the lock is missing', '`quorate lock` lists the locks');
      if (name === undefined) return await listLocks(session);
      return await (breaks ? breakLock : watch ? followLock : showLock)(lockPath(name), session);
    });
}

/** Commander keeps the arguments as they were typed, but doesn't declare them. */
const typedArguments = (program: Command): readonly unknown[] => [Reflect.get(program, 'rawArgs')].flat();

/** The command acts as the holder, in the cluster of its lock. */
function variablesOf(command: Command, session: Session): Environment {
  const flags = command.optsWithGlobals<GlobalFlags>();
  return { ...clusterVariables(session, flags), ...(flags.token !== undefined && { QUORATE_TOKEN: flags.token }) };
}

async function run(name: string, command: readonly string[], flags: RunFlags, session: Session, variables: Environment): Promise<void> {
  const { slots, wait, ttl, value, leaveRunning = false, hold, ifBusy } = flags;
  const options = { slots, waitMs: wait, ttlMs: ttl, value };
  const holdMs = hold === 0 ? undefined : hold;
  const code = await runUnderLock({ name, options, command, variables, leavesRunning: leaveRunning, holdMs, busyCode: ifBusy }, session);
  if (code !== 0) throw new CommandExit(code);
}

async function breakLock(path: string, { http, printer }: Session): Promise<void> {
  const answer = await http.request('POST', `${path}/break`, {});
  const { name, broken, graceMs: passesInMs } = brokenLockSchema.parse(answer);
  const holders = broken.map(({ owner = 'a client without a name', fence }) => `${owner} (fence ${fence})`).join(', ');
  printer.value(answer, () =>
    broken.length === 0 ? `${name} is free` : `broke the lock ${name} of ${holders}; it passes on within ${durationText(passesInMs)}`,
  );
}
