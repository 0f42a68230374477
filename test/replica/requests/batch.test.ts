import { expect } from 'chai';
import { agentId, taskId } from '../../../src/core/ids.ts';
import { batchOf } from '../../../src/replica/requests/batch.ts';
import type { Command } from '../../../src/state/commands.ts';
import { ClusterState } from '../../../src/state/state.ts';
import { Log, registration } from '../../support/state/log.ts';
import { work } from '../../support/state/work-log.ts';

/** How many of these commands one entry gets. */
function countOf(command: Command, state = new ClusterState()): number {
  const item = { sent: { session: 0, seq: 0, acked: 0, idempotencyKey: undefined, command }, bytes: new Uint8Array(1) };
  return batchOf(state, Infinity, () => item).length;
}

describe('node: one entry, which is applied without a pause', () => {
  const agent = agentId('a');

  it('has thousands of writes of keys, and 64 other commands', () => {
    expect(countOf({ op: 'PutKey', key: 'k', value: '', ifVersion: undefined })).to.equal(4096);
    expect(countOf({ op: 'CancelTask', task: taskId('t') })).to.equal(64);
    expect(countOf({ op: 'DeregisterAgent', agent })).to.equal(64);
  });

  it('has few tasks that take long to route', () => {
    const state = new ClusterState();
    const when = { a: { re: `${'.*a'.repeat(30)}z` } };
    state.rules.replace(
      ['r1', 'r2', 'r3', 'r4'].map((id) => ({ id, when, to: 'default', by: undefined })),
      1,
    );

    expect(countOf(work('t', { labels: { a: 'a'.repeat(256) } }), state)).to.be.within(10, 60);
  });

  it('has no command after rules with regular expressions', () => {
    const rules = [{ id: 'r', when: { a: { re: 'a+' } }, to: 'default', by: undefined }];

    expect(countOf({ op: 'PutRoutes', rules, ifVersion: undefined })).to.equal(1);
  });

  it('has few commands that change thousands of held tasks', () => {
    const log = new Log();
    log.must(registration({ agent }));
    for (let i = 0; i < 10_000; i++) log.state.registry.changeLoad(agent, 1);
    const tasks = Array.from({ length: 4096 }, () => ({ task: taskId('t'), fence: 1 }));

    expect([countOf({ op: 'ReceiveTasks', tasks }), countOf({ op: 'DeregisterAgent', agent }, log.state)]).to.deep.equal([2, 1]);
  });

  it('has few long patterns', () => {
    const paths = Array.from({ length: 50 }, (_, i) => `${i}`.padEnd(500, 'x'));

    expect(countOf({ op: 'ReservePaths', agent, generation: 1, paths, ttlMs: 1000, isShared: false, why: undefined })).to.equal(4);
  });

  it('has few messages to swarms, because each may have a thousand recipients', () => {
    const message = { op: 'SendMessage', to: 'x', from: undefined, text: 'hello', task: undefined } as const;

    expect([countOf({ ...message, kind: 'swarm' }), countOf({ ...message, kind: 'agent' })]).to.deep.equal([16, 64]);
  });
});
