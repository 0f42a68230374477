import { expect } from 'chai';
import { nodeId } from '../../../src/core/ids.ts';
import { Dispatch } from '../../../src/replica/work/dispatch.ts';
import type { Command } from '../../../src/state/commands.ts';
import { agentReasonOf } from '../../../src/tasks/gates/explain.ts';
import { a1, Log, registration, submission, tokenCreation } from '../../support/state/log.ts';
import { dispatchParts } from '../support.ts';

function logWithNarrowAgent(): Log {
  const log = new Log();
  log.must(tokenCreation({ scopes: ['work', 'submit'], swarm: 'red' }));
  log.applyBy('ci', registration({ swarms: ['red'] }));
  return log;
}

describe('leader: an agent whose token is for one swarm', () => {
  it('does not get a task of no swarm by submitting its id before the leader has applied it', () => {
    const log = logWithNarrowAgent();
    const dispatch = new Dispatch(dispatchParts());
    dispatch.begin(log.state, 0);
    const claim = { agent: a1, generation: log.index, slots: 1, types: undefined, waitMs: 1000, applied: log.index } as const;
    dispatch.answer({ kind: 'claim', ...claim }, nodeId('n2'), 1, log.state, 0, () => {});
    const theirs = submission({ payload: '"private"' });
    const own = submission({ swarm: 'red', digest: 'another' });
    const proposed: Command[] = [];
    const propose = (command: Command): number => log.index + 2 + proposed.push(command);

    dispatch.onProposed([{ index: log.index + 1, ts: log.ts, commands: [theirs] }], log.state, 0, propose);
    dispatch.onProposed([{ index: log.index + 2, ts: log.ts, commands: [own] }], log.state, 0, propose);
    log.must(theirs);
    expect(log.applyBy('ci', own)).to.have.nested.property('failure.code', 'id_conflict');
    for (const command of proposed) log.must(command);

    expect(log.task()).to.include({ state: 'pending', agent: undefined });
  });

  it('is named as the reason why a task of no swarm waits', () => {
    const log = logWithNarrowAgent();
    log.must(submission());

    expect(agentReasonOf(log.state, log.task(), log.ts)).to.deep.equal([
      { gate: 'agent', detail: '1 agent can do it: 1 with a token for one swarm, and the task has none' },
    ]);
  });
});
