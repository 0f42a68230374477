import { performance } from 'node:perf_hooks';
import { setFlagsFromString } from 'node:v8';

/** Share of a second in which the event loop works. An idle node has half as much. */
const busyShare = 0.2;

/**
 * Lets V8 optimise code early, once the node is busy. Node.js 20 would otherwise take a minute of 300 writes a second
 * for the code of a turn. An idle node gains less than the compiler costs. Later releases of V8 have other flags.
 */
export function optimiseWhenBusy(): void {
  if (!process.versions.v8.startsWith('11.')) return;
  let before = performance.eventLoopUtilization();
  let wasBusy = false;
  const timer = setInterval(() => {
    const isBusy = performance.eventLoopUtilization(before).utilization > busyShare;
    // A start alone keeps a node busy for one of these.
    if (isBusy && wasBusy) {
      clearInterval(timer);
      setFlagsFromString('--interrupt-budget=8000 --ticks-before-optimization=1');
    }
    [before, wasBusy] = [performance.eventLoopUtilization(), isBusy];
  }, 1000).unref();
}
