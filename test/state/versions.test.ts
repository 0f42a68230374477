import { expect } from 'chai';
import { nodeId } from '../../src/core/ids.ts';
import { accepted } from '../../src/state/apply-context.ts';
import { command } from '../../src/state/command.ts';
import { readCommand } from '../../src/state/commands.ts';
import { Flaw, since, text, whole } from '../../src/state/field.ts';
import { ClusterState } from '../../src/state/state.ts';
import { newestVersion } from '../../src/state/versions.ts';
import { a1, Log, registration, submission, t1, t2, taskIn } from '../support/state/log.ts';

const older = {
  op: 'Put',
  number: 1,
  growth: 'data',
  subject: 'none',
  cell: 'any',
  sender: 'member',
  streamScope: 'never',
  steps: 'usual',
  check: 'none',
  fields: { key: text(1, 9) },
  apply: () => accepted({ kind: 'none' }),
} as const;
const putKey = command(older);
const putKeyLater = command({ ...older, fields: { ...older.fields, ttlMs: since(3, whole(1)) } });

describe('state: versions', () => {
  it('a field that came later changes nothing where it is not used', () => {
    const plain = { op: 'Put', key: 'k' } as const;

    const written = [putKeyLater, putKey].map((type) => {
      const to: unknown[] = [];
      type.write(plain, to);
      return to;
    });
    expect(written[0]).to.deep.equal(written[1]);
    expect(putKeyLater.read(['k'], 0)).to.deep.equal(plain);
    expect(putKeyLater.fingerprint(plain)).to.equal(putKey.fingerprint(plain));
    expect([plain, { ...plain, ttlMs: 5 }].map((given) => putKeyLater.versionOf(given))).to.deep.equal([1, 3]);
  });

  it('the labels and the role of a member need version 2, and are in the snapshot', () => {
    const member = { nodeId: nodeId('n1'), name: 'node-1', http: 'http://h:1', peer: 'h:2', promote: false };
    const labelled = { ...member, labels: { region: 'eu' } };
    const spare = { ...member, nodeId: nodeId('n2'), name: 'node-2', spare: true };
    const log = new Log();
    log.state = new ClusterState({}, 1);

    expect(log.refusal({ op: 'PutMember', member: labelled })).to.equal('upgrade_unfinished');
    expect(log.refusal({ op: 'PutMember', member: spare })).to.equal('upgrade_unfinished');
    log.must({ op: 'PutMember', member });
    log.must({ op: 'SetStateVersion', version: 2 });
    log.must({ op: 'PutMember', member: labelled });
    log.must({ op: 'PutMember', member: spare });
    expect(ClusterState.restore(log.state.snapshot()).members.all()).to.deep.equal([labelled, spare]);
  });

  it('lets only the leader take a member out of the table from version 2 on', () => {
    const member = { nodeId: nodeId('n1'), name: 'node-1', http: 'http://h:1', peer: 'h:2', promote: false };
    const forget = { op: 'ForgetMember', node: member.nodeId } as const;
    const left = [1, 2].map((version) => {
      const log = new Log();
      log.state = new ClusterState({}, version);
      log.must({ op: 'PutMember', member });
      log.applyIn(log.openSession(), 1, 0, forget);
      return log.state.members.size;
    });

    expect(left).to.deep.equal([0, 1]);
  });

  it('tells what a later release wrote from what is wrong', () => {
    const flaws = [putKey.read(['k', 5], 0), readCommand([9999, 'x'], 0), readCommand([26, newestVersion + 1], 0), putKey.read([5], 0)];

    expect(flaws.map((flaw) => flaw instanceof Flaw && flaw.isNewer)).to.deep.equal([true, true, true, false]);
  });

  it('is raised at one place in the log, never falls, and is in the snapshot', () => {
    const log = new Log();
    log.state = new ClusterState({}, 1);

    log.must({ op: 'SetStateVersion', version: 2 });
    log.must({ op: 'SetStateVersion', version: 1 });

    expect(log.state.version).to.equal(2);
    expect(ClusterState.restore(log.state.snapshot()).version).to.equal(2);
  });

  it('a snapshot of a later version is refused', () => {
    const later = new ClusterState({}, newestVersion + 1);

    expect(() => ClusterState.restore(later.snapshot())).to.throw(RangeError, 'start this node with that release');
  });

  it('a cancellation may be repeated from version 2 on; release 0.1.0 refused that', () => {
    const answers = [1, 2].map((version) => {
      const log = new Log();
      log.state = new ClusterState({}, version);
      log.must(submission());
      log.must({ op: 'CancelTask', task: t1 });
      return log.apply({ op: 'CancelTask', task: t1 }).ok;
    });

    expect(answers).to.deep.equal([false, true]);
  });

  it('tasks that no node had begun to deliver are assigned again from version 2 on', () => {
    const log = new Log();
    log.state = new ClusterState({}, 1);
    log.must(registration());
    for (const task of [t1, t2]) log.must(submission({ task }));
    log.must({ op: 'StartTask', task: t2, fence: log.assign(t2) });
    log.assign();

    log.must({ op: 'SetStateVersion', version: 2 });

    expect(log.task()).to.include({ state: 'pending', attempt: 0, agent: undefined });
    expect(log.task(t2)).to.include({ state: 'running', attempt: 1, agent: a1 });
    expect(log.load()).to.equal(1);
    log.assign();
    log.must({ op: 'SetStateVersion', version: 2 });
    expect(log.task()).to.include({ state: 'assigned', attempt: 1, via: 'n1' });
  });

  it('version 1 counts an attempt that was not begun, as release 0.1.0 did', () => {
    const attemptsAt = (version: number): number => {
      const log = taskIn('pending');
      log.state = ClusterState.restore([['state', 2, log.index, log.ts, version], ...[...log.state.snapshot()].slice(1)]);
      const fence = log.assign();
      log.must({ op: 'ExpireLeases', leases: [{ task: log.task().id, fence }] });
      return log.task().attempt;
    };

    expect([attemptsAt(1), attemptsAt(2)]).to.deep.equal([1, 0]);
  });
});
