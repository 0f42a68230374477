import { openSync, readSync } from 'node:fs';
import { installProbe } from './probing.ts';

// Loaded into each daemon of the floods, before its own code. It answers with the longest pause of the event loop since
// its last answer, in milliseconds.
//
// A pause is time in which the main thread computes or is blocked. Time in which the thread waits for a core doesn't
// count: seven nodes and their load share one machine, so that wait measures the machine and not the node.

const sampleEveryMs = 10;
const schedstat = openSync('/proc/thread-self/schedstat', 'r');
const line = Buffer.alloc(64);

/** How long this thread has waited for a core, which is the second field of the line. */
function queuedNs(): number {
  const length = readSync(schedstat, line, { position: 0 });
  return Number(line.toString('latin1', 0, length).split(' ')[1]);
}

/** A clock that stands still while this thread waits for a core. */
function ownTimeMs(): number {
  for (;;) {
    const before = queuedNs();
    const nowMs = performance.now();
    // If the thread has lost its core in between, the two readings don't belong together.
    if (queuedNs() === before) return nowMs - before / 1e6;
  }
}

installProbe(() => {
  let sampledMs = ownTimeMs();
  let longestMs = 0;
  const sample = (): void => {
    const nowMs = ownTimeMs();
    longestMs = Math.max(longestMs, nowMs - sampledMs);
    sampledMs = nowMs;
  };
  setInterval(sample, sampleEveryMs).unref();
  return () => {
    sample();
    const answerMs = longestMs;
    longestMs = 0;
    return answerMs;
  };
});
