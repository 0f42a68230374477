import { failedWith } from '../../../src/client/answers.ts';
import type { HeldLock, LockWrapper, LockOptions } from '../../../src/client/calls/hold-lock.ts';
import { createClient } from '../../../src/client/client.ts';
import type { Environment } from '../../../src/core/environment.ts';
import { inheritedDescriptors, isUnderNohup } from '../../../src/process/inheritance.ts';
import { LockedCommand, passedSignals } from '../../../src/process/locked-command.ts';
import { SetupError } from '../../../src/process/setup-error.ts';
import { watchdog } from '../../../src/process/watchdog.ts';
import { lockBounds } from '../../../src/state/bounds.ts';
import { CliError, exitCodes, forPeople, interrupted } from '../../cli/errors.ts';
import type { Session } from '../../cli/session.ts';
import { reachOf } from '../../cli/settings.ts';

export interface LockedRun {
  readonly name: string;
  readonly options: LockOptions;
  readonly command: readonly string[];
  /** Variables that replace those of this process. */
  readonly variables: Environment;
  readonly leavesRunning: boolean;
  readonly holdMs: number | undefined;
  /** The exit code if the lock is not free in time. Nothing is printed then. */
  readonly busyCode: number | undefined;
}

/** Waits for the lock, runs the command, and returns its exit code once the lock is released. */
export async function runUnderLock(given: LockedRun, session: Session): Promise<number> {
  const { name, options, command, variables, leavesRunning, busyCode } = given;
  const { interrupt, catchSignals, isRedirected, env, err } = session.context;
  const { endpoints, memory, token, tls, learnVoters, timeoutMs } = session.settings;
  const inherited = { descriptors: inheritedDescriptors(), ignoresHangup: isUnderNohup(isRedirected) };
  const waiting = new AbortController();
  let locked: LockedCommand | undefined;
  if (interrupt.aborted) waiting.abort();
  catchSignals(passedSignals, (signal) => {
    if (signal === 'SIGHUP' && inherited.ignoresHangup) return;
    if (locked === undefined) waiting.abort();
    else void locked.onSignal(signal);
  });
  const run = ({ fence, signal }: HeldLock): Promise<number> => {
    const note = (line: string): void => err(`quorate: ${line}\n`);
    locked = new LockedCommand({
      ...inherited,
      command,
      env: { ...env, ...variables, QUORATE_LOCK_FENCE: `${fence}` },
      leavesRunning,
      note,
    });
    return locked.run(signal);
  };
  await using client = createClient({ endpoints, token, tls, learnVoters, memory, timeoutMs });
  const held = client.tickets.hold(name, { ...options, signal: waiting.signal }, run, wrapperOf(given, session));
  return await forPeople(
    held.catch((error: unknown) => {
      if (busyCode !== undefined && failedWith(error, 'lock_busy')) return busyCode;
      if (error instanceof SetupError) throw new CliError(exitCodes.error, error.message, error.next);
      throw failedWith(error, 'aborted') ? interrupted() : error;
    }),
  );
}

/** Lets the watchdog end the command and return the ticket if this process can't. */
function wrapperOf({ name, options, holdMs }: LockedRun, { settings, printer, context }: Session): LockWrapper {
  /** The time that a kill may take. It comes later than the library's warning, at which the command gets SIGTERM. */
  const killMs = Math.min((options.ttlMs ?? lockBounds.defaultTtlMs) / 20, 1000);
  return {
    holdMs,
    onTicket: (ticket) => watchdog.setNotice(ticket === undefined ? undefined : { client: reachOf(settings), lock: name, ticket }),
    onWaiting: () => {
      // Not for cron, which mails all that a job prints.
      if (context.stderrIsTerminal) printer.note(`waiting for the lock ${name}`);
    },
    onTime: (leftMs) => watchdog.setDeadline(leftMs - killMs),
  };
}
