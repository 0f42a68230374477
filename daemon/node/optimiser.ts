import { subscribe } from 'node:diagnostics_channel';
import { performance } from 'node:perf_hooks';
import { setFlagsFromString } from 'node:v8';
import { backgroundTimers, systemClock } from '../../src/core/system-time.ts';
import { CompilerPace } from './compiler-pace.ts';
import { limitOldGrowth } from './old-generation.ts';
import type { StartedNode } from './started.ts';
import { limitYoungGeneration } from './young-generation.ts';

/** Share of a second in which the event loop works. An idle node has half as much. */
const busyShare = 0.2;
/** The first links and the election may keep a node busy for two. */
const busySeconds = 3;
/** From this number of agents on, a node's memory counts for more than the time of its collector. */
const fleetAgents = 1000;

/** A flag may vanish or change in any release, so only those that were measured are tuned. */
const release = process.versions.node.split('.')[0];
const isTuned = release === '20' || release === '24';

/** Sets the flags of V8 that stay the same for a node's whole life. */
export function setFixedFlags(): void {
  if (!isTuned) return;
  // A request lives for a commit. V8 takes that for long, and would put all later ones where it rarely collects.
  setFlagsFromString('--no-allocation-site-pretenuring');
  // With fewer copies of functions and loops to compile, a new node reaches its speed sooner (decision 24).
  setFlagsFromString('--max-inlined-bytecode-size-cumulative=120 --no-turbo-loop-peeling');
  if (release === '24') compileEarly();
}

/** A node runs most of its code only once a turn. By default, V8's quick compilers wait for many more calls. */
function compileEarly(): void {
  setFlagsFromString('--baseline-batch-compilation-threshold=512');
  setFlagsFromString('--invocation-count-for-maglev=100 --minimum-invocations-after-ic-update=100');
}

/** Sets those flags, and changes others with the node's load. */
export function tuneV8({ agents }: StartedNode): void {
  if (!isTuned) return;
  setFixedFlags();
  collectEarlyForFleets(agents);
  if (release === '24') limitYoungGeneration();
  else paceCompiler(agents);
}

/** Node.js 24 has a quick compiler for warm code, and lacks these flags. */
function paceCompiler(agents: () => number): void {
  const pace = new CompilerPace(setFlagsFromString, systemClock, backgroundTimers);
  subscribe('net.server.socket', () => pace.onConnection(agents()));
  optimiseWhenBusy(pace);
}

/**
 * Lets V8 optimise code early, once the node is busy. Node.js 20 would otherwise take a minute of 300 writes a second
 * for the code of a turn. An idle node gains less than the compiler costs.
 */
function optimiseWhenBusy(pace: CompilerPace): void {
  let before = performance.eventLoopUtilization();
  let seconds = 0;
  const timer = setInterval(() => {
    seconds = performance.eventLoopUtilization(before).utilization > busyShare ? seconds + 1 : 0;
    before = performance.eventLoopUtilization();
    if (seconds < busySeconds) return;
    clearInterval(timer);
    pace.onBusy();
  }, 1000).unref();
}

/**
 * V8 lets the heap grow to four times its content before it collects. That suits a backlog. But the heartbeats of a
 * fleet leave old garbage all day, and would take a gigabyte.
 */
function collectEarlyForFleets(agents: () => number): void {
  let percent = 0;
  setInterval(() => {
    const wanted = agents() >= fleetAgents ? 25 : 0;
    if (wanted !== percent) limitOldGrowth(wanted);
    percent = wanted;
  }, 3000).unref();
}
