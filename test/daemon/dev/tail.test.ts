import { expect } from 'chai';
import { appendFileSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { tail } from '../../../daemon/cli/tail.ts';

describe('daemon: the end of a log', () => {
  let folder = '';
  let path = '';
  beforeEach(() => {
    folder = mkdtempSync(join(tmpdir(), 'quorate-tail-'));
    path = join(folder, 'log');
  });
  afterEach(() => rmSync(folder, { recursive: true }));

  async function textOf(lines: number): Promise<string> {
    let text = '';
    for await (const piece of tail(path, { lines, follow: false }, new AbortController().signal)) text += piece;
    return text;
  }

  it('has as many lines as are asked for, whatever their length', async () => {
    const long = 'ä'.repeat(50_000);
    writeFileSync(path, `first\n${long}\nlast\n`);

    expect(await textOf(1)).to.equal('last\n');
    expect(await textOf(2)).to.equal(`${long}\nlast\n`);
    expect(await textOf(9)).to.equal(`first\n${long}\nlast\n`);
    expect(await textOf(0)).to.equal('');
  });

  it('continues with appended lines until it is stopped', async () => {
    const stop = new AbortController();
    writeFileSync(path, 'old\n');

    const pieces: string[] = [];
    for await (const piece of tail(path, { lines: 10, follow: true }, stop.signal)) {
      pieces.push(piece);
      if (pieces.length === 1) appendFileSync(path, 'new\n');
      else stop.abort();
    }

    expect(pieces).to.deep.equal(['old\n', 'new\n']);
  });
});
