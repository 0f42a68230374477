import { expect } from 'chai';
import { colorsFor, tableText } from '../../../../daemon/cli/output.ts';
import { type VoteAnswer, voteText } from '../../../../daemon/commands/vote/vote-text.ts';

const names: Readonly<Record<string, string>> = { a: 'node-1', b: 'node-2', x: 'node-9' };
const vote: VoteAnswer = {
  id: 'f00d',
  state: 'open',
  kind: 'deploy',
  subject: 'deploy:web',
  n: 4,
  f: 1,
  minSupport: 3,
  quorum: 3,
  options: ['approve', 'reject'],
  payload: 'v2',
  payloadDigest: 'beef',
  proposer: 'b',
  timeoutMs: 60_000,
  notAfterMs: 1_800_000_000_000,
  ballots: [{ node: 'a', choice: 'approve' }],
};
const shown = (fields: Partial<VoteAnswer>): string[] => voteText({ ...vote, ...fields }, (id) => names[id] ?? id).split('\n');

describe('daemon: the text that people see of a vote', () => {
  it('warns of a force that could end a later task too', () => {
    const force = { kind: 'force', subject: 'end-task:t' };

    expect(shown({ ...force, payload: 'stuck' }).join()).to.contain('with no taskIndex');
    expect(shown({ ...force, payload: '{"taskIndex":7}' }).join()).not.to.contain('with no taskIndex');
  });

  it("promises no end for a change of the members, which doesn't expire", () => {
    expect(shown({ kind: 'evict' })).to.include('act by  if approved, until the next epoch');
  });

  it('shows a vote whose proposer names a time beyond the last date', () => {
    expect(shown({ notAfterMs: Number.MAX_SAFE_INTEGER })).to.include('act by  no end');
  });

  it('has all that a ballot is about: payload, options, proposer, deadline, and the validity of the outcome', () => {
    expect(shown({})).to.deep.equal([
      'vote    f00d',
      'about   deploy:web (deploy)',
      'payload v2',
      'options approve, reject',
      'from    node-2',
      'act by  2027-01-15T08:00:00.000Z',
      'result  open; members have 60 s to vote',
      'rule    3 of 4 members; 1 may lie',
      'ballot  node-1: approve',
    ]);
  });

  it('says which task an approval lets start', () => {
    const approval = { kind: 'task-approve', subject: 'task:deploy-1' };

    expect(shown({ ...approval, payload: '{"digest":"ab","since":19}' })).to.include(
      'means   task deploy-1 may start, as it has waited since index 19; read it first: quorate task get deploy-1 -o json',
    );
    expect(shown({ ...approval, subject: 'task:a$(id)', payload: '{"digest":"ab","since":19}' })).not.to.include('quorate task get');
    expect(shown({ ...approval, payload: 'yes' })).to.include('means   nothing: this is not the approval of a task');
  });

  it('says what the cluster does after an approval, with names', () => {
    const change = { added: ['x'], removed: ['a'], force: true };
    const unlock = { kind: 'secret-unlock', subject: 'secret:db' };
    const end = { kind: 'force', subject: 'end-task:t1' };

    expect(shown({ kind: 'membership', payload: JSON.stringify(change) })).to.include(
      'means   adds the voter node-9 (x), removes the voter node-1 (a); after that the cluster tolerates no liar',
    );
    expect(shown({ kind: 'membership', payload: '{"added":[],"removed":[]}' })).to.include(
      "means   the members stay; those that lost their disks vote again, and an approved change that isn't made yet is void",
    );
    expect(shown({ kind: 'evict', payload: '{}' })).to.include('means   nothing: this is not a change of the members');
    expect(shown({ ...unlock, payload: '{"version":8,"forMs":5000}' })).to.include(
      'means   every client can read secret:db, version 8, for 5 s',
    );
    expect(shown({ ...unlock, payload: '{"version":8,"commit":"c","to":"3f9a"}' })).to.include(
      'means   the owner of the key 3f9a can read secret:db, version 8, for 60 s',
    );
    expect(shown({ ...unlock, payload: '' })).to.include('means   nothing: the payload names no version of the secret');
    expect(shown({ ...end, payload: '' }).join()).to.contain('can also end a retry or a later task');
    expect(shown({ ...end, payload: '{"taskIndex":3}' })).to.include(
      'means   ends the task of end-task:t1 at once, without waiting for its agent',
    );
  });

  it('says so when the payload is not here', () => {
    expect(shown({ payload: undefined, kind: 'evict' })).to.include('payload not here yet; its SHA-256 is beef');
  });

  it('says that nodes keep no payload of a vote that has ended', () => {
    expect(shown({ payload: undefined, state: 'decided', outcome: 'approve' })).to.include(
      'payload nodes keep none once a vote has ended; its SHA-256 is beef',
    );
  });

  it('says when the time to vote is up', () => {
    expect(shown({ leftMs: 0 })).to.include('result  open; the time to vote is up, and the members have yet to agree on the outcome');
  });

  it('says how long this node can still vote', () => {
    expect(shown({ leftMs: 12_900 })).to.include('result  open; members have 60 s to vote, this one 12 s more');
  });

  it('ends with what the vote is about, however a client pads its texts', () => {
    const payload = `{"version":8${'\n'.repeat(3000)}}`;

    expect(shown({ kind: 'secret-unlock', subject: 'secret:db', payload }).slice(-10)).to.include('about   secret:db (secret-unlock)');
    expect(shown({ payload: `${' '.repeat(72)}about` })).to.include('payload [72 blanks]about');
  });

  it('can neither begin a line nor move the cursor', () => {
    const lines = shown({ subject: 'x\nresult  decided: approve', payload: '\u001b[2K\u202eevil\nresult  open' });
    const table = tableText(['SUBJECT'], [['a\u001b[1A\u009b2Kb\r\nc']], colorsFor({ env: {}, stdoutIsTerminal: false }));

    expect(lines).to.include('about   x\\u000aresult  decided: approve (deploy)');
    expect(lines).to.include('| \\u001b[2K\\u202eevil');
    expect(lines, 'a long payload stays readable').to.include('| result  open');
    expect(table).to.equal('SUBJECT\na\\u001b[1A\\u009b2Kb\\u000d\\u000ac\n');
  });
});
