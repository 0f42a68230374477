import { createInterface } from 'node:readline';
import { ProcessFamily } from './process-family.ts';

// The program that kills the commands of a process that is frozen. It runs all the time, because it couldn't start
// quickly enough at the deadline. Each line of its input is the deadline, in milliseconds of the machine's monotonic
// clock, and then the families as LEADER:MARK. It ends with its input.

let timer: NodeJS.Timeout | undefined;

for await (const line of createInterface({ input: process.stdin })) {
  const [deadlineMs, ...families] = line.split(' ');
  const kill = (): void => {
    for (const family of families) void ProcessFamily.parse(family)?.kill();
  };
  clearTimeout(timer);
  timer = setTimeout(kill, Math.max(0, Number(deadlineMs) - Number(process.hrtime.bigint() / 1_000_000n)));
}
clearTimeout(timer);
