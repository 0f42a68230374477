import { readFileSync } from 'node:fs';
import { expect } from 'chai';
import { type Ended, runWith } from '../../support/processes/run.ts';

/**
 * Parts of the `debug bundle` of five real daemons. They were split 1,2/3,4,5; the leader node-5 was killed and
 * restarted; frames from 1 to 2 were dropped; and the leader node-4 was frozen.
 */
const bundle: { readonly time: string; readonly nodes: readonly Readonly<Record<string, unknown>>[] } = JSON.parse(
  readFileSync(new URL('../../../../test/sim/what-if/incident.txt', import.meta.url), 'utf8'),
);

const importOf = (record: unknown, ...flags: string[]): Promise<Ended> =>
  runWith({ readStdin: () => Promise.resolve(JSON.stringify(record)) }, 'sim', 'import', '-', ...flags);

const stepsOf = ({ out }: Ended): readonly string[] => out.split('\n').filter((line) => line.startsWith('at '));
const faultsOf = (ended: Ended): readonly string[] =>
  stepsOf(ended).flatMap((line) => (line.includes('transfer') ? [] : line.replace(/^at \S+ for \S+ /, '')));

describe('simulator: import of an incident', () => {
  it('finds each fault with its time, and the leader before it', async () => {
    const ended = await importOf(bundle);

    expect(stepsOf(ended)).to.deep.equal([
      'at 4s for 0s transfer node-1',
      'at 6s for 6.149s split node-1 node-2 | node-3 node-4 node-5',
      'at 19.892s for 0s transfer node-5',
      'at 21.892s for 13.373s kill node-5',
      // The machine was overloaded, and node-2 lost node-5 once more while that started.
      'at 35.584s for 0.402s cut node-5 > node-2',
      'at 40.545s for 0s transfer node-4',
      'at 42.545s for 4.869s cut node-1 > node-2',
      'at 52.183s for 0s transfer node-4',
      'at 54.183s for 3.808s pause node-4',
    ]);
    expect(ended.out).to.contain('# Recorded: node-5 leads term 3 from 9.363s.').and.contain('\ndisk 37.');
  });

  it('leaves out older faults on request', async () => {
    expect(faultsOf(await importOf(bundle, '--last', '12s'))).to.deep.equal(['pause node-4']);
  });

  it('takes a silent node without a record for crashed', async () => {
    const nodes = bundle.nodes.with(3, { name: 'node-4', error: 'no answer' });

    expect(faultsOf(await importOf({ ...bundle, nodes })).at(-1)).to.equal('crash node-4');
  });

  it('reads the history of one node', async () => {
    expect(faultsOf(await importOf(bundle.nodes[2]?.['/v1/partition/history']))).to.deep.equal([
      'split node-1 node-2 | node-3 node-4 node-5',
      'kill node-5',
      'crash node-4',
    ]);
  });

  for (const [record, why] of [
    [{ items: [] }, 'no node remembers a lost link'],
    [{ nodes: [] }, 'time: '],
    [7, 'quorate debug bundle'],
  ] as const) {
    it(`rejects ${JSON.stringify(record)}`, async () => {
      const { code, err } = await importOf(record);

      expect(code).to.equal(2);
      expect(err).to.contain(why);
    });
  }
});
