import { createClient, createWorker } from '../../src/index.ts';
import { type LaneFigures, lanes } from './measuring.ts';

/** The parent's order to register workers that get no work. `'drain'` ends them, and the process. */
export interface IdleOrder {
  readonly endpoints: readonly string[];
  readonly agents: number;
  /** Calls in flight. */
  readonly outstanding: number;
}

const interrupt = new AbortController().signal;
let drain = (): Promise<unknown> => Promise.resolve();

/** Starts the workers, which share one connection for each node, and measures their registrations. */
async function start({ endpoints, agents, outstanding }: IdleOrder): Promise<LaneFigures> {
  const clients = endpoints.map((endpoint) => createClient({ endpoints: [endpoint], learnVoters: false }));
  const workers = clients.flatMap((client, node) =>
    Array.from({ length: Math.ceil((agents - node) / endpoints.length) }, (_, i) =>
      createWorker({ client, agent: { id: `idle-${node}-${i}`, capabilities: ['idle'] } }).onTask('*', () => Promise.resolve()),
    ),
  );
  const each = (call: (worker: (typeof workers)[number]) => Promise<void>): Promise<LaneFigures> => {
    const rest = workers.values();
    const next = async (): Promise<boolean> => {
      const { value: worker, done } = rest.next();
      if (worker !== undefined) await call(worker);
      return done !== true;
    };
    return lanes(outstanding, next, interrupt);
  };
  drain = () => each((worker) => worker.drain());
  return await each((worker) => worker.start());
}

process.on('message', (order: IdleOrder | 'drain') => {
  if (order === 'drain') void drain().finally(() => process.exit());
  else void start(order).then((figures) => process.send?.(figures));
});
// Ends with the parent.
process.on('disconnect', () => process.exit());
