import { performance } from 'node:perf_hooks';
import { setFlagsFromString } from 'node:v8';

// On Node.js 24, V8 compiles a function that runs often three times: with Sparkplug, with Maglev, and with TurboFan,
// which is the slowest compiler and makes the fastest code.

/** The time for which the event loop works until Maglev has compiled most of a node's turn. */
const maglevMs = 3000;

/** A node runs most of its code only once a turn. With V8's defaults, it is still slow after 20 s of full load. */
export function tierUpEarly(): void {
  setFlagsFromString('--baseline-batch-compilation-threshold=512');
  setFlagsFromString('--invocation-count-for-maglev=100 --minimum-invocations-after-ic-update=100');
  setFlagsFromString('--invocation-count-for-turbofan=1000');
}

/** Holds TurboFan back until the event loop has worked for `workMs`. Its threads would take the cores from Maglev. */
export function delayTurboFan(workMs = maglevMs): void {
  const start = performance.eventLoopUtilization();
  // With `--no-turbofan`, the code that Maglev makes meanwhile would never be replaced.
  setFlagsFromString('--turbo-filter=-*');
  const timer = setInterval(() => {
    if (performance.eventLoopUtilization(start).active < workMs) return;
    clearInterval(timer);
    setFlagsFromString('--turbo-filter=*');
  }, workMs / 6).unref();
}
