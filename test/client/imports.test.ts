import { readFileSync } from 'node:fs';
import { expect } from 'chai';

/** The packages that a built file of `src` imports, itself or through others. */
function packagesOf(entry: string, ending: '.js' | '.d.ts'): readonly string[] {
  const files = new Set([new URL(`../../src/${entry}${ending}`, import.meta.url).href]);
  const packages = new Set<string>();
  for (const file of files)
    for (const [, name = ''] of readFileSync(new URL(file), 'utf8').matchAll(/\b(?:from |import |import\()['"]([\w@./:-]+)['"]/g)) {
      if (name.startsWith('.')) files.add(new URL(name.replace(/\.[jt]s$/, ending), file).href);
      else packages.add(name);
    }
  return [...packages];
}

const ofNodes = /level|fastify|libp2p/;

describe('client: the imports of the entry `quorate`', () => {
  it('has types that need nothing of level, fastify or libp2p', () => {
    expect(packagesOf('quorate', '.d.ts').filter((name) => ofNodes.test(name))).to.deep.equal([]);
  });

  it('loads none of these, nor zod or multiformats', () => {
    expect(packagesOf('quorate', '.js').filter((name) => ofNodes.test(name) || /^(zod|multiformats)/.test(name))).to.deep.equal([]);
  });

  it('would notice them behind other files', () => {
    expect(packagesOf('api/routes/tasks', '.d.ts')).to.include('fastify');
    expect(packagesOf('index', '.js')).to.include.members(['level', 'fastify', 'libp2p', 'zod']);
  });
});
