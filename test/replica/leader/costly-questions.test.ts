import { expect } from 'chai';
import { agentId, nodeId } from '../../../src/core/ids.ts';
import type { Replica } from '../../../src/replica/replica.ts';
import { decodeFrame, encodeFrame } from '../../../src/wire/frames.ts';
import type { Question } from '../../../src/wire/questions.ts';
import { registration } from '../../support/state/log.ts';
import { learner, Pair, voter } from '../snapshots/pair.ts';

/** Number of replies to one frame with so many copies of a question. */
function repliesTo(prepare: (leader: Replica, pair: Pair) => Question, copies = 1000): number {
  const pair = new Pair({ snapshotBytes: 1e9 });
  const leader = pair.start(voter, pair.disk);
  pair.pass(3000);
  const question = prepare(leader, pair);
  let replies = 0;
  pair.startLearner().onFrame = (_from, bytes) => {
    const frame = decodeFrame(7, bytes);
    if (typeof frame !== 'string' && frame.kind === 'reply') replies += frame.replies.length;
  };
  leader.onFrame(learner, encodeFrame(7, { kind: 'ask', questions: Array.from({ length: copies }, (_, id) => ({ id, question })) }));
  pair.pass(100);
  return replies;
}

describe('replica: questions that cost a leader much @slow', () => {
  it('takes ever fewer snapshots for a member that always wants the newest state', () => {
    const pair = new Pair({ snapshotBytes: 1e9 });
    const leader = pair.start(voter, pair.disk);
    pair.pass(3000);

    for (let id = 1; id <= 40; id++) {
      leader.requests.submit({ op: 'PutKey', key: 'k', value: '', ifVersion: undefined }, undefined, 5000, () => {});
      pair.pass(1500);
      const question = { kind: 'state', index: leader.appliedIndex, chunk: 0 } as const;
      leader.onFrame(learner, encodeFrame(7, { kind: 'ask', questions: [{ id, question }] }));
    }

    expect(leader.counters.snapshotsTaken).to.be.within(2, 7);
  });

  it('takes no snapshots for an index that its log has not reached', () => {
    const pair = new Pair({ snapshotBytes: 1e9 });
    const leader = pair.start(voter, pair.disk);
    pair.pass(3000);

    leader.onFrame(learner, encodeFrame(7, { kind: 'ask', questions: [{ id: 1, question: { kind: 'state', index: 2 ** 50, chunk: 0 } }] }));
    for (let i = 0; i < 10; i++) {
      leader.requests.submit({ op: 'PutKey', key: 'k', value: '', ifVersion: undefined }, undefined, 5000, () => {});
      pair.pass(20);
    }

    expect(leader.counters.snapshotsTaken).to.equal(0);
  });

  it('still takes a snapshot for a backup after many nodes have asked for an index that never comes', () => {
    const pair = new Pair({ snapshotBytes: 1e9 });
    const leader = pair.start(voter, pair.disk);
    pair.pass(3000);
    let taken: number | undefined;

    for (let i = 0; i < 64; i++) leader.snapshots.give(nodeId(`learner-${i}`), { index: 2 ** 50, chunk: 0 }, () => {});
    leader.snapshots.fresh(leader.appliedIndex, (meta) => {
      taken = meta?.index;
    });
    pair.pass(1000);

    expect(taken).to.equal(leader.appliedIndex);
  });

  it('checks only the certificates that their sender can pay for', () => {
    const action = { kind: 'k', subject: 's', payload: '' };
    const change = { transition: 'auto', changes: [{ type: 'remove', node: voter }], context: 'x'.repeat(4000) } as const;

    expect(repliesTo(() => ({ kind: 'enact', action, certificate: new Uint8Array(4000) }))).to.be.within(10, 40);
    expect(repliesTo(() => ({ kind: 'members', change }))).to.be.within(10, 40);
  });

  it('answers few heartbeats of an agent that holds 10,000 tasks', () => {
    const replies = repliesTo((leader, pair) => {
      const agent = agentId('a1');
      leader.requests.submit(registration(), undefined, 5000, () => {});
      pair.pass(20);
      const known = leader.state.registry.get(agent);
      Object.assign(known ?? {}, { load: 10_000 });
      return { kind: 'beat', agent, generation: known?.generation ?? 0, report: {} };
    });

    expect(replies).to.be.within(200, 500);
  });

  it('judges few changes that name many voters', () => {
    const changes = Array.from({ length: 100 }, () => ({ type: 'add-voter', node: learner }) as const);
    const question = { kind: 'members', change: { transition: 'auto', changes, context: '' } } as const;

    expect(repliesTo(() => question, 80)).to.be.within(5, 40);
    // That frame has more values than any may have.
    expect(repliesTo(() => question)).to.equal(0);
  });

  it('writes one command for many heartbeats of an agent that drains', () => {
    let written = (): number => 0;
    repliesTo((leader, pair) => {
      const agent = agentId('a1');
      leader.requests.submit(registration(), undefined, 5000, () => {});
      pair.pass(20);
      const before = leader.appliedIndex;
      written = () => leader.appliedIndex - before;
      return { kind: 'beat', agent, generation: leader.state.registry.get(agent)?.generation ?? 0, report: { status: 'draining' } };
    });

    expect(written()).to.equal(1);
  });
});
