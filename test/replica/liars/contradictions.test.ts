import { expect } from 'chai';
import { rowsLike } from '../../../sim/drill/rows.ts';
import { taskId } from '../../../src/core/ids.ts';
import { restoreForeign } from '../../../src/replica/liars/contradictions.ts';
import { SnapshotValidator } from '../../../src/replica/liars/snapshot-validator.ts';
import type { SnapshotRecord, SnapshotValue } from '../../../src/state/snapshot/snapshot-fields.ts';
import { ClusterState } from '../../../src/state/state.ts';
import { newestVersion } from '../../../src/state/versions.ts';
import { encodeSnapshot } from '../../../src/wire/snapshot.ts';
import { Log, submission } from '../../support/state/log.ts';
import { WorkLog } from '../../support/state/work-log.ts';

type Lie = (records: readonly SnapshotRecord[]) => readonly SnapshotRecord[];

const set =
  (kind: string, name: string, field: number, value: SnapshotValue): Lie =>
  (records) =>
    records.map((record) => (record[0] === kind && record[1] === name ? record.with(field, value) : record));
const add =
  (...more: SnapshotRecord[]): Lie =>
  (records) => [...records, ...more];
const message: SnapshotRecord = ['message', 1, 'a1', 'hello', null, 1, null, 1];

function restore(lie: Lie): ClusterState {
  const log = new WorkLog();
  log.submit('held');
  log.starts('held');
  log.submit('pending');
  log.submit('blocked', { after: ['pending'] });
  const records = lie([...log.state.snapshot()].slice(0, -1));
  return restoreForeign([...records, ['end', records.length]]);
}

describe("state: an honest node's snapshot", () => {
  it('may have a batch whose budget is a fraction, but no other fraction in that batch', () => {
    const log = new Log();
    log.must({ ...rowsLike(submission({ task: taskId('b') }), 0, 1), budget: { usd: 2.5 } });
    const records = [...log.state.snapshot()];
    const halved = records.map((record) => (record[0] === 'batch' ? record.map((value) => (value === 1 ? 0.5 : value)) : record));

    expect(restoreForeign(records).batches.get('b')?.budget?.limits).to.deep.equal({ usd: 2.5 });
    expect(() => restoreForeign(halved)).to.throw(RangeError, 'a number is out of range');
  });
});

describe("state: a liar's snapshot", () => {
  const lies: readonly (readonly [refusal: string, Lie])[] = [
    ['a task is newer than the state', set('task', 'blocked', 21, 1000)],
    ['a task is older than its predecessor', set('task', 'blocked', 21, 1)],
    ['a number is out of range', set('task', 'pending', 10, Number.NaN)],
    ['a number of a task is out of range', set('task', 'pending', 22, 0.5)],
    ['an unfinished task has no queue', set('task', 'blocked', 31, 'none')],
    ['a task waits for one that it does not name', set('task', 'blocked', 33, ['{}', 0, ['pending'], null, null, 0, null])],
    ['a task waits for others and is not blocked', set('task', 'blocked', 12, 'pending')],
    ['a task is held by an agent that is down', set('agent', 'a1', 12, 'down')],
    ['concurrency', set('agent', 'a1', 5, 0)],
    ['a message has no reader', add(message)],
    ['a mailbox is out of order', add(message, ['mailbox', 'a1', 0, [1, 1]])],
    ['two records have the same name', add(message, ['mailbox', 'a1', 0, [1]], ['mailbox', 'a1', 0, []])],
    ['the name of a key', add(['key', 'k'.repeat(1025), 'v', 1])],
    ['nested deeper', add(['idempotent', 'k', 'f', 1, [false, 1, 'overloaded', '', `{"a":${'['.repeat(200)}${']'.repeat(200)}}`]])],
    ['PutHandleKey', add(['handlekey', 'x'])],
    ['PutMember', add(['member', 'n1', '', '', '', false])],
  ];

  for (const [refusal, lie] of lies) it(`is refused: ${refusal}`, () => void expect(() => restore(lie)).to.throw(refusal));

  it('is refused if this node could not pass it on: bytes that are no UTF-8 triple', () => {
    const [data = new Uint8Array()] = encodeSnapshot(
      [
        ['state', 2, 9, 1, newestVersion],
        ['key', 'k', '~'.repeat(1_300_000), 1],
      ],
      Infinity,
    );

    expect(new SnapshotValidator(new ClusterState(), false).take(data.fill(255, -1_300_001, -1))).to.contain('too large');
  });

  it('leaves a state that others take, also if it counts the most dropped messages', () => {
    const log = new Log();
    log.state = restore(add(['mailbox', 'a1', Number.MAX_SAFE_INTEGER, []]));
    log.index = log.state.index;

    log.must(Object({ op: 'SendMessage', kind: 'agent', to: 'a1', text: 'x' }));
    log.later(log.state.limits.messageMs);
    log.tick();

    expect(() => restoreForeign(log.state.snapshot())).not.to.throw();
  });

  it('is taken if a log could have made it', () => {
    expect(restore(add(message, ['mailbox', 'a1', 0, [1]])).tasks.size).to.equal(3);
  });
});

describe('state: rules that may take too long to compile', () => {
  const rules = [{ id: 'r', when: { type: { re: '([0-9a-f]){8}(-[0-9a-f]{4}){3}-([0-9a-f]){12}' } }, to: 'default', by: undefined }];
  const put = { op: 'PutRoutes', rules, ifVersion: undefined } as const;

  it('stay if an earlier release has taken them, and come by no later command or snapshot', () => {
    const upgraded = new Log();
    const other = new Log();
    upgraded.state = new ClusterState({}, 4);
    upgraded.must(put);
    upgraded.must({ op: 'SetStateVersion', version: newestVersion });
    const [data = new Uint8Array()] = encodeSnapshot(upgraded.state.snapshot(), Infinity);
    const flawAt = (own: ClusterState) => new SnapshotValidator(own, false).take(data);

    expect(other.apply(put)).to.include({ ok: false });
    expect(flawAt(other.state)).to.contain('repeats too much');
    expect(flawAt(ClusterState.restore(upgraded.state.snapshot()))).to.equal(undefined);
    expect(flawAt(new ClusterState())).to.equal(undefined);
  });
});
