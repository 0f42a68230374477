import { randomUUID } from 'node:crypto';
import { expect } from 'chai';
import { createClient, type QuorateClient } from '../../src/index.ts';
import { type LocalNode, localNode } from '../support/api/local-node.ts';
import { until } from '../support/polling.ts';
import { run } from '../support/processes/run.ts';

describe('api: locks', () => {
  let node: LocalNode;
  let client: QuorateClient;

  before(async () => {
    node = await localNode();
    client = createClient({ endpoints: [node.base] });
  });

  after(async () => {
    client.close();
    await node.stop();
  });

  async function ask(line: string, body?: unknown): Promise<Record<string, unknown>> {
    const [method = '', path] = line.split(' ');
    const response = await fetch(`${node.base}/v1/${path}`, { method, ...(body !== undefined && { body: JSON.stringify(body) }) });
    return { ...((await response.json()) as object), status: response.status };
  }

  const newTicket = (lock: string): string => `locks/${encodeURIComponent(lock)}/tickets/${randomUUID()}`;
  const cli = (...args: string[]) => run('--endpoints', node.base, ...args);

  it('are listed, counted and broken, and pass on after the grace if their holder has vanished', async () => {
    const vanished = newTicket('stuck');
    const next = newTicket('stuck');
    const { fence } = await ask(`PUT ${vanished}`, { ttlMs: 86_400_000, owner: 'gone', value: 'here' });
    await ask(`PUT ${next}`);
    expect((await cli('lock')).out).to.match(new RegExp(`^LOCK +WAITERS +STATE.*\nstuck +1 +holding +${String(fence)} +gone .* here\n$`));
    expect(await (await fetch(`${node.base}/metrics`)).text()).to.match(/^quorate_lock_holders 1$[^]*^quorate_lock_waiters 1$/m);
    const told = ask(`GET ${vanished}?wait=30s`);

    expect((await cli('lock', 'stuck', '--break')).out)
      .to.contain('of gone')
      .and.contain('within 5s');

    expect([(await told)['status'], (await ask(`POST ${vanished}/renew`))['status']]).to.deep.equal([404, 404]);
    expect(await ask('PUT kv/late', { value: '', ifHeld: { name: 'stuck', fence } })).to.include({ code: 'lock_lost' });
    await until('the next holder', async () => (await ask(`POST ${next}/renew?wait=5s`))['fence']);
    await ask(`DELETE ${next}`);
    expect([(await cli('lock')).out, (await cli('lock', 'stuck', '--break')).out]).to.deep.equal(['no lock is held\n', 'stuck is free\n']);
  });

  it('are taken, awaited, renewed and released over HTTP, and show no ticket', async () => {
    const first = newTicket('app/db');
    const second = newTicket('app/db');
    const held = await ask(`PUT ${first}`);
    expect(held).to.include({ status: 200, state: 'holding', expiresInMs: 30_000 });
    expect(await ask(`PUT ${first}`)).to.deep.equal(held);
    expect(await ask(`PUT ${newTicket('app/db')}`, { queue: false })).to.include({ status: 409, code: 'lock_busy' });
    expect(await ask('PUT locks/other/tickets/me')).to.include({ status: 400 });
    expect(await ask(`PUT ${second}`, { owner: 'second' })).to.include({ state: 'waiting' });
    const listed = await ask('GET locks?prefix=app/');
    expect(listed).to.nested.include({ 'items[0].holders[0].fence': held['fence'], 'items[0].waiters[0].owner': 'second' });
    expect(JSON.stringify(listed)).not.to.contain(first.slice(-36));

    const turn = ask(`POST ${second}/renew?wait=5s`);
    await ask(`DELETE ${first}`);

    expect((await turn)['fence']).to.be.above(Number(held['fence']));
    expect(await ask(`POST ${first}/renew`)).to.include({ status: 404 });
    const ifHeld = { name: 'app/db', fence: held['fence'] };
    expect(await ask('PUT kv/k', { value: 'late', ifHeld })).to.include({ status: 409, code: 'lock_lost' });
    expect(await ask('POST txn', { changes: [{ key: 'k', value: 'late' }], ifHeld })).to.include({ status: 409, code: 'lock_lost' });
  });

  it('keep no ticket alive for a client that only has a request open, and pass over it', async () => {
    await client.lock('gone', {}, async () => {
      const abandoned = ask(`PUT ${newTicket('gone')}?wait=60s`, { ttlMs: 1000 });
      await until('the waiter', async () => (await client.locks.get('gone')).waiters[0]);

      await until('its expiry', async () => (await client.locks.get('gone')).waiters.length === 0 || undefined);

      expect(await abandoned).to.include({ state: 'waiting' });
    });

    expect(await client.locks.get('gone')).to.deep.equal({ name: 'gone', version: 0, holders: [], waiters: [] });
  });

  it('fence the writes of the library and the CLI', async () => {
    const writes = async (ifHeld: { name: string; fence: number }): Promise<unknown[]> => {
      const flag = ['--if-held', `${ifHeld.name}:${ifHeld.fence}`];
      const calls = [
        client.kv.put('a', '1', { ifHeld }),
        client.kv.txn([{ key: 'b', value: '1' }], { ifHeld }),
        client.kv.delete('a', { ifHeld }),
      ];
      const codes = await Promise.all(calls.map((call) => call.then(() => 'ok').catch(({ code }) => code)));
      return [...codes, (await cli('kv', 'put', 'c', '1', ...flag)).code, (await cli('kv', 'txn', '--put', 'd=1', ...flag)).code];
    };

    const former = await client.lock('host:db', {}, async (lock) => {
      expect(await writes(lock)).to.deep.equal(['ok', 'ok', 'ok', 0, 0]);
      return lock;
    });

    expect(await writes(former)).to.deep.equal(['lock_lost', 'lock_lost', 'lock_lost', 5, 5]);
    for (const flag of ['host:', 'host', ':7', '']) expect((await cli('kv', 'put', 'c', '2', '--if-held', flag)).code, flag).to.equal(2);
    expect(await client.kv.put('c', '2', { ifHeld: null as never }).catch(({ code }) => code)).to.equal('invalid_argument');
  });

  it('tell watchers, `lock` and `explain` of the leader that an election has', async () => {
    const watch = client.locks.watch('api');
    expect((await watch.next()).value).to.deep.include({ holders: [] });

    await client.lock('api', { value: 'http://a\u001b', owner: 'a' }, async ({ fence }) => {
      await ask(`PUT ${newTicket('api')}`, { owner: 'b' });
      expect((await watch.next()).value).to.nested.include({ 'holders[0].value': 'http://a\u001b' });
      const shown = await cli('lock', 'api');
      const explained = await cli('explain', 'lock', 'api');
      expect(shown.out).to.match(new RegExp(String.raw`holding +${fence} +a .* http://a\\u001b\nwaiting +- +b `));
      expect(explained.out).to.match(/lock api is held, with 1 waiter\n +a has held it.*\\u001b\n.*\n +b has waited .* at place 1/);
    });

    await watch.return(undefined);
    expect((await cli('lock', 'other')).out).to.equal('other is free\n');
  });

  it('take no missing command for one that has succeeded', async () => {
    for (const args of [['--'], ['--wait', '0s'], ['--watch', '--', 'true']]) expect((await cli('lock', 'x', ...args)).code).to.equal(2);
  });

  it('take no argument away from a command that lacks its --', async () => {
    for (const command of ['true --wait 5s', 'true -o json last', 'true -- -f']) {
      const { code, err } = await cli('lock', 'x', ...command.split(' '));

      expect(code, command).to.equal(2);
      expect(err).to.contain('after --');
    }
  });
});
