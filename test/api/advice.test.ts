import { expect } from 'chai';
import { calmPlan } from '../../sim/plan/plan.ts';
import { World } from '../../sim/world/world.ts';
import { readHeaders } from '../../src/api/route.ts';
import { noQuery } from '../../src/contract/requests/general.ts';
import { keyQuery } from '../../src/contract/requests/keys.ts';
import { defined } from '../../src/core/assert.ts';
import { type Answer, type Failure, QuorateError } from '../../src/core/errors.ts';
import { submission } from '../support/state/log.ts';

describe('api: the advice to read with consistency=local', () => {
  it('is given to reads, and not to writes or the reads that they need', async () => {
    const world = new World({ seed: 3, plan: { ...calmPlan, nodes: 3, founders: 3 } });
    world.noteFault(Infinity);
    world.start();
    world.runUntil(3e6);
    world.network.send = () => {};
    const { requests } = defined(world.replica(0), 'the node runs');
    const failures: Failure[] = [];
    const done = (answer: Answer<unknown>): void => void (answer.ok || failures.push(answer.failure));

    for (const untilUs of [15e6, 20e6]) {
      requests.submit(submission(), undefined, 500, done);
      requests.read('linearizable', 500, done);
      world.runUntil(untilUs);
    }

    expect(failures).to.have.length(4);
    expect(failures.map(({ detail }) => detail).join()).not.to.include('consistency');
    const node = { readPoint: () => Promise.reject(new QuorateError(defined(failures[3], 'the read has failed'))) };
    const { signal } = new AbortController();
    expect(await readHeaders(node, 'linearizable', signal, keyQuery).catch(String)).to.include('consistency=local');
    expect(await readHeaders(node, 'linearizable', signal, noQuery).catch(String)).not.to.include('consistency=local');
  });
});
