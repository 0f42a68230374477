import { createInterface } from 'node:readline';
import { afterAwake } from '../core/awake-timer.ts';
import { backgroundTime } from '../core/system-time.ts';
import { killAndName } from './kill-and-name.ts';
import { ProcessFamily } from './process-family.ts';

// The program that kills the commands of a process that is frozen. It runs all the time, because it couldn't start
// quickly enough at a deadline. It prints a line when it is ready, and ends with its input. Each line of that lists all
// deadlines, as `lock@MS@FAMILY` or `lease@MS@FAMILY`, in milliseconds of the machine's monotonic clock.

/** Returns a function that cancels the kill. */
function arm(deadline: string): () => void {
  const [kind, atMs, text = ''] = deadline.split('@');
  const family = ProcessFamily.parse(text);
  const leftMs = Number(atMs) - Number(process.hrtime.bigint() / 1_000_000n);
  const kill = (): void => void (family && killAndName([family], `the ${kind} was not renewed in time`));
  // After a pause of the whole machine, the worker asks whether it still has its tasks. Its cluster may have slept too.
  return kind === 'lease' ? afterAwake(backgroundTime, leftMs, kill) : backgroundTime.after(leftMs, kill);
}

const armed = new Map<string, () => void>();

process.stdout.on('error', () => {}).write('ready\n');
for await (const line of createInterface({ input: process.stdin })) {
  const deadlines = new Set(line.match(/\S+/g));
  for (const [deadline, cancel] of armed) {
    if (deadlines.has(deadline)) continue;
    cancel();
    armed.delete(deadline);
  }
  for (const deadline of deadlines) armed.getOrInsertComputed(deadline, arm);
}
