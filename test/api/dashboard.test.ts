import { expect } from 'chai';
import { json, post } from '../support/polling.ts';
import { quorate } from '../support/processes/executable.ts';
import { type LocalNode, localNode } from '../support/api/local-node.ts';

describe('api: the dashboard and its data', () => {
  let local: LocalNode;

  before(async () => {
    local = await localNode();
    await post(
      `${local.base}/v1/tasks`,
      ['a', 'b', 'c'].map((id) => ({ id, type: 'x', correlation: id === 'b' ? 'other' : 'one' })),
    );
  });

  after(() => local.stop());

  it('serves its files without a token, and no other file', async () => {
    const api = await local.serve({ asksTokens: true });
    const statusOf = async (path: string): Promise<number> => (await fetch(`http://127.0.0.1:${api.port}${path}`)).status;
    const page = await (await fetch(`http://127.0.0.1:${api.port}/ui`)).text();
    const files = page.match(/\w+-\w{8}\.(js|css)/g) ?? [];

    const statuses = await Promise.all([...files.map((file) => `/ui/${file}`), '/ui/..%2f..%2fpackage.json', '/v1/status'].map(statusOf));
    await api.stop();

    expect(statuses).to.deep.equal([200, 200, 404, 401]);
  });

  it('is not served if it is off, and `quorate ui` says so', async () => {
    const api = await local.serve({ ui: 'off' });

    const { status } = await fetch(`http://127.0.0.1:${api.port}/ui/`);
    const { code, stderr } = await quorate('ui', '--no-open', '--endpoints', `http://127.0.0.1:${api.port}`);
    await api.stop();

    expect(status).to.equal(404);
    expect(code).to.not.equal(0);
    expect(stderr).to.include('--ui on');
  });

  it('lists tasks with the newest first, page by page', async () => {
    const list = async (query: string) =>
      (await json(`${local.base}/v1/tasks?order=newest&${query}`)) as { items: { id: string }[]; cursor: string };

    const first = await list('limit=2');
    const pages = [first, await list(`cursor=${first.cursor}`), await list('correlation=one')];

    expect(pages.map(({ items }) => items.map(({ id }) => id).join(''))).to.deep.equal(['cb', 'a', 'ca']);
  });

  it('sums up the minutes of the last hour', async () => {
    const { minutes } = (await json(`${local.base}/v1/queue-stats`)) as { minutes: { mostWaiting: number }[] };

    expect([minutes.length, minutes[0]?.mostWaiting, minutes.at(-1)?.mostWaiting]).to.deep.equal([60, 0, 3]);
  });
});
