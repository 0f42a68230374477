import { expect } from 'chai';
import { createServer, type Server } from 'node:http';
import { until } from '../../support/polling.ts';
import { runWith } from '../../support/processes/run.ts';

const events = [
  { kind: 'task', index: 7, ts: 0, task: 't1', state: 'pending' },
  { kind: 'task', index: 8, ts: 0, task: 't2', state: 'pending' },
  { kind: 'gap', index: 9 },
  { kind: 'task', index: 10, ts: 0, task: 't1', state: 'running' },
];

describe('daemon: events of a node', () => {
  let server: Server;
  let asked: string[] = [];
  let at: readonly string[] = [];
  before((done) => {
    server = createServer(({ url = '' }, response) => {
      // The command asks first whether the cluster has cells, and who its voters are.
      if (url === '/v1/status' || url.startsWith('/v1/members/roster'))
        return void response.writeHead(200, { 'content-type': 'application/json' }).end('{}');
      asked.push(url);
      response.writeHead(200, { 'content-type': 'text/event-stream' });
      for (const event of events) response.write(`id: ${event.index}\ndata: ${JSON.stringify(event)}\n\n`);
    }).listen(0, '127.0.0.1', () => {
      const address = server.address();
      at = ['--endpoints', `http://127.0.0.1:${typeof address === 'object' ? address?.port : ''}`];
      done();
    });
  });
  beforeEach(() => {
    asked = [];
  });
  after(() => {
    server.closeAllConnections();
    server.close();
  });

  /** The indices of the events that a command prints, up to the last one. */
  async function printed(...args: string[]): Promise<readonly number[]> {
    const end = new AbortController();
    let out = '';
    const ended = runWith({ interrupt: end.signal, out: (text) => void (out += text) }, ...args, '-o', 'ndjson', ...at);
    await until('the last event', () => (out.includes('"index":10') ? true : undefined));
    end.abort();
    expect((await ended).code).to.equal(130);
    return out
      .trim()
      .split('\n')
      .map((line) => JSON.parse(line).index);
  }

  it('are followed by type, also by the names that the flags had', async () => {
    expect(await printed('events', '--follow', '--type', 'task,vote')).to.deep.equal([7, 8, 9, 10]);
    await printed('events', '--type', 'task', '--from', '6');

    expect(asked).to.deep.equal(['/v1/events?kinds=task%2Cvote&proofs=true', '/v1/events?from=6&kinds=task&proofs=true']);
  });

  it('are those of one task, and gaps', async () => {
    expect(await printed('task', 'watch', 't1', '--from', '6')).to.deep.equal([7, 9, 10]);
  });
});
