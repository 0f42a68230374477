import { failure, QuorateError } from '../../core/errors.ts';
import type { Clock, Timers } from '../../core/time.ts';
import { SharedCapacity } from '../../intake/shared-capacity.ts';
import { lackInQueue } from '../../state/admission.ts';
import type { ClusterState } from '../../state/state.ts';
import { burstOf } from '../../tasks/bucket.ts';
import type { RoomRequest } from '../service.ts';
import { waitUntil } from '../waits.ts';

/** How often a queue is looked at while submissions wait for it. */
const lookMs = 20;
/** Limit of waiting tasks at a node; a token gets half. Each takes some 4 KB, and a request of 13 KB may have 1,000. */
const defaultWaiters = 65_536;
/** One for all, because a thousand are refused together. */
const tooMany = new QuorateError(failure('overloaded', 'the queue has no room, and too many submissions wait at this node; retry later'));

interface Waiter {
  readonly count: number;
  readonly end: () => void;
}

interface BlockedSubmissionsParts {
  readonly state: () => ClusterState;
  readonly clock: Pick<Clock, 'unixMs'>;
  readonly timers: Pick<Timers, 'after'>;
}

/** Submissions that wait until their queue has room. As many go on as fit, in their order. */
export class BlockedSubmissions {
  readonly #parts: BlockedSubmissionsParts;
  readonly #lines = new Map<string, Set<Waiter>>();
  readonly #room: SharedCapacity<string | undefined>;

  constructor(parts: BlockedSubmissionsParts, maxWaiters = defaultWaiters) {
    this.#parts = parts;
    this.#room = new SharedCapacity(Infinity, maxWaiters);
  }

  /**
   * Resolves when the queue may take so many tasks, after `waitMs`, or when the signal aborts. Rejects if too many
   * tasks wait.
   */
  until({ queue, count, by, waitMs, signal }: RoomRequest): Promise<void> {
    const watch = (end: () => void): (() => void) => {
      if (!this.#room.take(by, count)) throw tooMany;
      const line = this.#lines.get(queue) ?? this.#begin(queue);
      const waiter = { count, end };
      line.add(waiter);
      return () => {
        if (line.delete(waiter)) this.#room.free(by, count);
      };
    };
    return waitUntil(this.#parts.timers, watch, waitMs, signal);
  }

  #begin(queue: string): Set<Waiter> {
    const line = new Set<Waiter>();
    const look = (): void => {
      this.#release(queue, line);
      if (line.size > 0) this.#parts.timers.after(lookMs, look);
      else this.#lines.delete(queue);
    };
    this.#lines.set(queue, line);
    this.#parts.timers.after(lookMs, look);
    return line;
  }

  #release(name: string, line: ReadonlySet<Waiter>): void {
    const { tasks, queues, ts } = this.#parts.state();
    const queue = queues.get(name);
    const now = { tasks, ts: Math.max(ts, this.#parts.clock.unixMs()) };
    const burst = queue?.settings.intake === undefined ? Infinity : burstOf(queue.settings.intake);
    let released = 0;
    for (const { count, end } of line) {
      if (released >= burst || (queue !== undefined && lackInQueue(now, queue, released + count) !== undefined)) return;
      released += count;
      end();
    }
  }
}
