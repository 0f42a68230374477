import { once } from 'node:events';
import { createServer, type IncomingMessage, type Server, type ServerResponse } from 'node:http';
import type { AddressInfo } from 'node:net';
import { text } from 'node:stream/consumers';
import { expect } from 'chai';
import { ProbeFigures } from '../../../daemon/commands/probe/figures.ts';
import { cellOf } from '../../../src/core/cell.ts';
import { run, runWith } from '../../support/processes/run.ts';
import { fakeNode } from './fake-node.ts';

type Behaviour = 'serve' | 'hang' | 'forget' | number;

describe('daemon: probe', () => {
  const servers: Server[] = [];
  afterEach(() => {
    for (const server of servers.splice(0)) server.close().closeAllConnections();
  });

  /** A store of one key. It treats its n-th write as the n-th behaviour says, and serves the later ones. */
  async function store(...behaviours: Behaviour[]): Promise<string> {
    let record = { version: 0, value: '' };
    const answer = async (request: IncomingMessage, response: ServerResponse) => {
      if (request.method === 'GET') return response.end(JSON.stringify(record));
      const { value } = JSON.parse(await text(request)) as { value: string };
      const behaviour = behaviours.shift() ?? 'serve';
      const version = record.version + 1;
      if (behaviour === 'serve') record = { version, value };
      if (typeof behaviour === 'number') return response.writeHead(behaviour).end('{"code":"no_quorum"}');
      return behaviour === 'hang' ? undefined : response.end(JSON.stringify({ version }));
    };
    const server = createServer((request, response) => void answer(request, response));
    servers.push(server);
    await once(server.listen(0, '127.0.0.1'), 'listening');
    return `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  }

  async function probe(endpoints: string, ...flags: string[]) {
    const { code, out } = await run('probe', '--endpoints', endpoints, '--interval', '100ms', '--timeout', '5s', '-o', 'json', ...flags);
    const lines = out.split('\n').flatMap((line) => (line === '' ? [] : [JSON.parse(line) as Record<string, unknown>]));
    return { code, summary: lines.pop(), rounds: lines, results: lines.map(({ result }) => result) };
  }

  it('counts each round of an outage, and says what it has cost', async () => {
    const { code, results, summary } = await probe(await store('serve', 503, 503, 'serve', 503), '--count', '5');

    // Rounds overlap, so their writes may arrive in any order.
    expect(code).to.equal(8);
    expect(results).to.have.members(['ok', 'unavailable', 'unavailable', 'ok', 'unavailable']);
    expect(summary).to.include({ rounds: 5, failed: 3, succeeded: 0.4, budgetSpent: 300 / 259_200 });
  });

  it('finds the longest outage, and tells Prometheus the failed seconds', async () => {
    const figures = new ProbeFigures(500, 0.999);
    const good = { endpoint: '', result: 'ok', writeMs: 1, readMs: 1 } as const;
    const bad = { endpoint: '', result: 'timeout', error: '' } as const;

    for (const round of [bad, bad, good, bad]) figures.count(round);

    expect(figures.summary).to.include({ longestOutageMs: 1000 });
    expect(await figures.registry.metrics())
      .to.contain('failed_seconds_total 1.5\n')
      .and.to.contain('objective 0.999\n');
  });

  it('goes on while a round hangs, and reports the rounds in order', async () => {
    const { results, rounds } = await probe(await store('hang'), '--count', '2', '--timeout', '900ms');

    expect(results).to.have.members(['timeout', 'ok']);
    expect(rounds.map(({ round }) => round)).to.deep.equal([1, 2]);
    expect(Date.parse(String(rounds[1]?.['time'])) - Date.parse(String(rounds[0]?.['time']))).to.be.below(900);
  });

  it('asks the next node in the same round', async () => {
    const second = await store();

    const { code, rounds } = await probe(`${await store(503)},${second}`, '--count', '1');

    expect(code).to.equal(0);
    expect(rounds[0]).to.include({ result: 'ok', endpoint: second });
  });

  it('tells what a node has answered, also if a later endpoint is dead', async () => {
    const lone = await store(503);
    const refusing = await store(401);
    const dead = await store();
    servers.pop()?.close();

    const { rounds } = await probe(`${lone},${dead}`, '--count', '1');

    expect(rounds[0]).to.include({ result: 'unavailable', endpoint: lone });
    expect(await probe(`${refusing},${dead}`, '--count', '1')).to.include({ code: 7 });
  });

  it('fails for one acknowledged write that a read lacks, whatever the objective', async () => {
    const { code, results } = await probe(await store('serve', 'forget'), '--count', '2', '--objective', '50');

    expect([code, ...results]).to.have.members([8, 'ok', 'wrong']);
  });

  it('uses a key of the cell that it asks', async () => {
    const node = await fakeNode({ 'GET /v1/status': [200, { cell: { number: 3, of: 4 } }] });

    await run('probe', '--count', '1', ...node.at);
    node.stop();

    expect(cellOf(node.requests[1]?.replace('PUT /v1/kv/', '') ?? '', 4)).to.equal(3);
    expect(cellOf('quorate-probe', 4)).to.not.equal(3);
  });

  it('ends with 7 if its first round is refused, and with a summary and 0 at a signal', async () => {
    const signal = new AbortController();
    const lines: string[] = [];
    const out = (line: string): void => void (lines.push(line) && signal.abort('SIGTERM'));

    expect(await probe(await store(401))).to.include({ code: 7 });
    expect(await runWith({ interrupt: signal.signal, out }, 'probe', '--timeout', '5s', '--endpoints', await store())).to.include({
      code: 0,
    });
    expect(lines[1]).to.match(/^1 rounds, 0 failed.*\n30000 rounds without a failure are needed to show 99.99 %/);
  });
});
