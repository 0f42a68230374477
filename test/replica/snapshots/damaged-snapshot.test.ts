import { expect } from 'chai';
import type { Replica } from '../../../src/replica/replica.ts';
import { Pair, voter } from './pair.ts';

describe('node: a snapshot that the disk has lost @slow', () => {
  let pair: Pair;
  let leader: Replica;
  beforeEach(() => {
    pair = new Pair();
    leader = pair.start(voter, pair.disk);
    pair.pass(5000);
    leader.requests.submit({ op: 'PutKey', key: 'k', value: 'v', ifVersion: undefined }, undefined, 5000, () => {});
    pair.pass(1000);
    leader.freshSnapshot(leader.appliedIndex, () => {});
    pair.pass(1000);
    pair.disk.isRotten = true;
  });

  it('is replaced from memory when a new node needs it: the only voter goes on', () => {
    const joined = pair.startLearner();
    pair.pass(20_000);

    expect(pair.fatal).to.deep.equal([]);
    expect(joined.state.keys.get('k')?.value).to.equal('v');
  });

  it('is refused to a client while there is no room for another one: it can ask another node', () => {
    pair.disk.isFull = true;
    leader.requests.submit({ op: 'PutKey', key: 'k', value: 'w', ifVersion: undefined }, undefined, 5000, () => {});
    pair.pass(1000);
    const answers: unknown[] = [];

    leader.freshSnapshot(leader.appliedIndex, (meta) => answers.push(meta));
    pair.pass(11_000);

    expect(pair.fatal).to.deep.equal([]);
    expect(answers).to.deep.equal([undefined]);
  });

  it('is replaced when a client reads it, so that the state can still be saved', () => {
    const { appliedIndex } = leader;
    const read: unknown[] = [];
    const readOnce = (): void => {
      leader.freshSnapshot(appliedIndex, () => leader.snapshots.readChunk(appliedIndex, 0, (error, data) => read.push(error ?? data)));
      pair.pass(1000);
    };

    readOnce();
    readOnce();

    expect(pair.fatal).to.deep.equal([]);
    expect(read).to.have.length(2);
    expect(read[0]).to.include({ code: 'damaged' });
    expect(read[1]).to.be.instanceOf(Uint8Array);
  });
});
