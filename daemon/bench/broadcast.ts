import { createClient, createWorker, type QuorateClient } from '../../src/index.ts';
import { pause } from '../cli/http.ts';
import type { ReportFigure } from './figure.ts';
import { HttpCalls } from './http-calls.ts';
import { type ClusterBench, lanes, withOwnCluster } from './measuring.ts';
import { announce } from './progress.ts';

const agents = 1000;
/** Limit of broadcasts that not all agents have yet. A node keeps 100 messages for each agent. */
const maxAhead = 50;

/** Measures the messages to a swarm that reach its workers. These share one stream to each node. */
export async function benchBroadcast(options: ClusterBench, report: ReportFigure): Promise<void> {
  const { executable, nodes, seconds, valueBytes, interrupt } = options;
  await withOwnCluster(executable, nodes, async (endpoints) => {
    const clients = endpoints.map((endpoint) => createClient({ endpoints: [endpoint], learnVoters: false }));
    const calls = new HttpCalls(endpoints[0] ?? '');
    const body = { message: 'm'.repeat(valueBytes) };
    let sent = 0;
    let delivered = 0;
    const rateFor = async (ms: number): Promise<number> => {
      const beganMs = performance.now();
      const before = delivered;
      const send = async (): Promise<boolean> => {
        if (sent - delivered / agents >= maxAhead) await pause(1);
        else await new Promise((resolve) => calls.call('POST', '/v1/swarms/bench/broadcast', body, resolve)).then(() => sent++);
        return performance.now() < beganMs + ms;
      };
      await lanes(16, send, interrupt);
      return Math.round((1000 * (delivered - before)) / (performance.now() - beganMs));
    };
    try {
      announce('broadcasts to 1,000 workers');
      const start = async (client: QuorateClient, id: string): Promise<void> => {
        const agent = { id, capabilities: [], swarms: ['bench'], ttlMs: 60_000 };
        const worker = createWorker({ client, agent, onCommands: (commands) => void (delivered += commands.length) });
        await worker.start(interrupt);
        // A stream calls an agent that claims nothing only after its first heartbeat.
        await client.agents.heartbeat(id, worker.generation);
      };
      const places = Array.from({ length: agents }, (_, i) => clients[i % nodes] ?? []).flat();
      // A busy node refuses a thousand registrations at once.
      for (let at = 0; at < agents; at += 50)
        await Promise.all(places.slice(at, at + 50).map((client, i) => start(client, `bench-${at + i}`)));
      await rateFor(1000);
      const value = await rateFor(1000 * seconds);
      report({ what: 'broadcasts to 1,000 workers', value, unit: 'deliveries/s', target: '100,000' });
    } finally {
      calls.close();
      for (const client of clients) client.close();
    }
  });
}
