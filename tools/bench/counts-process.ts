// One process of `counts.ts`: a node, a submitter or a worker, which measures itself.
import { pathToFileURL } from 'node:url';
import { meters, type Tally } from './meters.ts';

export type Role =
  | { readonly is: 'node'; readonly executable: string; readonly directory: string }
  | { readonly is: 'writer'; readonly endpoints: readonly string[]; readonly inFlight: number }
  | { readonly is: 'submitter'; readonly endpoints: readonly string[]; readonly inFlight: number; readonly perCall: number }
  | { readonly is: 'worker'; readonly endpoints: readonly string[] };

/** Each order but `stop` is answered when it is done. */
export type CountsOrder = { readonly become: Role } | { readonly start: keyof typeof meters } | { readonly run: number } | 'read' | 'stop';

/** Does this process's part of so many writes or tasks. */
type Run = (count: number) => Promise<unknown>;

const text = 'x'.repeat(256);
const keys = 10_000;
const slots = 50;

/** Clients are loaded late, so that a node has nothing in its heap but the executable. */
async function become(role: Role): Promise<Run> {
  if (role.is === 'node') {
    process.argv = [process.execPath, role.executable, 'start', '--data-dir', role.directory, '--log-level', 'error'];
    await import(pathToFileURL(role.executable).href);
    return async () => {};
  }
  const { endpoints } = role;
  if (role.is === 'writer') {
    const { kv } = (await import('../../src/client/client.ts')).createClient({ endpoints });
    return inLanes(role.inFlight, 1, (left) => kv.put(`bench-${left % keys}`, String(left).padEnd(text.length, 'x')));
  }
  const queue = (await import('../../daemon/bench/job-queues.ts')).openQueue({ kind: 'quorate', endpoints }, 'counts');
  if (role.is === 'submitter') {
    const payloads = (left: number) => Array.from({ length: Math.min(left, role.perCall) }, (_, i) => ({ number: left - i, text }));
    return inLanes(role.inFlight, role.perCall, (left) => queue.add(payloads(left)));
  }
  // Tasks may be completed before the order that names their number arrives.
  let missing = 0;
  let onAllDone = (): void => {};
  await queue.work({ id: 'counts', slots }, () => {
    if (--missing === 0) onAllDone();
  });
  return async (count) => {
    missing += count;
    if (missing > 0) await new Promise<void>((resolve) => (onAllDone = resolve));
  };
}

function inLanes(lanes: number, perCall: number, call: (left: number) => Promise<unknown>): Run {
  return (count) => {
    let left = count + perCall;
    const lane = async (): Promise<void> => {
      while ((left -= perCall) > 0) await call(left);
    };
    return Promise.all(Array.from({ length: lanes }, lane));
  };
}

let run: Run;
let read: () => Promise<Tally>;

async function follow(order: CountsOrder): Promise<Tally> {
  if (order === 'stop') process.exit();
  if (order === 'read') return await read();
  if ('become' in order) run = await become(order.become);
  else if ('start' in order) read = await meters[order.start]();
  else await run(order.run);
  return {};
}

process.on('message', (order: CountsOrder) => void follow(order).then((tally) => process.send?.(tally)));
process.on('disconnect', () => process.exit());
