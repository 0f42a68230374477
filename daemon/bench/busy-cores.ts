import { cpus } from 'node:os';

/** The time of all cores together, and the part of it in which they had nothing to do. */
interface CoreTimes {
  readonly allMs: number;
  readonly idleMs: number;
}

export const sampleMs = 250;
/** Below this share of idle time, processes wait for a core. */
const minIdleShare = 0.1;

function coreTimes(): CoreTimes {
  let allMs = 0;
  let idleMs = 0;
  for (const { times } of cpus()) {
    allMs += times.user + times.nice + times.sys + times.irq + times.idle;
    idleMs += times.idle;
  }
  return { allMs, idleMs };
}

/** Measures for how long all cores of the machine are busy. A pause in that time may be the machine's own. */
export class BusyCores {
  readonly #read: () => CoreTimes;
  #last: CoreTimes;
  #lastMs: number;
  #busyMs = 0;

  constructor(nowMs: number, read = coreTimes) {
    this.#read = read;
    this.#last = read();
    this.#lastMs = nowMs;
  }

  get busyMs(): number {
    return Math.round(this.#busyMs);
  }

  /** Call it every `sampleMs`. */
  sample(nowMs: number): void {
    const times = this.#read();
    if (times.idleMs - this.#last.idleMs < minIdleShare * (times.allMs - this.#last.allMs)) this.#busyMs += nowMs - this.#lastMs;
    this.#last = times;
    this.#lastMs = nowMs;
  }
}
