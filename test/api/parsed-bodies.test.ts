import { expect } from 'chai';
import { taskRoutes } from '../../src/api/routes/tasks.ts';
import { answerRequest } from '../../src/mcp/mcp.ts';
import { localNode } from '../support/api/local-node.ts';

describe('api: parsed bodies', () => {
  it('count with their memory, so that requests that wait cannot fill the heap', async () => {
    const local = await localNode();
    const leave = new AbortController();
    const junk = `[${Array.from({ length: 5000 }, () => '['.repeat(100) + ']'.repeat(100)).join()}]`;
    const meta = '{"io.modelcontextprotocol/protocolVersion":"2026-07-28","io.modelcontextprotocol/clientCapabilities":{}}';
    const params = `{"notifications":{"resourceSubscriptions":["quorate://status"]},"_meta":${meta},"junk":${junk}}`;
    const body = `{"jsonrpc":"2.0","id":1,"method":"subscriptions/listen","params":${params}}`;
    const headers = { 'mcp-protocol-version': '2026-07-28', 'mcp-method': 'subscriptions/listen' };
    const answers: Response[] = [];
    try {
      while (answers.length < 5) answers.push(await fetch(`${local.base}/mcp`, { method: 'POST', headers, body, signal: leave.signal }));

      expect(answers.map(({ status }) => status)).to.deep.equal([200, 200, 200, 200, 429]);
    } finally {
      leave.abort();
      await local.stop();
    }
  });

  it('count with the copies of their URIs that a subscription of MCP holds', async () => {
    const resourceSubscriptions = ['a', 'b'].map((name) => `quorate://notes/${name.repeat(10_000)}`);
    const meta = { 'io.modelcontextprotocol/protocolVersion': '2026-07-28', 'io.modelcontextprotocol/clientCapabilities': {} };
    const params = { notifications: { resourceSubscriptions }, _meta: meta };
    let kept = 0;
    const cluster = {
      request: () => Promise.resolve({ appliedIndex: 1 }),
      follow: () => Promise.resolve(),
      keep: (_kind: object, value: unknown) => (kept += JSON.stringify(value).length),
    };
    const exchange = { signal: new AbortController().signal, notify() {}, onSent() {} };

    await answerRequest({ cluster } as never, { jsonrpc: '2.0', id: 1, method: 'subscriptions/listen', params }, exchange);

    expect(kept).to.be.above(60_000);
  });

  it('count with the commands of a list of tasks before these are made, because one that waits holds them all', async () => {
    const found = taskRoutes({} as never).find(({ method, path }) => method === 'POST' && path === '/v1/tasks');
    const body = Array.from({ length: 1000 }, () => ({ type: 'a' }));
    const keep = (bytes: number): never => {
      throw new Error(`no room for ${bytes}`);
    };

    expect(() => found?.handle({ params: {}, query: {}, body }, { keep } as never)).to.throw('no room for 1000000');
  });
});
