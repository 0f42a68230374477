import { expect } from 'chai';
import { BareLeader } from '../../../sim/balance/bare-leader.ts';
import { defined } from '../../../src/core/assert.ts';
import { systemClock, systemTimers } from '../../../src/core/system-time.ts';
import { HeartbeatBatcher, minGatheredMs } from '../../../src/node/work/heartbeat-batcher.ts';

describe('node: the requests that a crowded node may gather', () => {
  for (const [name, concurrency, ageMs, isGathered] of [
    ['a long task fills its slot', 1, minGatheredMs, true],
    ['its task is quick', 1, minGatheredMs - 1, false],
    ['it has a free slot', 2, minGatheredMs, false],
  ] as const)
    it(`${isGathered ? 'include' : 'exclude'} the claim and one start of an agent if ${name}`, () => {
      const leader = new BareLeader();
      const heartbeatBatcher = new HeartbeatBatcher(systemClock, systemTimers);
      const agent = leader.register('a', { concurrency });
      const id = leader.submit();
      leader.assign();
      leader.ts += ageMs;
      leader.apply({ op: 'Tick' });
      const task = defined(leader.state.tasks.get(id), 'it is held');

      expect([heartbeatBatcher.onClaim(agent, leader.state), heartbeatBatcher.onStart(task), heartbeatBatcher.onStart(task)]).to.deep.equal(
        [isGathered, isGathered, false],
      );
    });
});
