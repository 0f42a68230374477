import { expect } from 'chai';
import { parsePlan } from '../../../sim/plan/plan-text.ts';
import { run } from '../../../sim/run.ts';
import type { Calm, Outages, Relived } from '../../../sim/what-if/cluster.ts';
import { runWith } from '../../support/processes/run.ts';

async function whatIf<T>(text: string, flags: string): Promise<T> {
  const { out, err } = await runWith({ readStdin: () => Promise.resolve(text) }, 'sim', 'what-if', '-o', 'json', ...flags.split(' '));
  expect(err).to.equal('');
  return JSON.parse(out);
}

const measure = (flags: string) => whatIf<{ kill: Outages; crash: Outages; calm: Calm }>('', flags);

describe('simulator: what-if', () => {
  it('waits for the election timeout after a lost machine, and not after a kill', async () => {
    const { kill, crash, calm } = await measure('--heartbeat 200ms --election 3s --rtt 40ms --fsync 10ms --seeds 2 --calm 5s');

    expect(kill.withoutLeaderMs.worst).to.be.within(80, 2000);
    expect(crash.withoutLeaderMs.median).to.be.above(2800);
    expect(crash).to.include({ trials: 2, unrecovered: 0 });
    expect(calm).to.include({ needlessElections: 0, falseAlarmPercent: 0 });
    expect(calm.needlessElectionsPerDayAtMost).to.equal(51_766);
    expect(calm.writeMs.median).to.be.within(50, 130);
  });

  it('counts needless elections on a bad network', async () => {
    const { calm } = await measure('--election 500ms --rtt 80ms --loss 25% --seeds 1 --calm 20s');

    expect(calm.needlessElections).to.be.above(0);
    expect(calm.falseAlarmPercent).to.be.above(0);
  });

  it('shows whether other timeouts would have helped', async () => {
    const text = 'nodes 3\nseconds 5\ntimeouts 200ms 3s\nexact faults\nat 0.1s for 4s crash leader\nexpect writable within 2.5s after 0.2s';

    const found = await whatIf<Record<'asWritten' | 'whatIf', Relived>>(text, '- --election 1s --seeds 1');

    expect([found.asWritten, found.whatIf].map(({ expectations }) => expectations[0]?.held)).to.deep.equal([0, 1]);
    expect(found.asWritten.withoutLeaderMs.median).to.be.above(2800);
    expect(found.whatIf.withoutLeaderMs.median).to.be.below(2500);
  });

  it('says how many faults were left out', async () => {
    const text = 'nodes 3\nseconds 1\nat 0.1s for 0.5s crash n1\nat 0.2s for 0.1s crash n2';

    expect((await whatIf<{ asWritten: Relived }>(text, '- --seeds 1')).asWritten.faultsLeftOut).to.equal(1);
  });

  it('gives a repair its time, also after the end of the scenario', async () => {
    const text = 'nodes 3\nseconds 1\naudit 0.5s\nat 0.9s for 4s corrupt follower';

    expect((await whatIf<{ asWritten: Relived }>(text, '- --seeds 1')).asWritten).to.include({ unrecovered: 0, faultsLeftOut: 0 });
  });
});

describe('simulator: scenarios that expect', () => {
  const head = 'names a b c\nseconds 4\nclients\nexact faults\ntimeouts 100ms 500ms\nat 1.5s transfer b\n';
  const twoDie = 'at 2s for 2s kill a\nat 2.1s for 2s kill c\n';

  for (const [lines, verdict, words] of [
    ['expect leader b at 1.9s\nexpect writable a within 0.1s after 1.8s', 'ok', undefined],
    ['expect leader a at 2s', 'unmet', 'expect leader a at 2s: b leads at 2.00s'],
    [`${twoDie}expect not writable after 2.2s\nexpect not leader`, 'ok', undefined],
    [`${twoDie}expect writable after 2.2s`, 'unmet', 'expect writable within 1s after 2.2s: no write succeeded; b answered no_quorum'],
    ['expect not writable b after 2s', 'unmet', 'expect not writable b within 1s after 2s: b acknowledged a write at 2.00s'],
  ] as const) {
    it(`${lines.split('\n').at(-1)} is ${verdict}`, () => {
      expect(run({ seed: 1, scenario: 'mine', plan: parsePlan(head + lines) })).to.include({ verdict, violation: words });
    });
  }
});
