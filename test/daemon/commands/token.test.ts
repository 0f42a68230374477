import { expect } from 'chai';
import { type LocalNode, localNode } from '../../api/local-node.ts';
import { run } from '../run.ts';

describe('daemon: token revoke --all', () => {
  let node: LocalNode;
  beforeEach(async () => {
    node = await localNode({ asksTokens: true, operatorToken: 'qo_right' });
  });
  afterEach(() => node.stop());
  const runBy = (token: string, ...words: string[]) => run('token', ...words, '--token', token, '--endpoints', node.base);
  const adminBy = async (token: string) => (await runBy(token, 'create', '--can', 'admin')).out.trim();

  it('ends all tokens, and the operator creates the next', async () => {
    const mine = await adminBy('qo_right');
    const stolen = await adminBy(mine);

    const { code, err } = await runBy(mine, 'revoke', '--all');
    const next = await adminBy('qo_right');

    expect(code, err).to.equal(0);
    expect(await Promise.all([mine, stolen, next].map(async (token) => (await runBy(token, 'list')).code))).to.deep.equal([7, 7, 0]);
  });

  it('is not what a missing id means, and takes no id', async () => {
    for (const words of [[], ['ci', '--all']]) expect((await runBy('qo_right', 'revoke', ...words)).code).to.equal(2);
  });
});
