import { expect } from 'chai';
import { taskId } from '../../src/core/ids.ts';
import type { CommandOf } from '../../src/state/commands.ts';
import { openVoteRoom } from '../../src/state/logged-votes.ts';
import { forNewCluster } from '../../src/state/snapshot/snapshot.ts';
import { ClusterState } from '../../src/state/state.ts';
import { stepsCapability } from '../../src/core/steps.ts';
import { logbookOf } from '../../src/tasks/task.ts';
import { approvalPayload } from '../../src/tasks/gates/approval.ts';
import { openingOf, proposalNumber, usualTerms } from '../support/state/logged-votes.ts';
import { WorkLog } from '../support/state/work-log.ts';

class VoteLog extends WorkLog {
  /** Applies the verified certificate of a proposal. */
  certify(number: number, option: string | undefined, notAfterMs = Infinity): string {
    const { id: proposal, epoch } = proposalNumber(number);
    const { kind, subject } = this.state.votes.withId(proposal)?.terms ?? usualTerms;
    const action = { proposal, kind, subject, payload: '', payloadDigest: 'd', epoch, proposer: 0, proposerSeq: number, notAfterMs };
    const end = { ...action, option, certificate: 'Y2VydA==', decision: JSON.stringify({ outcome: option ?? 'expired' }) };
    const result = this.state.enact(++this.index, this.ts, end, this.events);
    return result.ok ? 'done' : result.failure.code;
  }

  get openIds(): readonly number[] {
    return [...this.state.votes.open.values()].map(({ proposal }) => Number(proposal?.id));
  }

  approving(task: string, number: number): CommandOf<'OpenVote'> {
    const payload = approvalPayload(this.task(taskId(task)));
    const terms = { ...usualTerms, kind: 'task-approve', subject: `task:${task}`, payload };
    return { ...openingOf(payload, number), request: `request ${number}`, approves: taskId(task), terms };
  }

  beginEpoch(): void {
    this.state.enterEpoch({ configuration: '', certificate: undefined });
  }
}

describe('state: the vote of an idempotency key', () => {
  it('keeps the first proposal, while it is open and after its end, also through a snapshot', () => {
    const log = new VoteLog();

    log.must(openingOf('k', 1));
    log.restore();
    log.must(openingOf('k', 2));
    expect(log.openIds).to.deep.equal([1]);

    expect([log.certify(2, 'approve'), log.certify(1, undefined), log.certify(1, undefined)]).to.deep.equal([
      'not_found',
      'done',
      'not_found',
    ]);
    log.restore();
    log.must(openingOf('k', 3));
    expect([log.openIds, log.state.votes.ended.get('k')?.id]).to.deep.equal([[], proposalNumber(1).id]);
  });

  it('refuses the key for another request', () => {
    const log = new VoteLog();
    log.must(openingOf('k', 1));

    expect(log.refusal({ ...openingOf('k', 2), request: 'another' })).to.equal('idempotency_conflict');
  });

  it('takes one proposal in each epoch, and only of the current one', () => {
    const log = new VoteLog();
    const renewal = (number: number, epoch: number) => ({ op: 'ProposeVote', key: 'k', proposal: proposalNumber(number, epoch) }) as const;
    log.must(openingOf('k', 1));
    expect(log.refusal(renewal(2, 0))).to.equal('wrong_state');

    log.beginEpoch();
    expect([log.refusal(renewal(2, 0)), log.refusal(openingOf('late', 9))]).to.deep.equal(['wrong_state', 'unavailable']);
    log.must(renewal(3, 1));

    expect(log.refusal(renewal(4, 1))).to.equal('wrong_state');
    expect(log.state.votes.open.get('k')?.proposal).to.deep.include({ ...proposalNumber(3, 1), formerIds: [proposalNumber(1).id] });
  });

  it('is refused beyond the limit, until a vote has ended', () => {
    const log = new VoteLog();
    for (let number = 0; number < openVoteRoom.count; number++) log.must(openingOf(`k${number}`, number));

    expect(log.refusal(openingOf('more', 9999))).to.equal('overloaded');
    log.certify(0, 'reject');
    log.must(openingOf('more', 9999));
  });

  it('is refused before state version 10, and left out of a cluster with other members', () => {
    const log = new VoteLog();
    log.must(openingOf('open', 1));
    log.must(openingOf('ended', 2));
    log.certify(2, 'approve');

    const { open, ended } = ClusterState.restore(forNewCluster(log.state.snapshot())).votes;

    expect([open.size, ended.size]).to.deep.equal([0, 0]);
    expect(new VoteLog({}, 9).refusal(openingOf('k', 1))).to.equal('upgrade_unfinished');
  });
});

