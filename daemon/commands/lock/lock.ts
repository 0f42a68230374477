import { isDeepStrictEqual } from 'node:util';
import type { Command } from 'commander';
import { lockBounds } from '../../../src/state/bounds.ts';
import { type LockAnswer, lockIn, lockPath } from '../../cli/answers/locks.ts';
import { duration, durationFrom, durationText, wholeNumber } from '../../cli/arguments.ts';
import type { Context } from '../../cli/context.ts';
import { CommandExit, usageError } from '../../cli/errors.ts';
import { example } from '../../cli/example.ts';
import { fieldText } from '../../cli/output.ts';
import { openSession, type Session } from '../../cli/session.ts';
import { orMissing, polled } from '../../cli/watch.ts';
import { runUnderLock } from './run-under-lock.ts';

interface LockFlags {
  readonly slots?: number;
  readonly wait?: number;
  readonly ttl?: number;
  readonly value?: string;
  readonly leaveRunning?: boolean;
  readonly watch?: boolean;
}

const { tickets, minTtlMs, defaultTtlMs, maxTtlMs } = lockBounds;
const afterDashes = 'write the command after --, as in `quorate lock deploy -- ./deploy.sh`';

export function addLockCommand(program: Command, context: Context): void {
  program
    .command('lock')
    .description('run a command while holding a lock, and exit as the command does; without a command, show holders and waiters')
    .usage('[options] <name> [-- command...]')
    .argument('<name>')
    .argument('[command...]', 'a program and its arguments; it finds its fence in QUORATE_LOCK_FENCE')
    .option('--slots <n>', 'holders at a time (default 1); all must name the same number', wholeNumber(1, tickets))
    .option('--wait <duration>', 'exit with 5 if the lock is not free in this time; 0s only tries (default: no limit)', duration)
    .option(
      '--ttl <duration>',
      `if this machine is lost, the lock passes on after this long (default ${durationText(defaultTtlMs)})`,
      durationFrom(durationText(minTtlMs), durationText(maxTtlMs)),
    )
    .option('--value <text>', "shown to readers of the lock, such as an elected leader's address")
    .option('--leave-running', "after the command's own exit, keep the processes that it has left, such as a daemon")
    .option('--watch', 'without a command: print holders and waiters now and at every change')
    .addHelpText('after', example('quorate lock deploy -- ./deploy.sh'))
    .action(async (name: string, argv: readonly string[], { watch = false, ...flags }: LockFlags, command: Command) => {
      const path = lockPath(name);
      const session = openSession(command, context);
      if (argv.length > 0) {
        if (watch) throw usageError('--watch runs no command', 'leave out one of them');
        if (!isDeepStrictEqual(typedArguments(program).slice(-argv.length), argv))
          throw usageError("the command's arguments are mixed with those of quorate", afterDashes);
        const options = { slots: flags.slots, waitMs: flags.wait, ttlMs: flags.ttl, value: flags.value };
        const code = await runUnderLock({ name, options, command: argv, leavesRunning: flags.leaveRunning === true }, session);
        if (code !== 0) throw new CommandExit(code);
        return;
      }
      // An empty variable after `--` must not look like a command that has succeeded.
      if (Object.keys(flags).length > 0 || typedArguments(program).at(-1) === '--') throw usageError('the command is missing', afterDashes);
      await (watch ? follow(path, session) : show(path, session));
    });
}

/** Commander keeps the arguments as they were typed, but doesn't declare them. */
const typedArguments = (program: Command): readonly unknown[] => [Reflect.get(program, 'rawArgs')].flat();

async function show(path: string, { http, printer, settings: { consistency } }: Session): Promise<void> {
  const answer = await http.request('GET', path, { query: { consistency } }).catch(orMissing);
  const { name, holders, waiters } = lockIn(answer);
  if (printer.format !== 'table' || holders.length === 0) return printer.value(answer, () => `${name} is free`);
  const line: readonly (LockAnswer['waiters'][number] & { readonly fence?: number })[] = [...holders, ...waiters];
  return printer.rows(answer, line, ['STATE', 'FENCE', 'OWNER', 'SINCE', 'VALUE'], ({ fence, owner = '-', since, value = '-' }) => [
    fence === undefined ? 'waiting' : 'holding',
    `${fence ?? '-'}`,
    owner,
    since,
    value,
  ]);
}

async function follow(path: string, session: Session): Promise<void> {
  for await (const lock of polled(session, path, lockIn, ({ version }) => version)) session.printer.event(lock, () => lineOf(lock));
}

function lineOf({ name, holders, waiters }: LockAnswer): string {
  const held = holders.map(({ owner, fence, value }) => fieldsOf({ holder: owner ?? '-', fence, value }));
  return [name, ...(held.length === 0 ? ['free'] : held), ...waiters.map(({ owner = '-' }) => fieldText('waiter', owner))].join('  ');
}

const fieldsOf = (fields: Readonly<Record<string, unknown>>): string =>
  Object.entries(fields)
    .flatMap(([field, value]) => (value === undefined ? [] : fieldText(field, value)))
    .join('  ');
