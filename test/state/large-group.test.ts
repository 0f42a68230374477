import { expect } from 'chai';
import { agentId } from '../../src/core/ids.ts';
import { Log, registration } from '../support/state/log.ts';

describe('state: the seat of a large group', () => {
  it('passes from one member to the next without a look at all others', () => {
    const log = new Log();
    const agents = Array.from({ length: 100 }, (_, i) => agentId(`m${i}`));
    for (const agent of agents) log.must(registration({ agent, group: 'db', role: 'backup' }));
    const { registry } = log.state;
    const upIn = registry.upIn.bind(registry);
    let looks = 0;
    registry.upIn = function* (group) {
      for (const agent of upIn(group)) {
        looks++;
        yield agent;
      }
    };

    for (const agent of agents.slice(0, 50)) log.must({ op: 'DrainAgent', agent });

    expect(log.state.seats.get('db')?.holder).to.equal('m50');
    expect(looks).to.equal(50);
  });
});