describe('state: the vote that approves a task', () => {
  function waiting(): VoteLog {
    const log = new VoteLog();
    log.submit('t', { approval: 'vote' });
    log.must(log.approving('t', 1));
    return log;
  }

  it('counts as a further erasure if it ends after that of its task, so that no snapshot keeps its payload', () => {
    const log = waiting();
    log.must({ op: 'CancelTask', task: taskId('t') });
    log.must({ op: 'EraseTasks', ids: [{ task: taskId('t') }] });
    const erasure = log.index;

    log.certify(1, undefined);

    expect([log.openIds, log.state.history.erasedIndex]).to.deep.equal([[], erasure + 1]);
  });

  it('is one for all requests, and lets the task start by its certificate', () => {
    const log = waiting();
    const late = log.approving('t', 3);

    log.must(log.approving('t', 2));
    expect(log.openIds).to.deep.equal([1]);
    log.certify(1, 'approve');
    log.must(late);

    expect([log.stateOf('t'), log.openIds]).to.deep.equal(['pending', []]);
    expect(log.state.decisions.get(proposalNumber(1).id, 'task:t')).not.to.equal(undefined);
  });

  for (const [name, option, notAfterMs] of [
    ['rejection', 'reject', Infinity],
    ['split', undefined, Infinity],
    ['late approval', 'approve', 0],
  ] as const)
    it(`leaves the task blocked after a ${name}, and only a new request asks again`, () => {
      const log = waiting();

      log.certify(1, option, notAfterMs);
      log.must(log.approving('t', 1));
      expect([log.stateOf('t'), log.openIds]).to.deep.equal(['blocked', []]);

      log.must(log.approving('t', 2));
      expect(log.openIds).to.deep.equal([2]);
    });

  it('does not approve the retry of a task that was cancelled during the vote', () => {
    const log = waiting();
    log.must({ op: 'CancelTask', task: taskId('t') });
    log.must({ op: 'RetryTask', task: taskId('t') });

    log.certify(1, 'approve');

    expect([log.stateOf('t'), log.openIds]).to.deep.equal(['blocked', []]);
  });

  it('is dropped only once its task has ended and no member votes on it', () => {
    const log = waiting();
    const drop = { op: 'DropVote', key: log.approving('t', 1).key } as const;

    log.must({ op: 'CancelTask', task: taskId('t') });
    log.must(drop);
    expect(log.openIds).to.deep.equal([1]);

    log.beginEpoch();
    log.must(drop);
    expect(log.openIds).to.deep.equal([]);
  });
});

describe("state: the vote of a handler's wait", () => {
  const t = taskId('t');

  function ask(log: VoteLog): void {
    const waits = [{ name: 'v', kind: 'vote', names: [], ms: undefined, seen: 0 } as const];
    log.must({ op: 'OpenWaits', ...log.holding('t'), usage: undefined, waits, tasks: [], votes: [usualTerms] });
  }

  function propose(log: VoteLog, number: number): void {
    const key = [...log.state.votes.open.keys()].at(-1) ?? '';
    log.must({ op: 'ProposeVote', key, proposal: proposalNumber(number) });
  }

  function waiting(): VoteLog {
    const log = new VoteLog();
    log.join('stepper', { capabilities: [stepsCapability] });
    log.submit('t');
    log.starts('t', 'stepper');
    ask(log);
    propose(log, 1);
    return log;
  }

  it('is the same for the next holder, and its certificate wakes the task, also after a snapshot', () => {
    const log = waiting();
    log.must({ op: 'ReleaseTask', ...log.holding('t') });
    log.starts('t', 'stepper');
    ask(log);
    log.must({ op: 'SuspendTask', ...log.holding('t'), usage: undefined, steps: 0 });
    log.restore();
    expect([log.openIds, log.stateOf('t')]).to.deep.equal([[1], 'blocked']);

    log.certify(1, undefined);

    expect(log.stateOf('t')).to.equal('pending');
    expect(logbookOf(log.task(t)).steps[0]).to.include({ name: 'v', kind: 'vote', value: '{"outcome":"expired"}' });
    expect(JSON.stringify([...log.state.snapshot()])).not.to.contain('version');
  });

  it('does not end the wait of the same name that the task has opened after a retry', () => {
    const log = waiting();
    log.fail('t');
    log.must({ op: 'RetryTask', task: t });
    log.starts('t', 'stepper');
    ask(log);
    propose(log, 2);

    log.certify(1, 'approve');

    expect([log.openIds, logbookOf(log.task(t)).steps]).to.deep.equal([[2], []]);
  });

  it('needs a new proposal in a cluster with other members', () => {
    const { votes } = ClusterState.restore(forNewCluster(waiting().state.snapshot()));

    expect([...votes.open.values()].map(({ terms, proposal }) => ({ terms, proposal }))).to.deep.equal([
      { terms: usualTerms, proposal: undefined },
    ]);
  });
});
