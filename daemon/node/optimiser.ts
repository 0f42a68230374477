import { constants, type PerformanceEntry, PerformanceObserver } from 'node:perf_hooks';
import { getHeapSpaceStatistics, setFlagsFromString } from 'node:v8';
import type { StartedNode } from './started.ts';

/** From this number of agents on, a node's memory counts for more than the time of its collector. */
const fleetAgents = 1000;

/** A flag may vanish or change in any release, so only the release that was measured is tuned. */
const isTuned = process.versions.node.startsWith('26.');

/** Sets the flags of V8 that stay the same for a node's whole life. */
export function setFixedFlags(): void {
  if (!isTuned) return;
  // A request lives for a commit. V8 takes that for long, and would put all later ones where it rarely collects.
  setFlagsFromString('--no-allocation-site-pretenuring');
  // A node runs most of its code only once a turn. By default, V8's quick compiler Maglev waits for many more calls.
  setFlagsFromString('--invocation-count-for-maglev=100 --minimum-invocations-after-ic-update=100');
}

/** Sets those flags, and changes others with the node's load. */
export function tuneV8({ agents }: StartedNode): void {
  if (!isTuned) return;
  setFixedFlags();
  collectEarlyForFleets(agents);
  limitYoungGeneration();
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

/** Lets V8's old generation grow by so many percent from one collection to the next. With 0, V8 chooses. */
export function limitOldGrowth(percent: number): void {
  setFlagsFromString(`--heap-growing-percent=${percent}`);
  // V8 computes the next limit only when it collects. Until then, the heap would grow to the former limit.
  if (percent > 0) collectSoon();
}

/** Starts one full collection in small steps. `gc()` could stop a large node for long enough to cause an election. */
function collectSoon(): void {
  setFlagsFromString('--incremental-marking-soft-trigger=1');
  new PerformanceObserver((collections, observer) => {
    if (!collections.getEntries().some(isFullCollection)) return;
    setFlagsFromString('--incremental-marking-soft-trigger=0');
    observer.disconnect();
  }).observe({ type: 'gc' });
}

function isFullCollection(collection: PerformanceEntry): boolean {
  const detail = 'detail' in collection ? collection.detail : undefined;
  return typeof detail === 'object' && detail !== null && 'kind' in detail && detail.kind === constants.NODE_PERFORMANCE_GC_MAJOR;
}

/** V8 doubles a semi-space. From this size on, it would then exceed 16 MB. */
const maxGrowingSemiSpaceBytes = 12 * 2 ** 20;

/**
 * Keeps V8's young generation small. A running process can't change `--max-semi-space-size`,
 * so this stops the growth instead, and allows it again when V8 has shrunk the space.
 */
export function limitYoungGeneration(): void {
  let factor = 2;
  new PerformanceObserver(() => {
    const wanted = semiSpaceBytes() < maxGrowingSemiSpaceBytes ? 2 : 1;
    if (wanted !== factor) setFlagsFromString(`--semi-space-growth-factor=${wanted}`);
    factor = wanted;
  }).observe({ type: 'gc' });
}

export function semiSpaceBytes(): number {
  const space = getHeapSpaceStatistics().find(({ space_name }) => space_name === 'new_space');
  return (space?.space_used_size ?? 0) + (space?.space_available_size ?? 0);
}
