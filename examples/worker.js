// A worker of the demo: node worker.js ID CAPABILITIES ENDPOINT…
import { readFile } from 'node:fs/promises';
import { setTimeout } from 'node:timers/promises';
import { createClient, createWorker } from 'quorate';
import { countWords } from './count-words.js';

const [id, capabilities, ...endpoints] = process.argv.slice(2);

const worker = createWorker({
  client: createClient({ endpoints, token: process.env.QUORATE_TOKEN }),
  agent: { id, capabilities: capabilities.split(','), concurrency: 2, ttlMs: 2000 },
  onError: (error) => process.stderr.write(`${String(error)}\n`),
});

worker.onTask('count-words', async ({ payload }, { signal }) => {
  // Stands for slower work, so that the demo's kills interrupt running tasks.
  await setTimeout(100, undefined, { signal });
  return countWords(await readFile(payload.file));
});

await worker.start();
