import { rmSync } from 'node:fs';
import { expect } from 'chai';
import { type LocalNode, localNode } from '../../../support/api/local-node.ts';
import { until } from '../../../support/polling.ts';
import { run, runWith } from '../../../support/processes/run.ts';

describe('agent run: the log of the worker @slow', () => {
  let node: LocalNode;
  before(async () => {
    node = await localNode();
  });
  after(() => node.stop());

  it('says that a task failed whose output is too long', async () => {
    const at = ['--endpoints', node.base];
    const stop = new AbortController();
    let log = '';
    const parts = { interrupt: stop.signal, env: { PATH: process.env['PATH'] }, err: (text: string) => void (log += text) };
    const worker = runWith(parts, 'agent', 'run', '--id', 'a', '--capabilities', 'x', '--exec', 'head -c 300000 /dev/zero', ...at);

    await run('task', 'submit', 'any', '--id', 'long', '--requires', 'x', ...at);
    await until(`the end of the task in ${log}`, () => (log.includes('task long') ? true : undefined));
    stop.abort();
    await worker;

    expect(log).to.contain('task long  attempt 1  failed: the result is');
    rmSync(/The output is on \S+ in (.*)/.exec(log)?.[1] ?? '');
  });
});

describe('agent run: tokens @slow', () => {
  let node: LocalNode;
  let at: readonly string[] = [];
  let admin = '';
  const create = async (token: string, scope: string, ...flags: string[]): Promise<string> =>
    (await run('token', 'create', '--can', scope, ...flags, ...at, token)).out.trim();
  before(async () => {
    node = await localNode({ asksTokens: true, operatorToken: 'qo_first' });
    at = ['--endpoints', node.base, '--token'];
    admin = await create('qo_first', 'admin');
  });
  after(() => node.stop());

  it('passes no join token on to its commands', async () => {
    const stop = new AbortController();
    const env = { PATH: process.env['PATH'], QUORATE_JOIN_TOKEN: 'hush', QUORATE_JOIN_TOKEN_FILE: 'hush' };
    const worker = runWith(
      { interrupt: stop.signal, env },
      'agent',
      'run',
      '--id',
      'e',
      '--capabilities',
      'e',
      '--exec',
      'env',
      ...at,
      admin,
    );

    const { out } = await run('task', 'submit', 'any', '--requires', 'e', '--wait', ...at, admin);
    stop.abort();
    await worker;

    expect(out).to.contain('PATH=').and.not.to.contain('hush');
  });

  it('needs no scope but work, and ends if the cluster refuses the token', async () => {
    const worker = ['agent', 'run', '--id', 'a', '--capabilities', 'x', '--exec', 'cat'];
    const stop = new AbortController();
    let log = '';
    const err = (text: string): void => {
      log += text;
      if (log.includes('registered')) stop.abort();
    };

    await runWith({ interrupt: stop.signal, err }, ...worker, ...at, await create(admin, 'work'));
    const refused = await run(...worker, ...at, await create(admin, 'submit'));

    expect(log).to.contain('agent a registered');
    expect(refused).to.include({ code: 7 });
    expect(refused.err).to.contain('needs the scope work').and.to.contain('quorate token create');
  });

  it('ends once its token is revoked', async () => {
    const token = await create(admin, 'work', '--id', 'short');
    let log = '';
    const err = (text: string): void => void (log += text);

    const worker = runWith({ err }, 'agent', 'run', '--id', 'b', '--capabilities', 'x', '--exec', 'cat', ...at, token);
    await until('the agent to be registered', () => (log.includes('registered') ? true : undefined));
    await run('token', 'revoke', 'short', ...at, admin);

    expect(await worker).to.include({ code: 7 });
    expect(log).to.contain('revoked or expired');
  });
});
