import { text } from 'node:stream/consumers';
import { setTimeout as pause } from 'node:timers/promises';
import { isTemporary } from '../core/retry.ts';
import { killAndName } from './kill-and-name.ts';
import { ProcessFamily } from './process-family.ts';
import type { CrashNotice } from './watchdog.ts';

// The program that the watchdog runs after its worker has died. Each argument is a family to kill.
// Stdin may have a `CrashNotice`, as JSON in Base64.

/**
 * How long it tries to reach the cluster. After that, tasks and locks move as those of a lost machine do. A ticket gets
 * its full time again after an outage, so its return is worth a longer wait.
 */
const tellMs = { crash: 10_000, ticket: 300_000 };
const retryMs = 250;

async function tell(notice: CrashNotice): Promise<void> {
  // Only now, so that loading the client doesn't delay the kills.
  const { createClient } = await import('../client/client.ts');
  const client = createClient(notice.client);
  const signal = AbortSignal.timeout('lock' in notice ? tellMs.ticket : tellMs.crash);
  const insist = async (call: () => Promise<unknown>): Promise<void> => {
    while (!signal.aborted && (await call().then(() => false, isTemporary))) await pause(retryMs);
  };
  if ('lock' in notice) await insist(() => client.tickets.giveBack(notice.lock, notice.ticket, { signal }));
  else
    await Promise.all(
      notice.registrations.map(({ generation, cell }) =>
        insist(() => client.agents.reportCrash(notice.agent, generation, { cell, signal })),
      ),
    );
  client.close();
}

const families = process.argv.slice(2).flatMap((argument) => ProcessFamily.parse(argument) ?? []);
const areGone = await killAndName(families, 'the quorate process that ran the command has died');
const notice = await text(process.stdin);
// An exit with an error would make the watchdog signal groups whose numbers may have been reused by now.
if (notice !== '' && areGone) await tell(JSON.parse(Buffer.from(notice, 'base64').toString())).catch(() => {});
