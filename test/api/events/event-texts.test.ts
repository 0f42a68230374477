import { expect } from 'chai';
import { eventsText, newEventsText } from '../../../src/api/events/event-texts.ts';
import type { ToldEvent } from '../../../src/replica/event-log.ts';

const batch = (): ToldEvent[] => [5, 6, 7].map((index) => ({ kind: 'gap', index }));

describe('api: the text of new events', () => {
  it('is made once for readers that get the same, wherever they began', () => {
    const events = batch();

    const first = newEventsText(events, [...events], { index: 3, ts: 0 });

    expect(newEventsText(events, [...events], { index: 4, ts: 99 })).to.equal(first);
  });

  it('never has the events or ids of another reader', () => {
    for (const place of [
      { index: 5, ts: 99 },
      { index: 6, ts: 0 },
    ]) {
      const events = batch();

      for (const wanted of [events.toSpliced(2, 1), events.toSpliced(1, 1), events])
        for (const from of [{ index: 4, ts: 0 }, place])
          expect(newEventsText(events, wanted, from)).to.deep.equal(eventsText(wanted, from, () => true));
    }
  });
});
