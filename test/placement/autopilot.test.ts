import { expect } from 'chai';
import { nodeId } from '../../src/core/ids.ts';
import { approves, type Observed, plan, type LeaderView } from '../../src/placement/autopilot.ts';
import type { Layout } from '../../src/placement/layout.ts';
import { defaultPolicy } from '../../src/placement/policy.ts';

type Differences = Readonly<Record<string, Partial<Observed>>>;

const lost = { missedMs: 300_000, healthyMs: 0 };
const restarting = { missedMs: 299_000, healthyMs: 0 };
const inRegions = (a: number, b: number, c: number): Layout => ({ survive: 'region', voters: { a, b, c }, leaders: [] });

/** `a1 b1 | a2`: voters, then spares. The letter is the region, and the digit the zone. */
function viewOf(names: string, differences: Differences = {}, more: Partial<LeaderView> = {}): LeaderView {
  const members = names.split(' | ').flatMap((group, isSpare) =>
    group.split(' ').map(
      (name): Observed => ({
        id: nodeId(name),
        name,
        labels: { region: name.charAt(0), zone: name.charAt(1) },
        role: isSpare === 1 ? 'spare' : 'voter',
        missedMs: 0,
        healthyMs: 30_000,
        isCaughtUp: true,
        changes: 0,
        ...differences[name],
      }),
    ),
  );
  const calm = { servedMs: 60_000, isChanging: false, permit: undefined, split: 'none', calmMs: 30_000, approved: undefined } as const;
  const policy = { ...defaultPolicy, mode: 'act' } as const;
  return { policy, layout: undefined, isGuarded: false, hasGuardLapsed: false, members, leader: nodeId('a1'), ...calm, ...more };
}

function planned(...given: Parameters<typeof viewOf>): string {
  const { reason, exchange } = plan(viewOf(...given));
  return exchange === undefined ? reason : `${reason} ${exchange.old} ${exchange.new}`;
}

