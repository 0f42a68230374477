import { expect } from 'chai';
import { FairTurns } from '../../src/intake/fair-turns.ts';

/** The turns that a stream needs for its requests, behind 1,000 streams of `greedy` that never run out of them. */
function turnsUntilServed(client: string, price: number, requests = 1): number {
  const jobs: (() => void)[] = [];
  const turns = new FairTurns({ defer: (job) => void jobs.push(job) }, 512);
  const greedy = turns.of('greedy');
  const own = turns.of(client);
  const flood = (): void => {
    while (greedy.take(flood)) greedy.charge(price);
  };
  for (let stream = 0; stream < 1000; stream++) flood();
  let count = 0;
  let left = requests;
  const ask = (): void => {
    while (left > 0 && own.take(ask)) left--;
  };
  ask();
  for (const job of jobs) {
    if (left === 0) break;
    job();
    count++;
  }
  return count;
}

describe('intake: turns of streams', () => {
  it('go to another client at once, however many streams one has, and whatever their requests cost', () => {
    expect([turnsUntilServed('other', 0), turnsUntilServed('other', 10_000)]).to.deep.equal([1, 2]);
  });

  it('give half of a turn to a client with one stream', () => {
    expect(turnsUntilServed('other', 10_000, 2048)).to.be.at.most(9);
  });

  it('are split among the streams of one client', () => {
    expect(turnsUntilServed('greedy', 0)).to.equal(2);
  });
});
