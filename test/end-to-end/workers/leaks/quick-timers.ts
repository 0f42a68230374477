import { writeSync } from 'node:fs';

// For `node --import`: each timer of a second fires at once, and prints a line.

const { setTimeout: after } = globalThis;
Object.assign(globalThis, {
  setTimeout(job: () => void, ms: number, ...rest: []) {
    if (ms === 1000) writeSync(1, 'timer\n');
    return after(job, ms === 1000 ? 1 : ms, ...rest);
  },
});
