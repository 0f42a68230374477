import { realTime } from '../client/real-time.ts';
import { afterAwake } from '../core/awake-timer.ts';
import type { Timers } from '../core/time.ts';

/** The timers for the executor's time limits. They don't count a pause of the machine. */
export const timeLimits: Pick<Timers, 'after'> = { after: (ms, job) => afterAwake(realTime, ms, job) };
