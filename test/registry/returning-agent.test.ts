import { expect } from 'chai';
import { WorkLog } from '../support/state/work-log.ts';

describe('an agent that registers again in a large swarm', () => {
  it('gets its old entry, because deleted ones would make each lookup slower', () => {
    const log = new WorkLog();
    for (let k = 0; k < 100; k++) log.join(`g${k}`, { swarms: ['all'] });
    log.join('g0', { swarms: ['all'] });
    const members = [...log.state.registry.inSwarm('all')];
    expect([members.length, members[0]]).to.deep.equal([100, 'g0']);
  });
});
