import { constants, type PerformanceEntry, PerformanceObserver } from 'node:perf_hooks';
import { setFlagsFromString } from 'node:v8';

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
    if (!collections.getEntries().some(isFull)) return;
    setFlagsFromString('--incremental-marking-soft-trigger=0');
    observer.disconnect();
  }).observe({ type: 'gc' });
}

function isFull(collection: PerformanceEntry): boolean {
  const detail = 'detail' in collection ? collection.detail : undefined;
  return typeof detail === 'object' && detail !== null && 'kind' in detail && detail.kind === constants.NODE_PERFORMANCE_GC_MAJOR;
}
