import { expect } from 'chai';
import { cellRecords, refreshed } from '../../daemon/node/cells.ts';
import { joinedAnswer } from '../../src/contract/answers/members.ts';
import { defined } from '../../src/core/assert.ts';
import { nodeId } from '../../src/core/ids.ts';

describe('daemon: the voters of other cells', () => {
  const voterOf = (name: string) => ({ nodeId: nodeId(name), http: `http://${name}:7401` });
  const known = { clusterId: 'c', voters: ['a', 'b', 'c', 'd'].map(voterOf) };

  /** What the voters are afterwards, if each node says its list. */
  async function after(said: Readonly<Record<string, readonly string[]>>, signer?: string): Promise<readonly string[]> {
    const ask = (url: string) => {
      const name = new URL(url).hostname;
      const members = said[name]?.map((one) => ({ ...voterOf(one), name: one, peer: '', voter: one !== 'learner' }));
      return Promise.resolve(members && { by: nodeId(signer ?? name), signature: '', roster: { index: name === 'a' ? 1e9 : 5, members } });
    };
    return (await refreshed(known, ask, new AbortController().signal)).voters.map((voter) => voter.nodeId);
  }

  it('follow what most of the known voters say, without learners', async () => {
    const moved = ['b', 'c', 'e', 'learner'];

    expect(await after({ a: ['x'], b: moved, c: moved })).to.deep.equal(['b', 'c', 'e']);
  });

  for (const lie of ['http://liar:1', 'x'])
    it(`are found again after a liar has given them all the address ${lie}`, async () => {
      const { signal } = new AbortController();
      const saying = (http?: string) => async (url: string) => {
        const members = known.voters.map((one) => ({ ...one, http: http ?? one.http, name: one.nodeId, peer: '', voter: true }));
        return { by: nodeId(new URL(url).hostname), signature: '', roster: { index: 5, members } };
      };

      const misled = await refreshed(known, saying(lie), signal);

      expect(misled).not.to.deep.equal(known);
      // Also by a node that has only the answer to its join.
      const [told] = cellRecords.parse(joinedAnswer.shape.cells.parse([misled]));
      expect(await refreshed(defined(told, 'a record'), saying(), signal)).to.deep.equal(known);
    });

  it('stay if only as many speak as may lie, or a stranger answers at their addresses', async () => {
    expect(await after({ a: ['x'] })).to.deep.equal(['a', 'b', 'c', 'd']);
    expect(await after({ a: ['x'], b: ['x'], c: ['x'] }, 'x')).to.deep.equal(['a', 'b', 'c', 'd']);
  });
});
