import { Session } from 'node:inspector/promises';
import { GCProfiler, getHeapStatistics } from 'node:v8';

/** Amounts by their names. */
export type Tally = Readonly<Record<string, number>>;

/** Starts to measure this process, and returns the function that reads the result. */
type Meter = () => Promise<() => Promise<Tally>>;

/** `bytes` allocated in V8's heap, and `cpuMicros` of all threads. It doesn't change how the code runs. */
const use: Meter = async () => {
  const collections = new GCProfiler();
  collections.start();
  const heapBefore = getHeapStatistics().used_heap_size;
  const cpuBefore = process.cpuUsage();
  return async () => {
    const { user, system } = process.cpuUsage(cpuBefore);
    let bytes = getHeapStatistics().used_heap_size - heapBefore;
    for (const { beforeGC, afterGC } of collections.stop().statistics)
      bytes += beforeGC.heapStatistics.usedHeapSize - afterGC.heapStatistics.usedHeapSize;
    return { bytes, cpuMicros: user + system };
  };
};

/** Calls of each function since the last reading, as `name url@offset`. From now on V8 runs no optimised code. */
const calls: Meter = async () => {
  const session = new Session();
  session.connect();
  await session.post('Profiler.enable');
  await session.post('Profiler.startPreciseCoverage', { callCount: true, detailed: false });
  return async () => {
    const { result } = await session.post('Profiler.takePreciseCoverage');
    const tally: Record<string, number> = {};
    for (const { url, functions } of result)
      for (const { functionName, ranges } of functions)
        for (const { startOffset, count } of ranges) if (count > 0) tally[`${functionName || '(anonymous)'} ${url}@${startOffset}`] = count;
    return tally;
  };
};

export const meters = { use, calls };
