import { expect } from 'chai';
import { benchWidth, doorNames, featureNames, marked } from '../../../tools/bench/width/width.ts';
import { executable } from '../../support/processes/executable.ts';

describe('bench width', () => {
  it('gets the right answers of each feature through each door', async () => {
    const context = { executable, interrupt: new AbortController().signal };
    const doorsOf = new Map<string, readonly string[]>();

    await benchWidth(
      { features: featureNames, doors: doorNames, seed: 7 },
      async (costOf) => ({ items: 1, usualMs: await costOf(1), tenfoldMs: 0 }),
      context,
      (feature, costs) =>
        doorsOf.set(
          feature,
          costs.map(({ door }) => door),
        ),
    );

    expect([...doorsOf.keys()]).to.deep.equal(featureNames);
    for (const doors of doorsOf.values()) expect(doors).to.include.members(['typescript', 'python', 'http', 'command']);
    expect(doorsOf.get('tasks')).to.deep.equal(doorNames);
  });

  it('marks a cost that grows by over two times, and one of over three times the best', () => {
    const rows = marked([
      { door: 'typescript', items: 10, usualMs: 1, tenfoldMs: 2 },
      { door: 'python', items: 10, usualMs: 2, tenfoldMs: 6 },
      { door: 'http', items: 10, usualMs: 3, tenfoldMs: 6 },
      { door: 'mcp', items: 10, usualMs: 4, tenfoldMs: 2 },
      { door: 'bridge', items: 10, usualMs: 3, tenfoldMs: 7 },
    ]);

    expect(rows.map(({ marks }) => marks)).to.deep.equal([[], ['GROWS'], [], ['COSTLY'], ['GROWS', 'COSTLY']]);
  });
});
