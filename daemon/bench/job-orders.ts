import type { JobQueue } from './job-queues.ts';
import { sharedMs } from './shared-clock.ts';

/** Orders of the parent: where to work, and then how many of the jobs added since then to report. */
export type WorkerOrder<Address> =
  | { readonly address: Address; readonly name: string; readonly workers: number; readonly slots: number }
  | { readonly report: number; readonly sinceMs: number }
  | 'report'
  | 'stop';

export interface JobsDone {
  readonly endMs: number;
  /** From adding each job to its acknowledged completion. */
  readonly tookMs: readonly number[];
  /** From adding each job to the start of its handler. */
  readonly waitedMs: readonly number[];
}

export type OpenQueue<Address> = (address: Address, name: string) => JobQueue;

/** Number of jobs to report; Infinity while none was asked for. */
let wanted = Infinity;
let sinceMs = 0;
let tookMs: number[] = [];
let waitedMs: number[] = [];
const queues: JobQueue[] = [];

function report(): void {
  const done: JobsDone = { endMs: sharedMs(), tookMs, waitedMs };
  process.send?.(done);
  tookMs = [];
  waitedMs = [];
  wanted = Infinity;
}

function onBegun(payload: unknown): void {
  const { addedMs } = Object(payload);
  if (addedMs >= sinceMs) waitedMs.push(sharedMs() - addedMs);
}

function onDone(payload: unknown): void {
  const { addedMs } = Object(payload);
  if (addedMs < sinceMs) return;
  tookMs.push(sharedMs() - addedMs);
  if (tookMs.length >= wanted) report();
}

async function follow<Address>(order: WorkerOrder<Address>, open: OpenQueue<Address>): Promise<void> {
  if (order === 'report') {
    // The report may be on its way already.
    if (wanted < Infinity) report();
  } else if (order === 'stop') {
    await Promise.all(queues.map((queue) => queue.close()));
    process.exit();
  } else if ('report' in order) {
    ({ report: wanted, sinceMs } = order);
    tookMs = [];
    waitedMs = [];
  } else {
    const { address, name, workers, slots } = order;
    for (let i = 0; i < workers; i++) queues.push(open(address, name));
    await Promise.all(queues.map((queue, i) => queue.work({ id: `${name}-${i}`, slots, onBegun }, onDone)));
    report();
  }
}

/** Makes this process the host of workers, which ends with its parent. */
export function followOrders<Address>(open: OpenQueue<Address>): void {
  process.on('message', (order: WorkerOrder<Address>) => void follow(order, open));
  process.on('disconnect', () => process.exit());
}
