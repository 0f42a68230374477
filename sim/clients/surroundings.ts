import type { Surroundings } from '../../src/client/surroundings.ts';
import type { Plan } from '../plan/plan.ts';
import { type ClientNetwork, type ClientNetworkParts, nodeOf } from './client-network.ts';
import type { VirtualSocket } from './virtual-socket.ts';

/**
 * The rate of the workers' clocks. With `lagging` the fastest node's clock is a fifth faster, which is the most that
 * leases and seats allow (docs/decisions/0006-leases.md).
 */
export function workersRate({ clients, steps }: Plan): number {
  if (clients.areLagging !== true) return 1;
  const percent = steps.reduce((most, { action }) => Math.max(most, action.kind === 'drift' ? action.percent : 0), 0);
  return (100 + percent) / 120;
}

export interface Computer {
  /** The rate of its clock and timers; 1 by default. */
  readonly rate?: number;
  /** Time that its clock has counted, but no timer and no node. */
  readonly sleptMs?: () => number;
  /** Once this is true, none of its timers fires. */
  readonly isOff?: () => boolean;
  readonly onConnect?: (socket: VirtualSocket, node: number) => void;
}

/** The virtual surroundings of one client of the library. */
export function surroundingsOf(
  { queue, random }: Pick<ClientNetworkParts, 'queue' | 'random'>,
  network: ClientNetwork,
  id: () => string,
  { rate = 1, sleptMs, isOff, onConnect }: Computer,
): Surroundings {
  const after = (us: number, job: () => void): void => queue.after(us, () => (isOff?.() === true ? undefined : job()));
  return {
    // Rounded up: otherwise a job that waits for a fraction of a microsecond would fire too early again and again.
    after: (ms, job) => cancellable(job, (later) => after(Math.ceil((ms * 1000) / rate), later)),
    defer: (job) => after(0, job),
    connect: (url) => {
      const socket = network.connect(new URL(url));
      onConnect?.(socket, nodeOf(url));
      return socket;
    },
    fetch: (url, init) => network.fetch(new URL(url), init),
    now: () => (rate * queue.nowUs) / 1000 + (sleptMs?.() ?? 0),
    id,
    random: () => random.below(1000) / 1000,
  };
}

/** Schedules a job that can be cancelled. */
export function cancellable(job: () => void, later: (job: () => void) => void): () => void {
  let isCancelled = false;
  later(() => {
    if (!isCancelled) job();
  });
  return () => {
    isCancelled = true;
  };
}
