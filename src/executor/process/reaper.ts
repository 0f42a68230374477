import { ProcessFamily } from './process-family.ts';

// The program that the watchdog runs after its worker has died. Each argument is a family to kill, as LEADER:MARK.

for (const argument of process.argv.slice(2)) {
  const [, leader, mark] = /^([1-9]\d*):(\d+)$/.exec(argument) ?? [];
  if (leader !== undefined) void new ProcessFamily(Number(leader), Number(mark)).kill();
}
