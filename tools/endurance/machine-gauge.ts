import { readFileSync } from 'node:fs';

/** The state of a virtual machine's cores during a time. */
export interface MachineReading {
  /** How often a core could do the gauge's job in a millisecond. */
  readonly speed: number;
  /** Share of the time in which the host ran none of the machine's work, although there was some. */
  readonly stolen: number;
}

const everyMs = 20;
/** Share of the timings that count. In the slowest ones, another process has had the core. */
const keptShare = 0.85;
const sample = Array.from({ length: 60 }, (_, n) => ({ id: `task-${n}`, n, list: [1, 2, 3], text: 'x'.repeat(50) }));

const sumOf = (values: readonly number[]): number => values.reduce((sum, value) => sum + value, 0);

/** The ticks of all cores since the boot. `proc_stat(5)` has the columns. */
function ticks(): { readonly all: number; readonly stolen: number } {
  const columns = readFileSync('/proc/stat', 'utf8').split(/\s+/, 9).slice(1).map(Number);
  return { all: sumOf(columns), stolen: columns[7] ?? 0 };
}

/**
 * Waits for `ms`, and times a fixed job meanwhile. The job takes a tenth of a millisecond, so that the load on the
 * machine seldom interrupts it. It needs Linux.
 */
export async function gaugeMachine(ms: number): Promise<MachineReading> {
  const before = ticks();
  const timings: number[] = [];
  const timer = setInterval(() => {
    const beganMs = performance.now();
    structuredClone(sample);
    timings.push(performance.now() - beganMs);
  }, everyMs);
  await new Promise((resolve) => setTimeout(resolve, ms));
  clearInterval(timer);
  const after = ticks();
  const kept = timings.toSorted((a, b) => a - b).slice(0, Math.ceil(keptShare * timings.length));
  return { speed: kept.length / sumOf(kept), stolen: (after.stolen - before.stolen) / (after.all - before.all) };
}
