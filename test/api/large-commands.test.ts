import { expect } from 'chai';
import { type LocalNode, localNode } from '../support/api/local-node.ts';

const tied = (name: string, count: number, fields: object): string =>
  JSON.stringify(Array.from({ length: count }, (_, i) => ({ id: `${name}${i}`, type: 't', after: i > 0 ? [`${name}0`] : [], ...fields })));

describe('api: a body within its limit that is too large for the log', () => {
  let local: LocalNode;

  before(async () => {
    local = await localNode();
  });

  after(() => local.stop());

  const submit = (body: string): Promise<Response> => fetch(`${local.base}/v1/tasks`, { method: 'POST', body });
  const requires = Array.from({ length: 64 }, (_, i) => `r${i}`);
  const bodies = {
    bytes: tied('b', 1000, { payload: 'x'.repeat(980) }),
    values: tied('v', 1000, { requires }),
    'numbers that grow when they are written out': tied('n', 18, { payload: Array(11_000).fill(1234) }).replaceAll('1234', '1e20'),
  };

  for (const [what, body] of Object.entries(bodies))
    it(`is rejected before it enters the log, where no follower could read it: ${what}`, async () => {
      const answer = await submit(body);

      expect(body.length).to.be.lessThan(2 ** 20);
      expect(await answer.json()).to.include({ status: 413, code: 'too_large' });
      expect((await submit('{"type": "t"}')).status).to.equal(201);
    });

  it('leaves room for a thousand tied tasks of usual size', async () => {
    const answer = await submit(tied('u', 1000, { payload: 'x'.repeat(800) }));

    expect(Object(await answer.json()).items.at(-1)).to.include({ id: 'u999', state: 'blocked' });
  });
});
