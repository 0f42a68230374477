import { PerformanceObserver } from 'node:perf_hooks';
import { getHeapSpaceStatistics, setFlagsFromString } from 'node:v8';

/** V8 doubles a semi-space. From this size on, it would then exceed 16 MB. */
const lastBytes = 12 * 2 ** 20;

/**
 * Keeps V8's young generation small. A running process can't change `--max-semi-space-size`,
 * so this stops the growth instead, and allows it again when V8 has shrunk the space.
 */
export function limitYoungGeneration(): void {
  let factor = 2;
  new PerformanceObserver(() => {
    const wanted = semiSpaceBytes() < lastBytes ? 2 : 1;
    if (wanted !== factor) setFlagsFromString(`--semi-space-growth-factor=${wanted}`);
    factor = wanted;
  }).observe({ type: 'gc' });
}

export function semiSpaceBytes(): number {
  const space = getHeapSpaceStatistics().find(({ space_name }) => space_name === 'new_space');
  return (space?.space_used_size ?? 0) + (space?.space_available_size ?? 0);
}
