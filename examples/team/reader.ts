import { readFile } from 'node:fs/promises';
import { createClient, createWorker } from 'quorate';
import { readLogs } from './tasks.ts';

const worker = createWorker({ client: createClient(), agent: { id: 'node-reader', capabilities: ['logs'] } });
worker.onTask(readLogs, async ({ payload: { service } }, ctx) => {
  const log = await readFile(`logs/${service}.txt`, 'utf8');
  const errors = log.split('ERROR').length - 1;
  ctx.output(`${service}: ${errors} errors\n`);
  return { service, errors };
});
await worker.start();
