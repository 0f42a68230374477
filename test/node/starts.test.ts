import { mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect } from 'chai';
import { filesIn } from '../../src/storage/files.ts';
import { promiseOf } from '../../src/storage/routine.ts';
import { countBoot, markAsOlderCopy, nextBoot } from '../../src/storage/start-files.ts';

/** A start that links. */
async function next(directory: string, unixMs: number): Promise<number> {
  const { boot } = await promiseOf(nextBoot(filesIn(directory), unixMs));
  await promiseOf(countBoot(filesIn(directory), boot));
  return boot;
}

describe('node: the count of starts', () => {
  let directory = '';
  beforeEach(async () => {
    directory = await mkdtemp(join(tmpdir(), 'quorate-boot-'));
  });
  afterEach(() => rm(directory, { recursive: true }));

  it('rises with every start that links', async () => {
    expect([await next(directory, 0), await next(directory, 0), await next(directory, 0)]).to.deep.equal([1, 2, 3]);
    expect(await readFile(join(directory, 'gossip-boot'), 'utf8')).to.equal('3\n');
  });

  it("leaves out a start that reaches no other node, which can't have learned that its files are an older copy", async () => {
    await next(directory, 0);

    const first = await promiseOf(nextBoot(filesIn(directory), 7 * 3_600_000));

    expect(first).to.deep.equal({ boot: 7, lastBoot: 1 });
    expect(await promiseOf(nextBoot(filesIn(directory), 8 * 3_600_000))).to.deep.equal({ boot: 8, lastBoot: 1 });
  });

  it('is higher than before an old copy of the directory was put back', async () => {
    const hours = (count: number): number => (500_000 + count) * 3_600_000;
    await next(directory, hours(0));
    const copy = await readFile(join(directory, 'gossip-boot'));
    const last = await next(directory, hours(20));

    await writeFile(join(directory, 'gossip-boot'), copy);

    expect(await next(directory, hours(21))).to.be.greaterThan(last);
  });

  it('skips the numbers of later starts that others have seen', async () => {
    await next(directory, 0);

    await promiseOf(markAsOlderCopy(filesIn(directory), 7, false));

    expect(await promiseOf(nextBoot(filesIn(directory), 0))).to.deep.equal({ boot: 8, lastBoot: 7 });
  });

  it('leaves numbers for later starts when the clock is far in the future', async () => {
    expect(await next(directory, Number.MAX_SAFE_INTEGER)).to.equal(1_000_000);
  });

  for (const text of ['', '1', 'one\n', '-1\n', '12345678\n', '1\n2\n']) {
    it(`is not guessed when the file holds ${JSON.stringify(text)}`, async () => {
      await writeFile(join(directory, 'gossip-boot'), text);

      const error = await promiseOf(nextBoot(filesIn(directory), 0)).catch((reason: unknown) => reason);

      expect(String(error)).to.include('contain the number of starts').and.to.include('only while the other voters are healthy');
    });
  }
});
