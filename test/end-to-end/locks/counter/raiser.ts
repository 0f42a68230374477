// Raises a counter again and again. raisers.ts has the protocol.
import { createInterface } from 'node:readline';
import { createClient, type HeldLock, QuorateError } from '../../../../src/client/index.ts';

const [counter = '', mode, ttlMs] = process.argv.slice(2);
const client = createClient();
const answers = createInterface({ input: process.stdin })[Symbol.asyncIterator]();

const say = (line: string): void => void process.stdout.write(`${line}\n`);

async function ask(line: string): Promise<void> {
  say(line);
  if ((await answers.next()).done === true) process.exit(1);
}

/** Never looks at `lock.signal`, like a program that is frozen just after such a look. */
async function raiseOnce(lock: HeldLock): Promise<void> {
  await ask(`holds ${lock.fence}`);
  const value = (await client.kv.get(counter))?.value ?? '';
  await ask(`read ${value}`);
  try {
    await client.kv.put(counter, `${Number.parseInt(value) + 1} ${lock.fence}`, mode === 'fenced' ? { ifHeld: lock } : {});
    say('written');
  } catch (error) {
    say(error instanceof QuorateError && error.code === 'lock_lost' ? 'refused' : 'unknown');
  }
}

for (;;)
  await client.lock(counter, { ttlMs: Number(ttlMs) }, raiseOnce).catch((error: unknown) => {
    if (!(error instanceof QuorateError)) throw error;
  });
