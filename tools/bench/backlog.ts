import { withOwnCluster } from '../../daemon/bench/measuring.ts';
import type { Context } from '../../daemon/cli/context.ts';
import { pause } from '../../daemon/cli/http.ts';
import { median } from '../../daemon/cli/median.ts';
import { createClient } from '../../src/client/client.ts';
import { defined } from '../../src/core/assert.ts';
import { metricsAt } from './metrics.ts';

export interface BacklogFlags {
  readonly tasks: number;
  readonly rounds: number;
}

export interface BacklogFigures {
  readonly bench: 'backlog';
  readonly tasks: number;
  /** Resident memory of each node, in millions of bytes. */
  readonly filledMB: readonly number[];
  /** Median time from the start of a killed node until it has the newest task. */
  readonly restartMs: number;
  readonly restartedMB: number;
}

const bulk = 500;
const payloadBytes = 256;
/** Time for a snapshot to end before the memory is read. */
const settleMs = 10_000;

/** Fills three nodes with tasks that no agent takes, and restarts one after `kill -9`. */
export function benchBacklog({ tasks, rounds }: BacklogFlags, { executable, interrupt }: Context): Promise<BacklogFigures> {
  return withOwnCluster(executable, 3, async (endpoints, { dev }) => {
    const newest = await fill(endpoints, tasks, interrupt);
    await pause(settleMs, interrupt);
    const filledMB = await Promise.all(endpoints.map(residentMB));
    const last = defined(endpoints[2], 'there are three nodes');
    const hasAll = (): Promise<boolean> =>
      fetch(`${last}/v1/tasks/${newest}`).then(
        ({ ok }) => ok,
        () => false,
      );
    const restartsMs: number[] = [];
    for (let round = 0; round < rounds; round++) {
      await dev('kill', '3');
      const beganMs = performance.now();
      await dev('restart', '3');
      while (!(await hasAll())) await pause(50, interrupt);
      restartsMs.push(performance.now() - beganMs);
    }
    await pause(settleMs, interrupt);
    return { bench: 'backlog', tasks, filledMB, restartMs: Math.round(median(restartsMs)), restartedMB: await residentMB(last) };
  });
}

/** Returns the id of the last task. */
async function fill(endpoints: readonly string[], count: number, signal: AbortSignal): Promise<string> {
  await using client = createClient({ endpoints, timeoutMs: 60_000 });
  let newest = '';
  await client.queues.set('default', { maxWaiting: count });
  for (let from = 0; from < count; from += bulk) {
    const payloads = Array.from({ length: Math.min(bulk, count - from) }, (_, k) => String(from + k).padEnd(payloadBytes, 'x'));
    const answers = await client.tasks.submitAll(
      payloads.map((payload) => ({ type: 'backlog', payload })),
      { signal },
    );
    newest = answers.at(-1)?.id ?? newest;
  }
  return newest;
}

const residentMB = async (endpoint: string): Promise<number> =>
  Math.round((await metricsAt(endpoint))('process_resident_memory_bytes') / 1e6);
