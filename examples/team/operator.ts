import { writeFile } from 'node:fs/promises';
import { createClient, createWorker } from 'quorate';
import { rollBack } from './tasks.ts';

const worker = createWorker({ client: createClient(), agent: { id: 'operator', capabilities: ['deploy'] } });
worker.onTask(rollBack, ({ id, payload }) => writeFile(`rollback-${id}.txt`, payload.service));
await worker.start();
