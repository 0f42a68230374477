import { expect } from 'chai';
import type { NodeId } from '../../src/core/ids.ts';
import { type LeaderAndTerm, Leaderships } from '../../src/partition/leaderships.ts';
import { nodes } from '../support/partition.ts';

const [n1, n2] = nodes(2) as [NodeId, NodeId];
const first = { leader: n1, term: 9 };
const second = { leader: n2, term: 10 };

/** Notes each leadership at its time. The first leader was last heard at 1,050 ms. */
function after(...notes: readonly (readonly [number, LeaderAndTerm | undefined])[]): Leaderships {
  const leaderships = new Leaderships(1000);
  for (const [atMs, present] of notes) leaderships.note(present, atMs, (leader) => (leader === n1 ? 1050 : atMs));
  return leaderships;
}

const pausedIn = (leaderships: Leaderships, fromMs: number, toMs: number): number =>
  leaderships.at(toMs).pausedMs - leaderships.at(fromMs).pausedMs;

describe('partition: past leaderships', () => {
  it('name the leader of a moment, also once it has a successor', () => {
    const leaderships = after([1000, first], [1100, undefined], [1120, second]);

    expect([900, 1050, 1110, 1300].map((atMs) => leaderships.at(atMs).leadership)).to.deep.equal([undefined, first, first, second]);
  });

  it("count a pause from the leader's last frame, and not from the moment at which it is noticed", () => {
    const leaderships = after([1000, first], [1600, first], [1700, undefined], [5000, second]);

    expect(pausedIn(leaderships, 1000, 9000)).to.equal(3950);
  });

  it('count on if the node believes in its leader again without having heard it', () => {
    expect(pausedIn(after([1000, first], [1400, first], [1500, undefined], [2000, first]), 1000, 2900)).to.equal(1850);
  });

  it('count a pause of the node itself, although its leader has stayed', () => {
    expect(pausedIn(after([2000, second], [2100, second], [9100, second]), 2000, 9500)).to.equal(7000);
  });
});
