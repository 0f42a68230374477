import type { QueueGate } from './gate.ts';

/** Closed while agents hold `maxRunning` tasks of the queue. */
export const runningGate: QueueGate = {
  name: 'running',
  room: ({ settings: { maxRunning = Infinity } }, held) => maxRunning - held,
  why: ({ name, settings: { maxRunning = 0 } }, held) => ({
    detail: `queue ${name} runs ${held} of ${maxRunning}`,
    next: `quorate queue set ${name} --max-running ${2 * maxRunning}`,
  }),
};
