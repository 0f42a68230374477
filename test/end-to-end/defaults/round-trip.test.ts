import { inspect, isDeepStrictEqual } from 'node:util';
import { expect } from 'chai';
import { firstSeed } from '../../support/seeds.ts';
import { entries } from './entries.ts';
import { type Exit, handlers, type Kept, readers } from './exits.ts';
import { drawSamples } from './samples.ts';
import { Stage } from './stage.ts';

/** Values for each door. Each door draws others. */
const count = Number(process.env['SAMPLES'] ?? 16);
const workers = Object.keys(handlers);

describe('end to end: a value arrives as it was given, or is refused at its entry', function () {
  this.timeout(600_000);
  let stage: Stage;
  const kept: (Kept & { readonly forms: readonly unknown[] })[] = [];

  before(async () => {
    stage = await Stage.up();
  });

  after(() => stage.down());

  for (const [door, [name, { place, canState, put, formsOf }]] of Object.entries(entries).entries())
    it(`takes every plain value as ${name}`, async () => {
      const samples = (await drawSamples(count, 100 * firstSeed + door)).filter(({ value }) => canState(value));
      // The only row of a batch has such an id.
      const all = samples.map((sample, at) => ({ ...sample, id: `${name}.${at}-1`, type: workers[at % workers.length] ?? '' }));

      const accepted = await put(stage, all);

      for (const { id, type, value } of all.filter((_, at) => accepted[at]))
        kept.push({ id, type, place, forms: formsOf?.(value) ?? [value] });
      expect(accepted).to.include(true);
      expect(all.filter(({ is }, at) => is === 'plain' && !accepted[at])).to.deep.equal([]);
    });

  async function expectAllEqual({ canRead, read }: Exit): Promise<void> {
    const all = kept.filter(canRead);

    const values = await read(stage, all);

    const changed = all.flatMap(({ id, forms }, at) =>
      forms.some((form) => isDeepStrictEqual(form, values[at])) ? [] : `${id}: ${inspect(forms[0])} became ${inspect(values[at])}`,
    );
    expect(all).to.have.length.above(0);
    expect(changed).to.deep.equal([]);
  }

  describe('after a crash', () => {
    before(async () => {
      await stage.stopWorkers();
      await stage.restart();
    });

    for (const [name, exit] of Object.entries(readers)) it(`shows each value by ${name}`, () => expectAllEqual(exit));
  });

  describe('after a plain backup and its restore', () => {
    before(() => stage.restoreBackup());

    for (const [name, exit] of Object.entries(readers)) it(`shows each value by ${name}`, () => expectAllEqual(exit));
    for (const [name, exit] of Object.entries(handlers)) it(`hands each value to a worker of ${name}`, () => expectAllEqual(exit));
  });
});
