import type { LogIndex } from '../../core/ids.ts';
import type { NodeService } from '../../node/service.ts';
import type { ToldEvent } from '../../replica/event-log.ts';
import type { ClientTurns } from '../../intake/fair-turns.ts';

/** Telling so many bytes takes as long as telling one more event. */
const bytesPerEvent = 1024;
/** So many events that a reader doesn't want take as long as one that it is told. */
const skippedPerEvent = 16;
/** Limit on the events that wait for a reader's turn: as many as a node keeps. Beyond it, the reader gets a gap. */
const maxWaiting = 40_000;

export const priceOfTelling = (events: number, bytes: number): number => events + Math.floor(bytes / bytesPerEvent);

/**
 * Whether a reader's index is beyond the end of the cluster's log. Then the reader comes from another cluster, such as
 * one that was wiped, and has to begin again. Only a node that is behind that index has to ask the leader.
 *
 * @throws QuorateError if no leader answers.
 */
export async function isOfAnotherLog(node: Pick<NodeService, 'status' | 'readPoint'>, index: LogIndex): Promise<boolean> {
  return index > node.status().appliedIndex && index > (await node.readPoint('linearizable')).index;
}

interface Following {
  readonly stop: () => void;
  /** Runs the job once all events up to now have been told. It is dropped at a gap, or if another job waits. */
  readonly afterPending: (job: () => void) => void;
}

/**
 * Passes on new events in the reader's turn, until it is stopped. A thousand events for each of a thousand readers take
 * seconds. `tell` returns what that has cost (`priceOfTelling`).
 */
export function followInTurns(
  node: Pick<NodeService, 'subscribe'>,
  turns: ClientTurns,
  tell: (events: readonly ToldEvent[]) => number,
): Following {
  let waiting: (readonly ToldEvent[])[] = [];
  let count = 0;
  let next: { readonly after: readonly ToldEvent[]; readonly job: () => void } | undefined;
  const go = (): void => {
    for (let events = waiting[0]; events !== undefined && turns.take(go); events = waiting[0]) {
      waiting.shift();
      count -= events.length;
      turns.charge(tell(events) + Math.floor(events.length / skippedPerEvent));
      if (next?.after !== events) continue;
      next.job();
      next = undefined;
    }
  };
  const unsubscribe = node.subscribe((events) => {
    if (events.length === 0) return;
    const lost = count > maxWaiting ? waiting.at(-1)?.at(-1) : undefined;
    if (lost !== undefined) {
      waiting = [[{ kind: 'gap', index: lost.index }]];
      count = 1;
      next = undefined;
    }
    count += events.length;
    if (waiting.push(events) === 1) go();
  });
  return {
    stop: () => {
      waiting = [];
      unsubscribe();
    },
    afterPending: (job) => {
      const after = waiting.at(-1);
      if (after === undefined) job();
      else next ??= { after, job };
    },
  };
}
