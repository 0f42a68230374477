import { getHeapStatistics } from 'node:v8';
import { Worker } from 'node:worker_threads';

const megabyte = 2 ** 20;

/** The size that the last flag `--max-NAME-space-size` gives, or 0. */
function givenBytes(name: 'old' | 'semi'): number {
  const flags = [process.env['NODE_OPTIONS'], ...process.execArgv].join(' ');
  return megabyte * Number(new RegExp(`.*--max[-_]${name}[-_]space[-_]size[= ](\\d+)`).exec(flags)?.[1] ?? 0);
}

/** The size of the young generation that V8 chooses for this machine's memory. Only a worker thread tells it. */
function chosenYoungBytes(): number {
  const worker = new Worker('', { eval: true, execArgv: [], env: {} });
  const nap = new Int32Array(new SharedArrayBuffer(4));
  const read = (): number => worker.resourceLimits?.maxYoungGenerationSizeMb ?? 0;
  // The thread writes its limits before it does anything else, within milliseconds.
  while (read() < 0) Atomics.wait(nap, 0, 0, 1);
  const bytes = megabyte * read();
  void worker.terminate();
  return bytes;
}

let limitBytes: number | undefined;

/** The limit of V8's old generation. V8 tells only its sum with the young generation, which has three semi-spaces. */
export const oldHeapLimit = (): number =>
  (limitBytes ??= givenBytes('old') || getHeapStatistics().heap_size_limit - (3 * givenBytes('semi') || chosenYoungBytes()));
