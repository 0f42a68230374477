import { expect } from 'chai';
import { parsePlan } from '../../sim/plan/plan-text.ts';
import { World } from '../../sim/world/world.ts';
import { defined } from '../../src/core/assert.ts';
import { nodeId } from '../../src/core/ids.ts';
import { permitKey, roundKey } from '../../src/core/permit.ts';
import type { Command } from '../../src/state/commands.ts';
import { mayForward } from '../../src/replica/senders.ts';

function clusterWithSpare() {
  const world = new World({ seed: 1, plan: parsePlan('regions a=4 survive zone') });
  const pass = (seconds: number): void => world.runUntil(world.queue.nowUs + seconds * 1_000_000);
  world.start();
  pass(3);
  return { pass, leader: defined(world.replica(world.leader ?? 0), 'a leader'), learner: defined(world.replica(3), 'a spare') };
}

const put = (key: string, value = '{}'): Command => ({ op: 'PutKey', key, value, ifVersion: undefined });

describe('replica: what a leader takes from a learner @slow', () => {
  it('no report of a drill, and no key of an upgrade', () => {
    const { leader, learner } = clusterWithSpare();
    const view = { raft: leader.raft, applier: { state: leader.state } };
    const commands: readonly Command[] = [
      { op: 'ReportCopy', kind: 'drill', index: 1, stateHash: '', tookMs: 0, ageMs: 0 },
      { op: 'RevokeAllTokens' },
      { op: 'RevokeJoinTokens' },
      put(permitKey),
      { op: 'DeleteKey', key: permitKey, ifVersion: undefined },
      { op: 'DeleteKey', key: permitKey, ifVersion: leader.state.index + 1 },
      { op: 'TransactKeys', changes: ['a', roundKey].map((key) => ({ key, value: '', delete: false, ifVersion: undefined })) },
    ];
    const taken = (from: typeof leader.id): readonly Command[] =>
      commands.filter((command) => mayForward(view, from, { session: 1, seq: 1, acked: 0, idempotencyKey: undefined, command }));

    expect(taken(learner.id)).to.deep.equal([]);
    expect(taken(leader.id)).to.deep.equal(commands);
  });

  it('its own seal key, and none that would take the room of others', () => {
    const { leader, learner } = clusterWithSpare();
    const view = { raft: leader.raft, applier: { state: leader.state } };

    const taken = [learner.id, leader.id, nodeId('made-up')].filter((node) => {
      const command: Command = { op: 'PutSealKey', node, generation: 1, key: 'k', signature: 's' };
      return mayForward(view, learner.id, { session: 1, seq: 1, acked: 0, idempotencyKey: undefined, command });
    });

    expect(taken).to.deep.equal([learner.id]);
  });

  it('the end of its own permit, and of no other', () => {
    const { pass, leader, learner } = clusterWithSpare();
    const isLeft = (node: string): boolean => {
      leader.requests.submit(put(permitKey, JSON.stringify({ node })), undefined, undefined, () => {});
      pass(0.3);
      const ifVersion = leader.state.keys.get(permitKey)?.version;
      learner.requests.submit({ op: 'DeleteKey', key: permitKey, ifVersion }, undefined, undefined, () => {});
      pass(0.3);
      return leader.state.keys.get(permitKey) !== undefined;
    };

    expect(['n1', 'n4'].map(isLeft)).to.deep.equal([true, false]);
  });

  it('few audits, however often it names another release', () => {
    const { pass, leader, learner } = clusterWithSpare();
    const audits = new Set<number | undefined>();

    for (let step = 0; step < 12; step++) {
      learner.requests.ask({ kind: 'upgrade', knows: 1 + (step % 2), holds: false, finish: false, without: [] }, undefined, () => {});
      pass(5);
      audits.add(leader.divergence.audit.own?.index);
    }

    audits.delete(undefined);
    expect(audits.size).to.be.within(1, 3);
  });
});
