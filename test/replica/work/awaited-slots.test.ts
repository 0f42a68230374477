import { expect } from 'chai';
import { nodeId } from '../../../src/core/ids.ts';
import { Dispatch } from '../../../src/replica/work/dispatch.ts';
import type { Command } from '../../../src/state/commands.ts';
import { a1, Log, registration, submission, t1, t2, t3 } from '../../support/state/log.ts';
import { dispatchParts } from '../support.ts';

/** What the leader proposes with a new plain task, while its agent works on one task and asks for more ahead. */
function proposedWithNewTask(isKeyWaiting: boolean): readonly string[] {
  const log = new Log();
  log.must(registration({ concurrency: 1, ahead: 4 }));
  log.must(submission({ task: t1 }));
  log.assign();
  if (isKeyWaiting) log.must(submission({ task: t2, options: { key: 'site' } }));
  const dispatch = new Dispatch(dispatchParts());
  dispatch.begin(log.state, 0);
  const claim = { agent: a1, generation: 1, slots: 4, types: undefined, waitMs: 1000, applied: log.index } as const;
  dispatch.answer({ kind: 'claim', ...claim }, nodeId('n2'), 1, log.state, 0, () => {});
  const proposed: string[] = [];
  const propose = ({ op }: Command): number => log.index + 1 + proposed.push(op);
  dispatch.schedule(log.state, log.ts, 0, propose);
  dispatch.onProposed([{ index: log.index + 1, ts: log.ts, commands: [submission({ task: t3 })] }], log.state, 0, propose);
  return proposed;
}

describe('leader: a task that needs a free slot', () => {
  it('is not passed by plain tasks that are assigned in the write that submits them', () => {
    expect(proposedWithNewTask(false)).to.deep.equal(['AssignTasks']);
    expect(proposedWithNewTask(true)).to.deep.equal([]);
  });
});
