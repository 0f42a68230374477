import { expect } from 'chai';
import * as fc from 'fast-check';
import { maxIncarnation } from '../../src/detector/messages.ts';
import { decodePartitionFrame, encodePartitionFrame, isPartitionFrame } from '../../src/wire/partition.ts';
import { placesOf } from '../../src/wire/adverts.ts';
import { frames, n1, n2, places, update } from '../support/wire/sample-partition-frames.ts';

describe('wire: frames of partitions', () => {
  it('have no advert of a start that no node can count', () => {
    const beyond = frames.flatMap((frame) =>
      frame.kind === 'adverts' ? frame.adverts.map((advert) => ({ ...advert, boot: 2 ** 21 })) : [],
    );

    const bytes = encodePartitionFrame(7, places, { kind: 'adverts', adverts: beyond.slice(0, 1) });

    expect(decodePartitionFrame(7, places, bytes)).to.equal('malformed');
  });

  it('come back as they were', () => {
    for (const frame of frames) {
      const bytes = encodePartitionFrame(7, places, frame);
      expect(isPartitionFrame(bytes)).to.equal(true);
      expect(decodePartitionFrame(7, places, bytes)).to.deep.equal(frame);
    }
  });

  it('are refused in a word: another cluster, another list of members, not a frame, too large', () => {
    const bytes = encodePartitionFrame(7, places, frames[0] ?? { kind: 'adverts', adverts: [] });
    expect(decodePartitionFrame(8, places, bytes)).to.equal('cluster');
    expect(decodePartitionFrame(7, placesOf([n1, n2]), bytes)).to.equal('members');
    expect(decodePartitionFrame(7, places, bytes.subarray(0, 9))).to.equal('malformed');
    expect(decodePartitionFrame(7, places, new Uint8Array(1024 * 1024 + 1))).to.equal('too_large');
  });

  it('carry no incarnation that could not be refuted with a higher one', () => {
    const of = (incarnation: number): Uint8Array =>
      encodePartitionFrame(7, places, { kind: 'probe', message: { type: 'Nack', nonce: 2, updates: [{ ...update, incarnation }] } });
    expect(decodePartitionFrame(7, places, of(maxIncarnation))).not.to.equal('malformed');
    expect(decodePartitionFrame(7, places, of(maxIncarnation + 1))).to.equal('malformed');
  });

  it('never make the reader throw, whatever bytes come', async () => {
    const samples = frames.map((frame) => encodePartitionFrame(7, places, frame));
    await fc.assert(
      fc.property(fc.nat(samples.length - 1), fc.array(fc.tuple(fc.nat(400), fc.nat(255)), { maxLength: 4 }), (which, changes) => {
        const bytes = Uint8Array.from(samples[which] ?? []);
        for (const [at, value] of changes) bytes[1 + (at % (bytes.length - 1))] = value;
        decodePartitionFrame(7, places, bytes);
      }),
      { numRuns: 2000 },
    );
  });
});
