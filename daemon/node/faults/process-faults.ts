import { fork } from 'node:child_process';
import { once } from 'node:events';
import { readSync } from 'node:fs';
import type { Socket } from 'node:net';
import { getHeapStatistics, setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import { codeOf, failure, QuorateError } from '../../../src/core/errors.ts';
import { oldHeapLimit } from '../../../src/index.ts';
import { pause } from '../../cli/http.ts';

// Faults of this process. None of them needs a right that the node lacks, or touches another process or a file.

/** The file descriptor of a connection, also of one with TLS. Node.js has no public way to it. */
export function descriptorOf(socket: Socket & { readonly _handle?: { readonly fd?: number } | null }): number {
  const { _handle: handle } = socket;
  if (handle?.fd !== undefined && handle.fd >= 0) return handle.fd;
  throw new QuorateError(failure('wrong_state', `a node on ${process.platform} can't be killed or paused: it could not be called back`));
}

const lookMs = 10;

/**
 * Stops the event loop, until the time is over or anything happens on the connection. Returns true in the first case.
 * After a SIGSTOP, the node would depend on another process to wake it.
 */
export function freeze(descriptor: number, forMs: number): boolean {
  const never = new Int32Array(new SharedArrayBuffer(4));
  for (const endMs = performance.now() + forMs; performance.now() < endMs; Atomics.wait(never, 0, 0, lookMs)) {
    try {
      readSync(descriptor, Buffer.alloc(1));
      return false;
    } catch (error) {
      if (codeOf(error) !== 'EAGAIN' && codeOf(error) !== 'EINTR') return false;
    }
  }
  return true;
}

/** How to start this node again. */
export interface Revival {
  /** Arguments of Node.js. */
  readonly args: readonly string[];
  /** `host:port` of the client port. If it is taken, the node runs again already. */
  readonly address: string;
  /** Time that a service manager has to start the node first. */
  readonly graceMs: number;
}

/**
 * Starts the process that outlives a kill (`reviver.ts`), and gives it the connection. Resolves once it is ready.
 *
 * @throws QuorateError if the fault has ended by then. A node that was told to stop must not come back.
 */
export async function startReviver(order: Revival & { readonly forMs: number }, descriptor: number, ended: AbortSignal): Promise<void> {
  const child = fork(new URL('./reviver.js', import.meta.url), [JSON.stringify(order)], {
    execArgv: [],
    stdio: ['ignore', 'inherit', 'inherit', descriptor, 'ipc'],
  });
  const isReady = await Promise.race([once(child, 'message').then(() => true), once(child, 'exit').then(() => false)]).catch(() => false);
  if (!isReady) throw new QuorateError(failure('wrong_state', 'the node is not killed: the process that would restart it does not start'));
  if (!ended.aborted) return;
  child.kill('SIGKILL');
  throw new QuorateError(failure('unavailable', 'the node is not killed: it is stopping, or the fault was taken back'));
}

export function die(): void {
  process.kill(process.pid, 'SIGKILL');
  // The first process of a container ignores signals from within it.
  process.exit(137);
}

const megabyte = 2 ** 20;
/** Share of the heap's limit that stays free. */
const freeShare = 0.1;
const blockMegabytes = 4;

const heapRoom = (): number => (1 - freeShare) * oldHeapLimit() - getHeapStatistics().used_heap_size;

/** @throws QuorateError if so much would end the process, or take more than half of the machine's free memory. */
export function checkMemory(megabytes: number): void {
  const heap = heapRoom();
  const machine = process.availableMemory() / 2;
  const most = Math.max(0, Math.floor(Math.min(heap, machine) / megabyte));
  if (megabytes <= most) return;
  const why = heap < machine ? 'a tenth of the heap stays free' : "that is half of the machine's free memory";
  throw new QuorateError(failure('invalid_argument', `the fault would take ${megabytes} MB; the limit is ${most} MB now: ${why}`));
}

/** Fills the heap block by block, and frees it at the end. Stops early at the limits: other nodes may do the same. */
export async function holdMemory(megabytes: number, ended: AbortSignal): Promise<void> {
  const leastFreeBytes = process.availableMemory() / 2;
  const block = Array.from({ length: (blockMegabytes * megabyte) / 8 }, () => 0.5);
  const held = [block];
  while (!ended.aborted) {
    const fits = blockMegabytes * held.length < megabytes && heapRoom() > 0 && process.availableMemory() > leastFreeBytes;
    if (fits) held.push(block.slice());
    await pause(fits ? 1 : 1000, ended);
  }
  held.length = 0;
  // An idle node would keep the garbage for minutes, and go on rejecting writes.
  setFlagsFromString('--expose-gc');
  runInNewContext('gc()');
}

const sliceMs = 100;

/** Keeps the event loop busy for this share of every slice of time. So it takes at most the node's own core. */
export async function burn(percent: number, ended: AbortSignal): Promise<void> {
  const busyMs = (sliceMs * percent) / 100;
  while (!ended.aborted) {
    for (const endMs = performance.now() + busyMs; performance.now() < endMs;);
    await pause(sliceMs - busyMs, ended);
  }
}
