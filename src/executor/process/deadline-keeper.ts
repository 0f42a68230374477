import { createInterface } from 'node:readline';
import { killAndName } from './kill-and-name.ts';
import { ProcessFamily } from './process-family.ts';

// The program that kills the commands of a process that is frozen. It runs all the time, because it couldn't start
// quickly enough at the deadline. It prints a line when it is ready. Each line of its input is the deadline, in
// milliseconds of the machine's monotonic clock, and then the families. It ends with its input.

let timer: NodeJS.Timeout | undefined;

process.stdout.on('error', () => {}).write('ready\n');
for await (const line of createInterface({ input: process.stdin })) {
  const [deadlineMs, ...texts] = line.split(' ');
  const families = texts.flatMap((text) => ProcessFamily.parse(text) ?? []);
  const leftMs = Number(deadlineMs) - Number(process.hrtime.bigint() / 1_000_000n);
  clearTimeout(timer);
  timer = setTimeout(() => void killAndName(families, 'the lock was not renewed in time'), Math.max(0, leftMs));
}
clearTimeout(timer);
