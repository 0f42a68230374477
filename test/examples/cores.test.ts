import { execFileSync } from 'node:child_process';
import { readdirSync, readFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { expect } from 'chai';

const pathOf = (path: string): string => fileURLToPath(new URL(`../../../${path}`, import.meta.url));
const textOf = (path: string): string => readFileSync(pathOf(path), 'utf8');

for (const core of ['raft', 'byzantine', 'gossip', 'registry', 'partition'])
  describe(`the README of src/${core}`, () => {
    const readme = textOf(`src/${core}/README.md`);
    const folders = (core === 'partition' ? [core, 'detector'] : [core]).map((folder) => `src/${folder}`);

    it('shows what its example of under 100 lines prints @slow', () => {
      const printed = execFileSync(process.execPath, [pathOf(`dist/examples/cores/${core}.js`)], { encoding: 'utf8' });

      expect(printed).to.equal(/^```text\n([^`]*)```/m.exec(readme)?.[1]);
      expect(textOf(`examples/cores/${core}.ts`).split('\n')).to.have.length.below(100);
    });

    it('names every file and folder of the core', () => {
      const names = folders.flatMap((folder) => readdirSync(pathOf(folder))).filter((name) => name !== 'README.md');

      expect(names.filter((name) => !readme.includes(`\`${name}`))).to.deep.equal([]);
    });

    it('names only private methods that the core has', () => {
      const files = folders.flatMap((folder) =>
        readdirSync(pathOf(folder), { recursive: true, encoding: 'utf8' }).map((name) => `${folder}/${name}`),
      );
      const source = files
        .filter((name) => name.endsWith('.ts'))
        .map(textOf)
        .join('');
      const named = readme.match(/#\w+(?=`)/g) ?? [];

      expect(named).to.not.be.empty;
      expect(named.filter((method) => !source.includes(`${method}(`))).to.deep.equal([]);
    });
  });
