import { expect } from 'chai';
import { describeLine } from '../../../sim/plan/lines.ts';
import { parseScenario } from '../../../sim/plan/plan-text.ts';
import { run } from '../../../sim/run.ts';

const played = (text: string) => run({ seed: 2, scenario: 'test', plan: parseScenario(`nodes 3\nseconds 2\nclients\n${text}`) });

describe('sim: lines of a scenario that have no effect', () => {
  for (const [line, why] of [
    ['at 30s for 10s split n1 | n2 n3', 'it begins at 30s, and the scenario ends at 2s'],
    ['every 6s for 3s split n1 | n2 n3', 'it begins at 6s, and the scenario ends at 2s'],
    ['at 2s for 1s shatter', 'it begins at 2s, and the scenario ends at 2s'],
    ['at 1s split n1 | n2 n3', 'it lasts no time'],
    ['at 1s for 1s cut n1 > n1', 'it found no node or link'],
    ['on hand-over kill it', 'its event (hand-over) did not come'],
    ['at 1.5s for 0.4s ambush 3 frames', 'its event (election) did not come'],
    ['at 2.5s for 1s restore n1 from 1s ago', 'it begins at 2.5s'],
  ] as const)
    it(`is not ok with only \`${line}\` @slow`, () => {
      const { verdict, violation } = played(line);

      expect(verdict).to.equal('unmet');
      expect(violation).to.contain(`line 4 (${line}) had no effect: ${why}`);
    });

  it('names skipped faults and replaced settings in a run that is ok @slow', () => {
    const { verdict, ineffective } = played('seconds 3\nat 1s for 1.2s crash n1\nevery 1.3s for 0.1s crash n2');

    expect(verdict).to.equal('ok');
    expect(ineffective.map(describeLine)).to.deep.equal([
      'line 2 (seconds 2) had no effect: line 4 replaces it',
      'line 6 (every 1.3s for 0.1s crash n2) had no effect 1 of 2 times: it was skipped, because the cluster might not have survived it; the line `exact faults` forces it',
    ]);
  });

  it('is ok without any fault', () => {
    expect(played('')).to.deep.include({ verdict: 'ok', ineffective: [] });
  });
});
