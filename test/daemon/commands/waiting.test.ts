import { expect } from 'chai';
import { run } from '../../support/processes/run.ts';
import { fakeNode } from './fake-node.ts';

describe('daemon: waiting', () => {
  async function waiting(votes: readonly [number, unknown], ...flags: string[]) {
    const node = await fakeNode({ 'GET /v1/waiting': [200, { items: [], isCut: false }], 'GET /v1/votes': votes });
    return await run('waiting', ...node.at, ...flags).finally(() => node.stop());
  }

  it('lists open votes', async () => {
    const open = { id: 'aa', state: 'open', kind: 'membership', subject: 'epoch:1' };
    const votes = [200, { items: [open, { ...open, id: 'bb', state: 'decided' }] }] as const;

    expect((await waiting(votes)).out)
      .to.contain('epoch:1 (membership)')
      .and.to.contain('quorate vote cast aa')
      .and.not.to.contain('bb');
    expect(JSON.parse((await waiting(votes, '-o', 'json')).out)).to.deep.equal({ items: [], isCut: false, votes: [open] });
  });

  it('works where there are no votes', async () => {
    const ended = await waiting([409, { code: 'byzantine_unavailable' }]);

    expect(ended).to.deep.equal({ code: 0, out: 'nothing waits for a person\n', err: '' });
  });
});
