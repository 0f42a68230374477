import { expect } from 'chai';
import { followInTurns } from '../../../src/api/events/new-events.ts';
import { defined } from '../../../src/core/assert.ts';
import { nodeId } from '../../../src/core/ids.ts';
import { eventTurns } from '../../../src/intake/stream-limits.ts';
import type { ToldEvent } from '../../../src/replica/event-log.ts';

/** A node with readers, and turns of the event loop that the test ends. */
function readersOf(count: number) {
  const jobs: (() => void)[] = [];
  const listeners = new Set<(events: readonly ToldEvent[]) => void>();
  const subscribe = (listener: (events: readonly ToldEvent[]) => void) => {
    listeners.add(listener);
    return () => void listeners.delete(listener);
  };
  const turns = eventTurns({ defer: (job) => void jobs.push(job) }).of('');
  const told = Array.from({ length: count }, (): (readonly ToldEvent[])[] => []);
  const ends = told.map(
    (own) =>
      followInTurns({ subscribe }, turns, (events) => {
        own.push(events);
        return events.length;
      }).stop,
  );
  const append = (index: number): void => {
    const event = { kind: 'member', index, ts: 0, term: 1, change: 'joined', node: nodeId('n'), name: 'n' } as const;
    const events = Array.from({ length: 1000 }, () => event);
    for (const listener of listeners) listener(events);
  };
  const finish = (): void => {
    while (jobs.length > 0) jobs.shift()?.();
  };
  return { told, ends, append, finish };
}

describe('api: new events', () => {
  it('are told to many readers in turns, each in order, and to none that has left', () => {
    const { told, ends, append, finish } = readersOf(100);

    for (const index of [1, 2, 3]) append(index);
    const atOnce = told.flat().length;
    defined(ends.at(-1), 'there are readers')();
    finish();

    expect(atOnce).to.be.within(1, 20);
    expect(told.pop()).to.deep.equal([]);
    for (const own of told) expect(own.map(([first]) => first?.index)).to.deep.equal([1, 2, 3]);
  });

  it('give way to a gap if too many wait', () => {
    const { told, append, finish } = readersOf(100);

    for (let index = 1; index <= 43; index++) append(index);
    finish();

    expect(told.at(-1)?.map(([first]) => `${first?.kind} ${first?.index}`)).to.deep.equal(['gap 41', 'member 42', 'member 43']);
  });
});
