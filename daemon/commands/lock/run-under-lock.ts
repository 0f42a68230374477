import { createClient } from '../../../src/client/client.ts';
import type { HeldLock, LockObserver, LockOptions } from '../../../src/client/calls/hold-lock.ts';
import { anySignal } from '../../../src/core/any-signal.ts';
import { QuorateError } from '../../../src/core/errors.ts';
import { watchdog } from '../../../src/executor/process/watchdog.ts';
import { lockBounds } from '../../../src/state/bounds.ts';
import { forPeople, interrupted } from '../../cli/errors.ts';
import type { Session } from '../../cli/session.ts';
import { reachOf } from '../../cli/settings.ts';
import { runLocked } from '../../../src/executor/process/locked-command.ts';

/** Waits for the lock, runs the command, and returns its exit code once the lock is released. */
export async function runUnderLock(name: string, options: LockOptions, command: readonly string[], session: Session): Promise<number> {
  const { interrupt, stopSlowly, passOnCtrlC, env } = session.context;
  const { endpoints, memory, token, tls, learnVoters, timeoutMs } = session.settings;
  // The command decides how long it takes to stop. A second signal doesn't wait for it.
  const hurry = stopSlowly(Infinity);
  passOnCtrlC();
  const client = createClient({ endpoints, token, tls, learnVoters, memory, timeoutMs });
  const waiting = new AbortController();
  const endWait = (): void => waiting.abort();
  const run = ({ fence, signal }: HeldLock): Promise<number> => {
    interrupt.removeEventListener('abort', endWait);
    return runLocked(command, { ...env, QUORATE_LOCK_FENCE: `${fence}` }, { force: anySignal(signal, hurry), interrupt });
  };
  if (interrupt.aborted) endWait();
  interrupt.addEventListener('abort', endWait);
  const held = client.tickets.hold(name, { ...options, signal: waiting.signal }, run, observerOf(name, options, session));
  try {
    return await forPeople(
      held.catch((error: unknown) => {
        throw error instanceof QuorateError && error.code === 'aborted' ? interrupted() : error;
      }),
    );
  } finally {
    client.close();
  }
}

/** Lets the watchdog end the command and return the ticket if this process can't. */
function observerOf(name: string, { ttlMs = lockBounds.defaultTtlMs }: LockOptions, { settings, printer, context }: Session): LockObserver {
  /** The time that a kill may take. It comes later than the library's warning, at which the command gets SIGTERM. */
  const killMs = Math.min(ttlMs / 20, 1000);
  return {
    onTicket: (ticket) => watchdog.setNotice(ticket === undefined ? undefined : { client: reachOf(settings), lock: name, ticket }),
    onWaiting: () => {
      // Not for cron, which mails all that a job prints.
      if (context.stderrIsTerminal) printer.note(`waiting for the lock ${name}`);
    },
    onTime: (leftMs) => watchdog.setDeadline(leftMs - killMs),
  };
}
