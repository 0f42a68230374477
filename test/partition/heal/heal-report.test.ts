import { expect } from 'chai';
import { emptyPart, type HealReport, loggedReport, mergeParts } from '../../../src/partition/heal/heal-report.ts';

describe('heal: the size of a report', () => {
  it('is logged whole up to 8 KiB, and by its id beyond that', () => {
    const reportOf = (bytes: number) =>
      ({ id: '1-1', notes: ['x'.repeat(bytes - '{"id":"1-1","notes":[""]}'.length)] }) as unknown as HealReport;

    expect([8192, 8193].map((bytes) => Object.keys(loggedReport(reportOf(bytes))))).to.deep.equal([['id', 'notes'], ['id']]);
  });

  it('keeps a list of up to 200,000 bytes, and says so if not even its first item fits', () => {
    const merged = (bytes: number) => mergeParts([{ ...emptyPart, discarded: ['x'.repeat(bytes - 2)] }]);

    expect([merged(200_000).notes, merged(200_001).notes, merged(200_001).part.discarded]).to.deep.equal([[], ['discarded: 1 more'], []]);
  });

  it('lists a conflict once that several nodes report, and nothing for nodes that did nothing', () => {
    const conflicts = [{ key: 'k', winnerDot: 'n1:1', losers: ['n2:1'] }];
    const part = { ...emptyPart, gossip: { ...emptyPart.gossip, conflicts } };

    expect(mergeParts([part, part]).part.gossip.conflicts).to.deep.equal(conflicts);
    expect(mergeParts([emptyPart, emptyPart])).to.deep.equal(mergeParts([]));
  });
});
