import { mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { cachedDataVersionTag } from 'node:v8';
import { expect } from 'chai';
import { cachedScript } from '../../../daemon/cli/code-cache.ts';

describe('daemon: the cache of compiled code', () => {
  let folder: string;
  let url: URL;
  let cache: string;

  beforeEach(() => {
    folder = mkdtempSync(join(tmpdir(), 'quorate-'));
    url = pathToFileURL(join(folder, 'a.js'));
    cache = join(folder, `a.js.${cachedDataVersionTag()}.cache`);
    writeFileSync(url, '"one"');
  });
  afterEach(() => rmSync(folder, { recursive: true }));

  const run = (): readonly unknown[] => {
    const { script, isCached, save } = cachedScript(url);
    save();
    return [script.runInThisContext(), isCached];
  };

  it('serves the next run', () => {
    expect([run(), run()]).to.deep.equal([
      ['one', false],
      ['one', true],
    ]);
  });

  it('is replaced if the script has changed, though not its length', () => {
    run();

    writeFileSync(url, '"two"');

    expect([run(), run()]).to.deep.equal([
      ['two', false],
      ['two', true],
    ]);
  });

  it('is not used if a byte of it is changed, or its end is missing', () => {
    run();
    const good = readFileSync(cache);

    for (const bad of [good.map((byte, at) => (at === good.length - 9 ? byte ^ 1 : byte)), good.subarray(0, -1), good.subarray(0, 2)]) {
      writeFileSync(cache, bad);

      expect(run()).to.deep.equal(['one', false]);
    }
  });

  it("is left out without a trace if it can't be written", () => {
    mkdirSync(cache);

    expect(run()).to.deep.equal(['one', false]);
    expect(readdirSync(folder)).to.have.length(2);
  });

  it('keeps characters beyond ASCII', () => {
    writeFileSync(url, '"…"');

    expect(run()).to.deep.equal(['…', false]);
  });
});
