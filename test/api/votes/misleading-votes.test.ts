import { expect } from 'chai';
import { voteRoutes } from '../../../src/api/routes/votes.ts';
import { codeOf } from '../../../src/core/errors.ts';
import { taskId } from '../../../src/core/ids.ts';
import { approvalPayload } from '../../../src/tasks/gates/approval.ts';
import { WorkLog } from '../../support/state/work-log.ts';

const id = '0'.repeat(64);

function waiting(): WorkLog {
  const log = new WorkLog();
  log.submit('t', { approval: 'vote' });
  return log;
}

/** Returns `cast`, or the code of the refusal. The node has `log`, and a waiting task `t` after a read. */
async function ballot(about: object, payload: string, choice = 'approve', log = waiting()): Promise<string> {
  let { state } = log;
  let result = 'nothing';
  const view = () => ({ id, proposal: id, ballots: [], payload: new TextEncoder().encode(payload), ...about });
  const node = { status: () => ({ nodeId: 'n1' }), votes: { view }, state: () => state, castBallot: async () => (result = 'cast') };
  const found = voteRoutes(node as never).find(({ path }) => path.endsWith('/ballots'));
  const read = async () => (state = waiting().state);
  try {
    await found?.handle({ params: { id }, query: {}, body: { choice } }, { read } as never);
    return result;
  } catch (error) {
    return codeOf(error);
  }
}

describe('api: the approval of a task', () => {
  const about = { kind: 'task-approve', subject: 'task:t' };
  const task = waiting().task(taskId('t'));
  const later = approvalPayload({ ...task.toJSON(), extras: { asked: { index: 500_000, ts: 0 } } });

  it('is refused for a task that may take the id later, and for a later retry', async () => {
    expect(await ballot(about, approvalPayload({ ...task.toJSON(), digest: 'another' }))).to.equal('wrong_state');
    expect(await ballot({ ...about, subject: 'task:unknown' }, later)).to.equal('wrong_state');
    expect(await ballot(about, later)).to.equal('wrong_state');
  });

  it('is cast for the task that waits, also at a node that lags', async () => {
    expect(await ballot(about, approvalPayload(task))).to.equal('cast');
    expect(await ballot(about, approvalPayload(task), 'approve', new WorkLog())).to.equal('cast');
  });

  it('can be denied, or repeated, whatever has become of the task', async () => {
    expect(await ballot(about, later, 'reject')).to.equal('cast');
    expect(await ballot({ ...about, ballots: [{ node: 'n1', choice: 'approve' }] }, later)).to.equal('cast');
  });
});

describe('api: the approval of a force', () => {
  it('is refused for the index of a later task', async () => {
    const { createdIndex } = waiting().task(taskId('t'));
    const naming = (taskIndex: number) => ballot({ kind: 'force', subject: 'end-task:t' }, JSON.stringify({ taskIndex }));

    expect([await naming(createdIndex), await naming(500_000)]).to.deep.equal(['cast', 'wrong_state']);
  });
});

describe('api: the approval of an unlock', () => {
  const about = { kind: 'secret-unlock', subject: 'secret:db' };

  for (const second of ['"to"', '"\\u0074o"\n'])
    it(`is refused if ${second.trim()} names a second recipient`, async () => {
      expect(await ballot(about, `{"version":1,"to":"alice"${'\n'.repeat(60)},${second}:"eve"}`)).to.equal('wrong_state');
    });

  it('is cast for a payload that a person has typed, or none', async () => {
    for (const payload of ['{ "version": 812,\n "forMs" : 60000 }\n', '']) expect(await ballot(about, payload)).to.equal('cast');
  });
});
