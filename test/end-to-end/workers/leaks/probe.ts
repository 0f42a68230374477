import { readdirSync, renameSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { getHeapSpaceStatistics } from 'node:v8';

// For `node --expose-gc --import`: at SIGURG, collects the garbage, and writes what is left to the file of its pid.

async function measure(): Promise<void> {
  // Finalizers run between collections.
  for (let round = 0; round < 4; round++) {
    globalThis.gc?.();
    await pause(10);
  }
  const data = getHeapSpaceStatistics().filter(({ space_name: name }) => !/code|trusted/.test(name));
  const bytes = data.reduce((sum, space) => sum + space.space_used_size, process.memoryUsage().arrayBuffers);
  const file = join(process.env['PROBES'] ?? '', String(process.pid));
  writeFileSync(`${file}.next`, JSON.stringify({ bytes, descriptors: readdirSync('/proc/self/fd').length }));
  renameSync(`${file}.next`, file);
}

process.on('SIGURG', () => void measure());
