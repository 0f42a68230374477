import { expect } from 'chai';
import * as fc from 'fast-check';
import { LinkedList, type ChainLink } from '../../src/core/linked-list.ts';

describe('core: chain', () => {
  it('holds what a set would, also if a link is deleted twice', async () => {
    await fc.assert(
      fc.property(fc.array(fc.nat(8), { size: 'medium' }), (steps) => {
        const chain = new LinkedList<number>();
        const set = new Set<number>();
        const links: ChainLink<number>[] = [];
        for (const step of steps) {
          const link = links[step];
          if (link === undefined) set.add(links.push(chain.add(links.length)) - 1);
          else expect(chain.delete(link)).to.equal(set.delete(step));
          expect([...chain]).to.deep.equal([...set]);
        }
      }),
    );
  });
});
