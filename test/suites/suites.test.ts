import { readdirSync, readFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { expect } from 'chai';

interface Suite {
  readonly spec: readonly string[];
  readonly grep?: string;
}

const root = fileURLToPath(new URL('../../..', import.meta.url));
const load = (file: string): unknown => createRequire(import.meta.url)(join(root, file));
const textOf = (file: string): string => readFileSync(join(root, file), 'utf8');
const { scripts } = load('package.json') as { scripts: Readonly<Record<string, string>> };
const sources = readdirSync(join(root, 'test'), { recursive: true, encoding: 'utf8' }).filter((name) => name.endsWith('.ts'));

/** The scripts that a shell's text runs. */
const scriptsIn = (text = ''): readonly string[] => text.match(/(?<=npm (?:run )?)test[\w:]*/g) ?? [];

/** The configurations of mocha that a shell's text runs. */
const suitesIn = (text = ''): readonly Suite[] =>
  scriptsIn(text)
    .flatMap((name) => (name === 'test' ? '.mocharc.cjs' : (/--config (\S+)/.exec(scripts[name] ?? '')?.[1] ?? [])))
    .map((file) => load(file) as Suite);

describe('the suites', () => {
  for (const [name, titles] of [
    ['.ci/run', ['a test', 'a @slow test']],
    ['.ci/all', ['a test', 'a @slow test', 'a @slow test @soak']],
  ] as const)
    it(`of ${name} run each test of each test file exactly once`, () => {
      const suites = suitesIn(textOf(name));
      const files = sources.filter((file) => file.endsWith('.test.ts')).map((file) => `dist/test/${file.replace(/ts$/, 'js')}`);
      const runsOf = (file: string, title: string): number =>
        suites.filter(({ spec, grep = '' }) => spec.includes(file) && new RegExp(grep).test(title)).length;

      expect(files).to.include('dist/test/suites/suites.test.js');
      expect(files.filter((file) => titles.some((title) => runsOf(file, title) !== 1))).to.deep.equal([]);
    });

  it('leave out no tests in a file of another name', () => {
    const withTests = sources.filter((file) => /^\s*describe\(/m.test(textOf(`test/${file}`)));
    // A file that exports its tests is called by others, or else knip reports it.
    const entries = withTests.filter((file) => !file.endsWith('.test.ts') && !/^export /m.test(textOf(`test/${file}`)));
    const ofOwnScripts = /^((agents|deploy|references)\/[\w-]+\.suite|releases\/promises)\.ts$/;

    expect(entries.filter((file) => !ofOwnScripts.test(file))).to.deep.equal([]);
  });

  it('are all in test:all', () => {
    expect(Object.keys(scripts).filter((name) => name.startsWith('test'))).to.have.members([
      'test:all',
      // A part of test:sim and test:cluster.
      'test:long',
      // It measures the tests of a folder, and has no verdict.
      'test:mutation',
      ...scriptsIn(textOf('.ci/all').replace(/^#.*/gm, '')),
    ]);
  });
});
