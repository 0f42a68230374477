import { anySignal } from '../../src/core/abort-signals.ts';
import { createClient, createWorker, type QuorateClient, type Worker } from '../../src/index.ts';
import { defaultTtlMs } from '../../src/state/bounds.ts';
import { CliError, exitCodes, interrupted } from '../cli/errors.ts';
import { pause } from '../cli/http.ts';
import type { ReportFigure } from './figure.ts';
import { type ClusterBench, Latencies, withOwnCluster } from './measuring.ts';
import { announce } from './progress.ts';

export interface FailoverBench extends Pick<ClusterBench, 'executable' | 'interrupt' | 'nodes'> {
  readonly trials: number;
}

/** The default interval of heartbeats, which the lost agents have. */
const heartbeatMs = defaultTtlMs / 2;
/** A trial listens for events only from so long before its loss, or the streams of all trials would slow the nodes. */
const listeningMs = 1000;
/** Tasks that each lost agent holds. */
const held = 8;
/** Time between the beginnings of two losses, so that they hardly meet. */
const gapMs = 100;
const patienceMs = 30_000;

/** The clock of the log, with fractions. The daemons run on this machine. */
const unixMs = (): number => performance.timeOrigin + performance.now();

/** Resolves with the time at which the worker learns that it holds the seat. */
const seated = (worker: Worker): Promise<number> =>
  new Promise((resolve) => void worker.onSeat(({ isHolder }) => (isHolder ? resolve(unixMs()) : undefined)));

/** Measures elections of groups, and what follows the leader's decision that an agent is lost. */
export async function benchFailover({ executable, nodes, trials, interrupt }: FailoverBench, report: ReportFigure): Promise<void> {
  await withOwnCluster(executable, nodes, async (endpoints) => {
    const clients = endpoints.map((endpoint) => createClient({ endpoints: [endpoint], learnVoters: false }));
    const print = (what: string, { figures }: Latencies): void => {
      report({ what: `${what}, median`, value: figures.p50Ms, unit: 'ms', target: '10' });
      report({ what: `${what}, p99`, value: figures.p99Ms, unit: 'ms', target: '100' });
    };
    // The nodes take turns, so that the leader has its share.
    const turns = Array.from({ length: trials }, (_, i) => clients[i % nodes] ?? []).flat();
    try {
      // The first requests load this process's HTTP client, and the first elections warm the daemons up.
      await Promise.all(clients.map((client) => client.status()));
      await elections(turns, 'first', interrupt);
      print('a group election', await elections(turns, 'elected', interrupt));
      const requeue = new Latencies();
      const seat = new Latencies();
      const silence = new Latencies();
      await Promise.all(
        turns.map(async (client, i) => {
          await pause(i * gapMs, interrupt);
          announce(`lost agent ${i + 1} of ${trials}`);
          const { silentMs, requeuedMs, seatedMs } = await loss(client, `lost-${i}`, interrupt);
          silence.record(silentMs);
          requeue.record(requeuedMs);
          seat.record(seatedMs);
        }),
      );
      const heartbeats = Math.round((100 * silence.figures.p50Ms) / heartbeatMs) / 100;
      report({ what: 'a silent agent is marked down, median', value: heartbeats, unit: 'heartbeats', target: '2' });
      print(`requeue of ${held} tasks after a lost agent was detected`, requeue);
      print('its seat refilled', seat);
    } catch (error) {
      throw interrupt.aborted ? interrupted() : error;
    } finally {
      for (const client of clients) client.close();
    }
  });
}

async function elections(turns: readonly QuorateClient[], name: string, interrupt: AbortSignal): Promise<Latencies> {
  const latencies = new Latencies();
  for (const [i, client] of turns.entries()) {
    announce(`${name === 'first' ? 'warming up' : 'measuring'}: election ${i + 1} of ${turns.length}`);
    const group = `${name}-${i}`;
    const worker = createWorker({ client, agent: { id: group, capabilities: [], group } });
    const beganMs = unixMs();
    const [seatedMs] = await Promise.all([seated(worker), worker.start(interrupt)]);
    latencies.record(seatedMs - beganMs);
    await worker.drain();
  }
  return latencies;
}

/** A primary takes tasks and falls silent. Returns the times before and after the leader's decision that it is lost. */
async function loss(
  client: QuorateClient,
  group: string,
  interrupt: AbortSignal,
): Promise<Record<'silentMs' | 'requeuedMs' | 'seatedMs', number>> {
  const agent = { capabilities: [], group, concurrency: held };
  await client.tasks.submitAll(Array.from({ length: held }, () => ({ type: group, payload: null })));
  const { generation } = await client.agents.register({ ...agent, id: group, role: 'primary' });
  await client.agents.claim(group, generation, { max: held, waitMs: 500, types: [group] });
  await client.agents.heartbeat(group, generation);
  const heardMs = unixMs();
  const backup = createWorker({ client, agent: { ...agent, id: `${group}-backup`, role: 'backup' } });
  const seatedAt = seated(backup);
  await backup.onTask(group, () => Promise.resolve()).start(interrupt);
  await pause(heardMs + defaultTtlMs - listeningMs - unixMs(), interrupt);
  const { appliedIndex } = await client.status();
  const signal = anySignal(interrupt, AbortSignal.timeout(patienceMs));
  let requeued = 0;
  for await (const event of client.events({ from: appliedIndex, kinds: ['task'], signal })) {
    if (event.kind !== 'task' || event.type !== group || event.reason !== 'agent_down' || ++requeued < held) continue;
    const times = { silentMs: event.ts - heardMs, requeuedMs: unixMs() - event.ts, seatedMs: (await seatedAt) - event.ts };
    // A success keeps the losses from adding up to an outage of the queue.
    await client.tasks.result(event.task, { signal });
    await backup.drain();
    return times;
  }
  throw new CliError(exitCodes.unhealthy, `${requeued} of ${held} tasks of a silent agent were requeued within ${patienceMs / 1000} s`);
}
