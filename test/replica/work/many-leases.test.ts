import { expect } from 'chai';
import { agentId, taskId } from '../../../src/core/ids.ts';
import { Dispatch } from '../../../src/replica/work/dispatch.ts';
import { Log, registration, submission } from '../../support/state/log.ts';
import { dispatchParts } from '../support.ts';

const count = 9000;

/** An agent holds all tasks. Returns how many leases each call, which is a patrol after their end, proposes to end. */
function overdue(soft: boolean): { readonly log: Log; readonly maintain: () => number } {
  const log = new Log();
  const agent = agentId('w');
  log.must(registration({ agent, concurrency: count, soft, ttlMs: 300_000 }));
  for (let i = 0; i < count; i++) {
    log.must(submission({ task: taskId(`t${i}`), leaseMs: 100 }));
    log.must({ op: 'TakeTask', task: taskId(`t${i}`), agent, generation: 1 });
  }
  const dispatch = new Dispatch(dispatchParts());
  dispatch.begin(log.state, 0);
  const maintain = (): number => {
    let ended = 0;
    dispatch.maintain(log.state, log.ts, 1000, (command) => (ended += command.op === 'ExpireLeases' ? command.leases.length : 0));
    return ended;
  };
  return { log, maintain };
}

describe('leader: very many leases that have run out @slow', () => {
  it('end in several patrols', () => {
    const { maintain } = overdue(false);
    expect([maintain(), maintain()]).to.deep.equal([8192, count - 8192]);
  });

  it('are examined in parts if they are soft, and the last one has its turn', () => {
    const { log, maintain } = overdue(true);
    log.must({ op: 'CancelTask', task: taskId(`t${count - 1}`) });
    expect([maintain(), maintain()]).to.deep.equal([0, 1]);
  });
});
