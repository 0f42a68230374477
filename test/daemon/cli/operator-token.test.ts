import { mkdtemp, readFile, rm, stat, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect } from 'chai';
import { operatorToken } from '../../../daemon/cli/operator-token.ts';
import { runWith } from '../../support/processes/run.ts';
import { fakeNode } from '../commands/fake-node.ts';

describe("daemon: a node's operator token", () => {
  let directory: string;
  beforeEach(async () => {
    directory = await mkdtemp(join(tmpdir(), 'quorate-token-'));
  });
  afterEach(() => rm(directory, { recursive: true }));

  it('is made once, for the user of the node alone, and again if it was cut off', async () => {
    const path = join(directory, 'operator.token');

    const first = await operatorToken(directory);
    const again = await operatorToken(directory);
    const { mode } = await stat(path);
    await writeFile(path, first.slice(0, 9));
    const repaired = await operatorToken(directory);

    expect(again).to.equal(first);
    expect(mode & 0o777).to.equal(0o600);
    expect(repaired)
      .to.match(/^qo_[\w-]{43}$/)
      .and.not.equal(first);
    expect(await readFile(path, 'utf8')).to.equal(`${repaired}\n`);
  });
});

describe('daemon: a token in the place of its file', () => {
  const secret = 'x'.repeat(43);
  for (const [variable, token, ...words] of [
    ['QUORATE_TOKEN_FILE', `qt_ci_${secret}`, 'status'],
    ['QUORATE_TOKEN_FILE', `qo_${secret}`, 'status'],
    ['QUORATE_JOIN_TOKEN_FILE', `qrt1.${secret}.${secret}`, 'start', '--data-dir', 'unused', '--join', 'http://127.0.0.1:1'],
  ] as const) {
    it(`is not printed: ${variable}=${token.slice(0, 3)}`, async () => {
      const { code, err } = await runWith({ env: { [variable]: token } }, ...words);

      expect(code).to.equal(2);
      expect(err).to.contain("can't be read").and.not.to.contain(secret);
    });
  }
});

describe('daemon: a token that was copied badly', () => {
  it('is sent without the line break at its end', async () => {
    const node = await fakeNode({});

    await runWith({ env: { QUORATE_TOKEN: 'qt_one\n' } }, 'status', ...node.at);
    node.stop();

    expect(node.bearers).to.deep.equal(['Bearer qt_one']);
  });

  it('is wrong usage if no header can hold it, and not a write with an unknown outcome', async () => {
    const { code, err } = await runWith({ env: { QUORATE_TOKEN: 'qt_one\nqt_two' } }, 'kv', 'put', 'a', 'b', '--endpoints', '127.0.0.1:1');

    expect(code).to.equal(2);
    expect(err).to.contain('line break').and.not.to.contain('qt_one');
  });

  it('is not looked for in a data directory if its file is missing', async () => {
    const { err } = await runWith({ env: { QUORATE_TOKEN_FILE: 'missing.token' } }, 'status');

    expect(err).to.contain('QUORATE_TOKEN_FILE').and.not.to.contain('data directory');
  });
});
