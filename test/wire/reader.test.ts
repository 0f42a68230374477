import { mock } from 'node:test';
import { expect } from 'chai';
import { nodeId } from '../../src/core/ids.ts';
import { pack, partitionMark } from '../../src/wire/pack.ts';
import { decodePartitionFrame } from '../../src/wire/partition.ts';
import { FieldReader } from '../../src/wire/reader.ts';
import { placesOf } from '../../src/wire/adverts.ts';

describe('wire: invalid fields, each of which may cost an exception', () => {
  const empty = Array.from({ length: 100 }, () => '');
  const ways: Readonly<Record<string, readonly [readonly unknown[], (r: FieldReader, make: typeof nodeId) => unknown]>> = {
    'a list of names': [[empty], (r, make) => r.names(100, make)],
    'a list of items': [[empty.map((name) => [name])], (r, make) => r.list(100, (item) => item.name(make))],
  };

  for (const [name, [fields, read]] of Object.entries(ways))
    it(`${name} ends at the first one`, () => {
      const reader = new FieldReader(fields);
      let checks = 0;

      read(reader, (text) => {
        checks++;
        return nodeId(text);
      });

      expect([reader.ok, checks]).to.deep.equal([false, 1]);
    });

  it('the members in a frame of the partition watch end at the first one', () => {
    const { mock: checks } = mock.method(FieldReader.prototype, 'name');

    const frame = decodePartitionFrame(1, placesOf([]), Uint8Array.of(partitionMark, ...pack([3, 1, 0, 4, empty])));
    checks.restore();

    expect(frame).to.equal('malformed');
    expect(checks.callCount()).to.be.within(1, 2);
  });
});
