import { execFile } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { promisify } from 'node:util';
import { expect } from 'chai';
import { type LocalNode, localNode } from '../../support/api/local-node.ts';
import { fakeNode } from './fake-node.ts';
import { run, runWith } from '../../support/processes/run.ts';

describe('daemon: token revoke --all @slow', () => {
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

  it("names a next command that sends the operator's token to its node, not to the usual endpoint", async () => {
    const dataDir = mkdtempSync(join(tmpdir(), 'quorate-token-'));
    writeFileSync(join(dataDir, 'operator.token'), 'qo_right\n');
    writeFileSync(join(dataDir, 'operator.url'), `${node.base}\n`);
    const balancer = await fakeNode({});
    const { err } = await runBy(await adminBy('qo_right'), 'revoke', '--all');
    const hint = /quorate (token create .*)/.exec(err)?.[1] ?? '';

    const words = hint.split(' ').map((word) => (word === 'DIR' ? dataDir : word));
    const next = await runWith({ env: { QUORATE_ENDPOINTS: balancer.at[1], QUORATE_TOKEN: 'qt_revoked' } }, ...words);
    balancer.stop();
    rmSync(dataDir, { recursive: true });

    expect(next.out, next.err).to.match(/^qt_/);
    expect(balancer.bearers).to.deep.equal([]);
  });

  it("is not needed if the administrator's token is lost: the operator is told of --operator-admin", async () => {
    await adminBy('qo_right');

    const { code, err } = await runBy('qo_right', 'create', '--can', 'admin');

    expect(code).to.equal(7);
    expect(err).to.contain('--operator-admin true');
  });

  it("is not needed after the handbook's replacement of a token, also the second time", async function () {
    this.timeout(30_000);
    const section = /## Replace a client's token[\s\S]*?```sh\n([\s\S]*?)```/;
    const [, recipe = 'false'] = section.exec(readFileSync('docs/operations.md', 'utf8')) ?? [];
    const cwd = mkdtempSync(join(tmpdir(), 'quorate-token-'));
    writeFileSync(join(cwd, 'FILE'), (await runBy('qo_right', 'create', '--can', 'admin', '--id', 'admin')).out);
    const script = [
      `quorate() { "${process.execPath}" "${resolve('bin/quorate.js')}" "$@"; }`,
      'for month in 1 2; do',
      'id=$(cut -d_ -f2 "$QUORATE_TOKEN_FILE")',
      recipe.replace(/revoke \w+/, 'revoke "$id"'),
      'done; cat "$QUORATE_TOKEN_FILE"',
    ];

    const env = { PATH: process.env['PATH'], QUORATE_ENDPOINTS: node.base, QUORATE_TOKEN_FILE: 'FILE', QUORATE_OUTPUT: 'json' };
    const { stdout } = await promisify(execFile)('sh', ['-ec', script.join('\n')], { cwd, env }).finally(() =>
      rmSync(cwd, { recursive: true }),
    );

    expect((await runBy(stdout.trim().split('\n').at(-1) ?? '', 'list', '-o', 'json')).out.match(/"id"/g)).to.have.length(1);
  });

  it('is not what a missing id means, and takes no id', async () => {
    for (const words of [[], ['ci', '--all']]) expect((await runBy('qo_right', 'revoke', ...words)).code).to.equal(2);
  });
});
