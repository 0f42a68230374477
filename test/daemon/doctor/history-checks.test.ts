import { expect } from 'chai';
import { lossAt } from '../../../daemon/doctor/history-checks.ts';

const status = { node: 'node-1', bytes: 1, maxBytes: 1, records: 1, gaps: [], missingRecords: 0, isErasing: false, largestQueue: 'pings' };
const detailOf = (more: object) =>
  lossAt({ keepMs: 86_400_000, floorTs: 0, fromIndex: 0, erasures: 0, status: { ...status, ...more } })?.detail;

describe('doctor: the history', () => {
  it('is a finding if the quota cuts it or it cannot be written, and names the queue that writes most', () => {
    expect([{}, { cutAt: '2027-03-04T00:00:00Z' }, { trouble: 'the disk is full' }].map(detailOf)).to.deep.equal([
      undefined,
      'node-1 has no room for 1d of history, and has deleted it up to 2027-03-04T00:00:00Z; queue pings writes most',
      "node-1 can't write its history: the disk is full",
    ]);
  });
});