describe('placement: autopilot', () => {
  const six = 'a1 a2 b1 b2 c1 c2';
  const layout = inRegions(2, 2, 2);
  const zones: Layout = { survive: 'zone', voters: { a: 3 }, leaders: [] };
  const cases: readonly (readonly [string, string, ...Parameters<typeof viewOf>])[] = [
    ['leaves a healthy cluster alone', 'healthy', `${six} | a3`, {}, { layout }],
    ['takes a spare of the same zone', 'exchange a3 a3x', 'a1 a2 a3 | b3 a4 a3x', { a3: lost }],
    ['but first one that needs no person', 'exchange a3 a4', 'a1 a2 a3 | a4 a3x', { a3: lost, a3x: { needsPeople: true } }],
    ['else one of the same region', 'exchange a3 a4', 'a1 a2 a3 | b3 a4', { a3: lost }],
    ['else one that keeps the layout', 'exchange a3 c2', 'a1 a2 a3 b1 b2 c1 | b3 c2', { a3: lost }, { layout }],
    ['else one whose role has changed less', 'exchange c1 c4', `${six} | c3 c4`, { c1: lost, c3: { changes: 2 } }, { layout }],
    ['takes a spare that was lent, to survive a region', 'exchange a2 a3', `${six} | a3 b3`, { a2: lost, a3: { changes: 2 } }, { layout }],
    [
      'waits for the spare that keeps a region survivable',
      'spare_not_ready',
      `${six} | a3 b3`,
      { a2: lost, a3: { healthyMs: 0 } },
      { layout },
    ],
    ['also while the layout is broken', 'spare_not_ready', 'a1 a2 a3 b1 c1 c2 | b2 c3', { a3: lost, b2: { healthyMs: 0 } }, { layout }],
    ['but not for ever', 'exchange a2 b3', `${six} | a3 b3`, { a2: { missedMs: 600_000 }, a3: { isCaughtUp: false } }, { layout }],
    ['survives a region also without a layout', 'exchange c1 d1', `${six} | a3 d1`, { c1: lost }],
    ['and a zone', 'exchange a3 a4', 'a1 a2 a3 | a1x a4', { a3: lost }],
    ['restores no layout at the cost of a zone', 'layout_broken', 'a1 a2 b1 | a1x', {}, { layout: zones }],
    ['lets a new region stand in for a lost one', 'exchange a2 d1', 'a1 a2 a3 b1 b2 c1 | d1', {}, { layout }],
    ['leaves a voter that restarts, and says what it would do', 'voter_missed a3 a4', 'a1 a2 a3 | a4', { a3: restarting }],
    ['alerts if the only spare is dead', 'no_spare', 'a1 a2 a3 | a4', { a3: lost, a4: lost }],
    ['promotes no learner', 'no_spare', 'a1 a2 a3 | a4', { a3: lost, a4: { role: 'learner' } }],
    ['promotes no spare that is behind', 'spare_not_ready', 'a1 a2 a3 | a4', { a3: lost, a4: { isCaughtUp: false } }],
    ['gives no region a majority', 'region_majority', 'a1 a2 b1 b2 c1 | a3', { c1: lost }, { layout: inRegions(2, 2, 1) }],
    ['also without a layout', 'region_majority', 'a1 b1 c1 | a2', { c1: lost }],
    ['acts with a majority', 'exchange a4 a6', 'a1 a2 a3 a4 a5 | a6', { a4: lost, a5: lost }],
    ["needs a certificate's quorum if guarded", 'no_quorum', 'a1 a2 a3 a4 a5 | a6', { a4: lost, a5: lost }, { isGuarded: true }],
    ['seats no spare once the guard has lapsed', 'guard_lapsed a3 a4', 'a1 a2 a3 | a4', { a3: lost }, { hasGuardLapsed: true }],
    ['stops at the third change of a role', 'too_many_changes', 'a1 a2 a3 | a4', { a3: { ...lost, changes: 2 } }],
    ['restores the layout, and spares the leader', 'exchange a2 c2', 'a1 a2 a3 b1 b2 c1 | c2', {}, { layout }],
    ['but only with a stable spare', 'layout_broken', 'a1 a2 a3 b1 b2 c1 | c2', { c2: { healthyMs: 29_000 } }, { layout }],
    ['and not while a voter restarts', 'voter_missed a3 c2', 'a1 a2 a3 b1 b2 c1 | c2', { a3: restarting }, { layout }],
    ['spreads the voters over the zones again', 'exchange a1x a3', 'a1 a1x a2 | a2x a3', {}, { layout: zones }],
    ['also if two zones have half each', 'exchange a1x a3', 'a1 a1x a2 a2x | a3 a4', {}, { layout: { ...zones, voters: { a: 4 } } }],
  ];
  for (const [title, expected, ...view] of cases) it(title, () => void expect(planned(...view)).to.equal(expected));

  it('waits for everything that could make its view wrong, and says what it would do', () => {
    const holds: readonly (readonly [string, Partial<LeaderView>])[] = [
      ['new_leader', { servedMs: 59_000 }],
      ['change_pending', { isChanging: true }],
      ['permit', { permit: 'a2' }],
      ['split', { split: 'flapping' }],
      ['split', { split: 'simplex' }],
      ['split', { split: 'partial' }],
      ['split', { calmMs: 29_000 }],
      ['advise', { policy: defaultPolicy }],
      ['exchange', { split: 'complete' }],
    ];

    for (const [reason, more] of holds) expect(planned('a1 a2 a3 | a4', { a3: lost }, more)).to.equal(`${reason} a3 a4`);
  });

  it('makes an approved exchange although the voter is back, because the epoch has no other successor', () => {
    const approved = { old: nodeId('a3'), new: nodeId('a5') };

    expect(planned('a1 a2 a3 a4 | a5', {}, { approved, servedMs: 0 })).to.equal('exchange a3 a5');
    expect(planned('a1 a2 a3 a4 | a5', {}, { approved, policy: { ...defaultPolicy, mode: 'off' } })).to.equal('off');
  });

  it('lets a member approve the exchange of a voter that it has missed, or one that restores the layout, and no other', () => {
    const isApproved = (old: string, spare: string, differences: Differences = {}, more: Partial<LeaderView> = {}): boolean =>
      approves(viewOf('a1 a2 a3 b1 b2 c1 | a4 b3 c2', differences, { layout, ...more }), { old: nodeId(old), new: nodeId(spare) });

    expect([isApproved('b1', 'b3', { b1: lost }), isApproved('a2', 'c2')]).to.deep.equal([true, true]);
    expect([
      isApproved('b1', 'b3', { b1: restarting }),
      isApproved('b1', 'c2'),
      isApproved('b1', 'a4', { b1: lost }),
      isApproved('b1', 'b3', { b1: lost, b3: { role: 'learner' } }),
      isApproved('b1', 'b3', { b1: lost }, { policy: defaultPolicy }),
    ]).not.to.include(true);
  });
});
