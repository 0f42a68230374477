import { expect } from 'chai';
import { BareLeader } from '../../sim/balance/bare-leader.ts';

/** The seconds after which an agent gets one of the five tasks that opened its breaker, while the other agent is busy. */
function secondsToTrial(maxAttempts: number): number | undefined {
  const leader = new BareLeader();
  leader.register('busy');
  leader.submit();
  leader.assign();
  leader.register('well-again', { concurrency: 5 });
  for (let i = 0; i < 5; i++) leader.submit({ maxAttempts });
  for (const { task } of leader.assign()) leader.fail(task);
  for (let seconds = 1; seconds <= 600; seconds++) {
    leader.ts += 1000;
    leader.apply({ op: 'Tick' });
    if (leader.assign().length > 0) return seconds;
  }
  return undefined;
}

describe('tasks: a task that has failed at an agent with an open breaker', () => {
  it('is its trial after about a minute, if no other agent gets free', () => {
    expect(secondsToTrial(3)).to.be.within(65, 67);
  });

  it('keeps its last attempt for another agent', () => {
    expect(secondsToTrial(2)).to.equal(undefined);
  });
});
