import { readFileSync, renameSync, writeFileSync } from 'node:fs';
import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';

// Loaded into each daemon of an endurance run, before its own code. At SIGUSR2 it shifts the wall clock by the
// milliseconds in DATA_DIR.clock, collects all garbage, and writes the bytes that are left to DATA_DIR.heap.

const at = process.argv.indexOf('--data-dir');
const directory = at < 0 ? undefined : process.argv[at + 1];

if (directory !== undefined) {
  const trueNow = Date.now;
  setFlagsFromString('--expose-gc');
  process.on('SIGUSR2', () => {
    const offsetMs = Number(readFileSync(`${directory}.clock`, 'utf8'));
    Date.now = () => trueNow() + offsetMs;
    runInNewContext('gc()');
    const { heapUsed, arrayBuffers } = process.memoryUsage();
    writeFileSync(`${directory}.heap.new`, String(heapUsed + arrayBuffers));
    renameSync(`${directory}.heap.new`, `${directory}.heap`);
  });
}
