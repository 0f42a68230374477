import { createInterface } from 'node:readline';
import { createClient, createWorker } from '../../../../src/client/index.ts';

// A program of the library that runs for long. Each line of stdin makes it do one round of the work in its argument.

const client = createClient();
const { signal } = new AbortController();

const works: Readonly<Record<string, () => Promise<(round: number) => Promise<unknown>>>> = {
  async worker() {
    const worker = createWorker({ client, agent: { id: 'library' } });
    worker.onTask('library', (_task, context) => context.step('one', () => context.signal.aborted));
    await worker.start();
    return async () => client.tasks.result((await client.tasks.submit({ type: 'library' }, { signal })).id, { signal });
  },
  async lock() {
    return (round) => client.lock(`lock-${round}`, { signal }, (lock) => lock.signal.addEventListener('abort', () => {}));
  },
  async watch() {
    const lasting = client.kv.watch('watched/', { prefix: true, signal });
    return async (round) => {
      await client.kv.put('watched/key', `${round}`);
      await lasting.next();
      for await (const _ of client.kv.watch('watched/key', { signal })) break;
      for await (const _ of client.kv.watch('watched/', { prefix: true, signal })) break;
    };
  },
};

const work = await works[process.argv[2] ?? '']?.();
for await (const line of createInterface({ input: process.stdin })) {
  await work?.(Number(line));
  process.stdout.write('done\n');
}
