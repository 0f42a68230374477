import { readFileSync } from 'node:fs';
import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import { installProbe } from './probing.ts';

// Loaded into each daemon of an endurance run, before its own code. When asked, it shifts the wall clock by the
// milliseconds in DATA_DIR.clock, collects all garbage, and answers with the bytes that are left.

installProbe((directory) => {
  const trueNow = Date.now;
  setFlagsFromString('--expose-gc');
  return () => {
    const offsetMs = Number(readFileSync(`${directory}.clock`, 'utf8'));
    Date.now = () => trueNow() + offsetMs;
    runInNewContext('gc()');
    const { heapUsed, arrayBuffers } = process.memoryUsage();
    return heapUsed + arrayBuffers;
  };
});
