import { text } from 'node:stream/consumers';
import { setTimeout as pause } from 'node:timers/promises';
import { isTemporary } from '../../core/retry.ts';
import { ProcessFamily } from './process-family.ts';
import type { CrashNotice } from './watchdog.ts';

// The program that the watchdog runs after its worker has died. Each argument is a family to kill, as LEADER:MARK.
// Stdin may have a `CrashNotice`, as JSON in Base64.

/** How long it tries to reach the cluster. After that, tasks and locks move as those of a lost machine do. */
const tellMs = 10_000;
const retryMs = 250;

/** Returns false if a process has survived. */
async function kill(argument: string): Promise<boolean> {
  const family = ProcessFamily.parse(argument);
  if (family === undefined) return true;
  await family.kill();
  return !(await family.isAlive());
}

async function tell(notice: CrashNotice): Promise<void> {
  // Only now, so that loading the client doesn't delay the kills.
  const { createClient } = await import('../../client/client.ts');
  const client = createClient(notice.client);
  const signal = AbortSignal.timeout(tellMs);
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

const ends = await Promise.all(process.argv.slice(2).map(kill));
const notice = await text(process.stdin);
// An exit with an error would make the watchdog signal groups whose numbers may have been reused by now.
if (notice !== '' && ends.every(Boolean)) await tell(JSON.parse(Buffer.from(notice, 'base64').toString())).catch(() => {});
