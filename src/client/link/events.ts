import { type Failure, QuorateError } from '../../core/errors.ts';
import { isNoticed } from '../../wire/stream.ts';
import type { ClusterEvent, EventOptions } from '../types.ts';
import type { ClientStream, Subscription } from './stream.ts';

/**
 * Limit on events that wait for a slow consumer. At the limit the client unsubscribes, and later resubscribes from the
 * same place.
 */
const maxWaiting = 10_000;

/** Events in order, until the signal aborts, the client is closed or the consumer leaves the loop. */
export async function* eventsOf(
  stream: ClientStream,
  { from, kinds = [], signal }: EventOptions & { readonly from: number },
): AsyncGenerator<ClusterEvent> {
  let index = from;
  let ts = 0;
  let waiting: ClusterEvent[] = [];
  let wake = (): void => {};
  const ends: (Failure | undefined)[] = [];
  let unsubscribe: (() => void) | undefined;
  const pause = (): void => {
    unsubscribe?.();
    unsubscribe = undefined;
  };
  const subscription: Subscription = {
    kinds,
    hasBegun: false,
    clusterId: undefined,
    get index() {
      return index;
    },
    get ts() {
      return ts;
    },
    onEvents(events) {
      subscription.hasBegun = true;
      for (const event of events.filter(isEvent)) {
        waiting.push(event);
        // A gap leads back if the log is that of another cluster.
        if (event.index > index || event.kind === 'gap') {
          index = event.index;
          ts = 0;
        }
        if (event.index === index && isNoticed(event) && 'ts' in event) ts = event.ts;
      }
      if (waiting.length >= maxWaiting) pause();
      wake();
    },
    onEnd(why) {
      ends.push(why);
      wake();
    },
  };
  const onAbort = (): void => {
    ends.push(undefined);
    wake();
  };
  signal?.addEventListener('abort', onAbort);
  if (signal?.aborted === true) onAbort();
  try {
    while (ends.length === 0 || waiting.length > 0) {
      const events = waiting;
      waiting = [];
      for (const event of events) {
        if (signal?.aborted === true) return;
        yield event;
      }
      if (ends.length > 0) continue;
      unsubscribe ??= stream.subscribe(subscription);
      if (waiting.length > 0 || ends.length > 0) continue;
      await new Promise<void>((resolve) => {
        wake = resolve;
      });
    }
    if (ends[0] !== undefined) throw new QuorateError(ends[0]);
  } finally {
    signal?.removeEventListener('abort', onAbort);
    pause();
  }
}

/** The node builds events, so `kind` determines the other fields. */
const isEvent = (value: unknown): value is ClusterEvent =>
  typeof value === 'object' && value !== null && 'kind' in value && 'index' in value && Number.isSafeInteger(value.index);
