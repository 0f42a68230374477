import { expect } from 'chai';
import { simulatedKeys } from '../../../sim/world/simulated-keys.ts';
import { type NodeId, nodeId } from '../../../src/core/ids.ts';
import { Adverts } from '../../../src/node/partition/adverts.ts';

const n1 = nodeId('n1');
const n2 = nodeId('n2');
const n3 = nodeId('n3');

const own = { heard: [n1], term: 1, leader: undefined, commitIndex: 0, electable: false, healing: false, score: 0 };

function started(self: NodeId, unixMs: number, boot = 5): Adverts {
  const adverts = new Adverts({ self, clusterTag: 7, boot, lastBoot: boot - 1, unixMs, keys: simulatedKeys(self) });
  adverts.setMembers([n1, n2, n3]);
  return adverts;
}

describe('the adverts of a node', () => {
  it('show a peer the start that it has forgotten, also if that advert came through others and the members have changed', () => {
    const witness = started(n2, 0);
    witness.take(started(n1, 1000).tell(own, 0), undefined, 0);
    witness.setMembers([n1, n2]);

    const copy = started(n1, 2000);

    expect(witness.lastOf(n1).map((last) => copy.isForgotten(last))).to.deep.equal([true]);
  });

  it('show a stale advert from the gossip to its node while that is audible, and ever more rarely', () => {
    const witness = started(n2, 0);
    witness.take(started(n1, 1000).tell(own, 0), undefined, 0);
    const shown = (nowMs: number, isAudible = true): number => witness.takeDoubted(() => isAudible, nowMs).length;

    const halfSeconds = Array.from({ length: 30 }, (_, at) => 60_000 + 500 * at);

    expect(halfSeconds.filter((nowMs) => shown(nowMs) > 0)).to.deep.equal([61_000, 63_000, 67_000]);
    expect(shown(75_000, false)).to.equal(0);
  });

  it('show the later of two starts that came through others', () => {
    const witness = started(n2, 0);
    witness.take(started(n1, 1000, 7).tell(own, 0), undefined, 0);

    witness.take(started(n1, 2000, 6).tell(own, 0), undefined, 60_000);

    expect(witness.lastOf(n1).map(({ advert }) => advert.boot)).to.deep.equal([7]);
  });
});
