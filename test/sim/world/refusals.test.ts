import { expect } from 'chai';
import { BrokenChanges } from './broken-changes.ts';

describe('simulator: nodes that choose whom they dial and let in @slow', () => {
  it('elect a leader and finish a change of the members that crashes and cuts have broken off', function () {
    const worlds = Number(process.env['WORLDS'] ?? 24);
    this.timeout(worlds * 1000);

    for (let seed = 1; seed <= worlds; seed++) expect(new BrokenChanges(seed).run(), `seed ${seed}`).to.equal(undefined);
  });

  // About one world in a hundred needs this. A change of the simulator's draws may ask for other seeds.
  it('do so where voters that were removed together need each other', () => {
    for (const seed of [144, 266, 268, 302]) expect(new BrokenChanges(seed).run(), `seed ${seed}`).to.equal(undefined);
  });
});
