import { readFileSync } from 'node:fs';
import { expect } from 'chai';

const sourceOf = (file: string): string => readFileSync(new URL(`../../../src/client/${file}`, import.meta.url), 'utf8');

/** The names of the client's types for what a node answers. */
function exportedRecords(): readonly string[] {
  const index = sourceOf('index.ts');
  const whole = [...index.matchAll(/^export type \* from '(.+)'/gm)].map(([, file = '']) => sourceOf(file));
  const declared = whole.flatMap((text) => text.match(/(?<=^export (?:interface|type) )\w+/gm) ?? []);
  return [...(index.match(/\w+/g) ?? []), ...declared].filter((name) => /^[A-Z]\w*(Record|Answer)$/.test(name));
}

describe('client: contract-check.ts', () => {
  it('compares each exported record with its schema', () => {
    const checked = sourceOf('contract-check.ts').match(/(?<=Drift<Answer<typeof \w+>[^,]*, )\w+/g) ?? [];

    expect(exportedRecords()).to.include.members(['LockRecord', 'TaskRecord']);
    expect(exportedRecords().filter((name) => !checked.some((each) => each === name))).to.deep.equal([]);
  });
});
