import { expect } from 'chai';
import { printOfRecord } from '../../sim/invariants/history.ts';
import { taskId } from '../../src/core/ids.ts';
import type { HistoryRecord } from '../../src/tasks/history-records.ts';
import { decodeBlock, encodeBlock, packHistory, unpackHistory } from '../../src/wire/history-block.ts';
import { decodeHistoryFrame, encodeHistoryFrame, type HistoryFrame } from '../../src/wire/history.ts';
import { a1, Log, registration, submission, t1, taskIn } from '../support/state/log.ts';

const blockOf = (records: readonly HistoryRecord[]): Uint8Array => encodeBlock({ from: 0, to: 1000, firstTs: 1, lastTs: 2, records });

function endsOfRun(titleOf: (at: number) => string | undefined): readonly HistoryRecord[] {
  const log = new Log();
  const ids = Array.from({ length: 100 }, (_, at) => taskId(`t${at}`));
  log.must(registration({ concurrency: 100 }));
  log.must({
    op: 'Batch',
    commands: ids.map((task, at) => submission({ task, options: titleOf(at) === undefined ? undefined : { title: titleOf(at) } })),
  });
  log.must({ op: 'AssignTasks', assignments: ids.map((task) => ({ task, agent: a1, generation: 1 })), nodes: ['n1'] });
  log.must({ op: 'Batch', commands: ids.map((task) => ({ op: 'CompleteTask', task, fence: log.task(task).fence, result: `"${task}"` })) });
  return log.kept;
}

describe('wire: the history', () => {
  it('has the shared fields of a run once', () => expect(blockOf(endsOfRun(() => undefined)).length).to.be.below(100 * 25));

  it('reads the tasks of a run with their own fields, all or one', () => {
    const records = endsOfRun((at) => (at % 3 === 0 ? undefined : `Größe ${at}`));

    expect(decodeBlock(blockOf(records)).records.map(printOfRecord)).to.deep.equal(records.map(printOfRecord));
    expect(unpackHistory(packHistory(records), { key: 't7' }).map(printOfRecord)).to.deep.equal(records.slice(7, 8).map(printOfRecord));
  });

  it('reads each kind of record, and its summary without the large parts', () => {
    const log = taskIn('running');
    const failure = { op: 'FailTask', task: t1, error: `a${'🔥'.repeat(200)}`, stack: 'at large', usage: { usd: 0.5 } } as const;
    log.must({ ...failure, fence: log.task().fence, retryable: false });
    log.must({ op: 'RetryTask', task: t1 });
    log.must({ ...failure, fence: log.assign(), retryable: true });
    const stamp = { ts: 1, id: t1, createdIndex: 2, queue: 'q' };
    const piece = { ...stamp, fence: 2 ** 52, offset: 3, length: 5, bytes: new TextEncoder().encode('large') };
    log.kept.push({ ...piece, position: 7, kind: 'output' }, { ...piece, position: 8, kind: 'file', name: 'a.pdf', sha256: 'ab' });
    log.kept.push({ ...stamp, position: 9, kind: 'dropped' });
    const review = {
      commit: 'c',
      verdict: 'changes_requested',
      who: 'lead',
      token: undefined,
      revision: 't2',
      reason: 'too large',
    } as const;
    log.kept.push({ ...stamp, position: 10, kind: 'review', ...review });

    const { summaries } = packHistory(log.kept);

    expect(decodeBlock(blockOf(log.kept)).records.map(printOfRecord)).to.deep.equal(log.kept.map(printOfRecord));
    expect(Buffer.from(summaries).includes('large')).to.equal(false);
    expect(unpackHistory({ summaries, large: undefined })).to.have.nested.property('[0].task.error', `a${'🔥'.repeat(99)}`);
  });

  it('refuses a block that is cut off or out of order', () => {
    const records = endsOfRun(() => undefined);

    for (const bytes of [blockOf(records).subarray(0, -1), blockOf(records.toReversed())])
      expect(() => decodeBlock(bytes)).to.throw(RangeError);
  });

  it('reads its frames, but none of another cluster', () => {
    const frames: readonly HistoryFrame[] = [
      { id: 1, kind: 'survey' },
      { id: 2, kind: 'fetch', from: 3, to: 4 },
      { id: 3, kind: 'coverage', floor: { position: 1, ts: 2, cause: 'room' }, covered: [{ from: 1, to: 5 }], gaps: [{ from: 5, to: 6 }] },
      { id: 4, kind: 'block', bytes: Uint8Array.of(1) },
      { id: 5, kind: 'none' },
    ];

    for (const frame of frames)
      expect([7, 8].map((tag) => decodeHistoryFrame(tag, encodeHistoryFrame(7, frame)))).to.deep.equal([frame, undefined]);
  });
});
