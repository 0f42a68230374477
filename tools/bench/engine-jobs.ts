import { once } from 'node:events';
import { type IncomingMessage, request } from 'node:http';
import { createRequire } from 'node:module';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { pause } from '../../daemon/cli/http.ts';
import { createClient, createWorker } from '../../src/client/index.ts';

// The job of `bench engines`, written for each engine.

/** `peers` is the folder with the peer's packages. */
export type EngineAddress =
  | { readonly engine: 'quorate'; readonly endpoints: readonly string[] }
  | { readonly engine: 'restate'; readonly peers: string; readonly admin: string; readonly ingress: string; readonly workerPort: number }
  | { readonly engine: 'dbos'; readonly peers: string; readonly database: string };

type Input = { readonly start: number; readonly padding: string };
type Step = (name: string, run: () => Promise<number>) => Promise<number>;

interface RestateSdk {
  service(definition: { name: string; handlers: Record<string, (context: { run: Step }, input: Input) => Promise<number>> }): unknown;
  serve(options: { port: number; services: unknown[] }): Promise<number>;
}

interface Dbos {
  registerWorkflow<Workflow>(workflow: Workflow, options: { name: string }): Workflow;
  runStep(run: () => Promise<number>, options: { name: string }): Promise<number>;
  setConfig(config: Record<string, string>): void;
  launch(): Promise<void>;
}

export const stepNames = ['first', 'second', 'third'];
const requireIn = (folder: string): NodeJS.Require => createRequire(join(folder, 'package.json'));
const padding = 'p'.repeat(240);

/** Each step adds 1. */
async function job({ start }: Input, step: Step): Promise<number> {
  let sum = start;
  for (const name of stepNames) {
    const next = sum + 1;
    sum = await step(name, () => Promise.resolve(next));
  }
  return sum;
}

/** DBOS has no worker here. It runs a workflow in the caller's process, without a queue, which is its fastest way. */
export async function startJobWorker(address: EngineAddress, concurrency: number): Promise<void> {
  if (address.engine === 'quorate') {
    const worker = createWorker({
      client: createClient({ endpoints: address.endpoints }),
      agent: { id: 'bench', capabilities: [], concurrency },
    });
    worker.onTask('job', ({ payload }, { step }) => job(Object(payload), step));
    await worker.start();
  } else if (address.engine === 'restate') {
    process.env['RESTATE_LOGGING'] = 'ERROR';
    const sdk: RestateSdk = requireIn(address.peers)('@restatedev/restate-sdk');
    const service = sdk.service({
      name: 'bench',
      handlers: { job: (context, input) => job(input, (name, run) => context.run(name, run)) },
    });
    await sdk.serve({ port: address.workerPort, services: [service] });
    await onceServed(() => post(`${address.admin}/deployments`, { uri: `http://127.0.0.1:${address.workerPort}` }));
    await onceServed(() => post(`${address.ingress}/bench/job`, { start: 0, padding }));
  }
}

/** The returned function submits a job, and resolves to its result. */
export async function jobCaller(address: EngineAddress): Promise<(start: number) => Promise<unknown>> {
  switch (address.engine) {
    case 'quorate': {
      const { tasks } = createClient({ endpoints: address.endpoints });
      return async (start) => {
        const { id } = await tasks.submit({ type: 'job', payload: { start, padding } });
        return (await tasks.result(id)).result;
      };
    }
    case 'restate':
      return (start) => post(`${address.ingress}/bench/job`, { start, padding });
    case 'dbos': {
      const dbos: Dbos = requireIn(address.peers)('@dbos-inc/dbos-sdk').DBOS;
      const workflow = dbos.registerWorkflow((input: Input) => job(input, (name, run) => dbos.runStep(run, { name })), { name: 'job' });
      dbos.setConfig({ name: 'bench', applicationVersion: '1', systemDatabaseUrl: address.database, logLevel: 'error' });
      await dbos.launch();
      return (start) => workflow({ start, padding });
    }
  }
}

/** Not `fetch`, which would take more of the processor from the peer. */
async function post(url: string, body: object): Promise<unknown> {
  const sent = request(url, { method: 'POST', headers: { 'content-type': 'application/json' } }).end(JSON.stringify(body));
  const response: IncomingMessage = (await once(sent, 'response'))[0];
  const answer = await text(response);
  if (Number(response.statusCode) >= 300) throw new Error(`${url} answered ${response.statusCode}: ${answer}`);
  return JSON.parse(answer);
}

/** Repeats a call for up to a minute, while a server starts. */
export async function onceServed(call: () => Promise<unknown>): Promise<unknown> {
  for (const endMs = performance.now() + 60_000; ; await pause(250)) {
    try {
      return await call();
    } catch (error) {
      if (performance.now() >= endMs) throw error;
    }
  }
}
