import { expect } from 'chai';
import { FairTurns } from '../../src/api/fair-turns.ts';

/** The turns that a stream with one request waits for, behind 1,000 streams of `greedy` that never run out of them. */
function turnsUntilServed(client: string, price: number): number {
  const jobs: (() => void)[] = [];
  const turns = new FairTurns({ defer: (job) => void jobs.push(job) }, 512);
  const [greedy, own] = [turns.of('greedy'), turns.of(client)];
  const flood = (): void => {
    while (greedy.take(flood)) greedy.charge(price);
  };
  for (let stream = 0; stream < 1000; stream++) flood();
  let [count, isServed] = [0, false];
  const ask = (): void => void (isServed = own.take(ask));
  ask();
  for (const job of jobs) {
    if (isServed) break;
    job();
    count++;
  }
  return count;
}

describe('api: turns of streams', () => {
  it('go to another client at once, however many streams one has, and whatever their requests cost', () => {
    expect([turnsUntilServed('other', 0), turnsUntilServed('other', 10_000)]).to.deep.equal([1, 2]);
  });

  it('are split among the streams of one client', () => {
    expect(turnsUntilServed('greedy', 0)).to.equal(2);
  });
});
