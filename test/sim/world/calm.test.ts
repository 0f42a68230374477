import { expect } from 'chai';
import { parsePlan } from '../../../sim/plan/plan-text.ts';
import { run } from '../../../sim/run.ts';
import { Violation } from '../../../sim/violation.ts';
import { useAgain } from '../../../sim/world/still-usable.ts';
import { World } from '../../../sim/world/world.ts';

describe('a world that is never calm @slow', () => {
  const plan = parsePlan(
    'nodes 3\nseconds 3\nnetwork delay 0.2..1ms loss 1%\nclients writers 0 readers 0 agents 2\nat 1s for 1s crash leader',
  );

  it('counts no evaluation of the invariants that its faults excuse', () => {
    // A run whose last tasks take 5 s after the healing does become calm.
    const runs = [1, 2, 3, 4, 5, 6, 7, 8].map((seed) => run({ seed, scenario: 'lossy', plan }));
    const { verdict, evaluations } = runs.find(({ healMs = Infinity }) => healMs < 5000) ?? {};

    expect(verdict).to.equal('ok');
    expect(evaluations).to.include({
      'attempts-are-tried': 0,
      'no-warning-without-a-fault': 0,
      'starts-in-time': 0,
      'winners-are-followed': 0,
    });
  });

  it('evaluates them in the calm after the healing', () => {
    const { verdict, evaluations, counts } = run({ seed: 1, scenario: 'lossy', plan: { ...plan, calmMs: 8000 } });

    expect(verdict).to.equal('ok');
    expect(counts.completions).to.be.above(run({ seed: 1, scenario: 'lossy', plan }).counts.completions + 8);
    for (const name of ['no-warning-without-a-fault', 'winners-are-followed']) expect(evaluations[name], name).to.be.above(0);
  });

  it('notices that a task finds no agent after it has healed', () => {
    const world = new World({ seed: 1, plan: { ...plan, watch: 'off' } });
    world.start();
    world.heal(world.indices);
    world.runUntil(3_000_000);
    for (const { replica } of world.machines) if (replica !== undefined) replica.leadership.schedule = () => {};

    expect(() => useAgain(world, true)).to.throw(Violation, "can't finish a task");
  });

  it('times the heal that follows the faults, also if a core heals first', () => {
    const split = parsePlan('nodes 3\nseconds 3\nclients writers 0 readers 0 agents 0\nat 1s for 5s split n1 | others');

    // With the second seed a core heals first.
    for (const seed of [8, 9]) expect(run({ seed, scenario: 'split', plan: split }).evaluations['heals-in-time']).to.be.above(0);
  });

  it('notices a session that is left after it has healed', () => {
    const world = new World({ seed: 1, plan: { ...plan, watch: 'off' } });
    world.start();
    world.heal(world.indices);
    world.runUntil(3_000_000);
    const session = { op: 'PutKey', key: 'k', value: '', ifVersion: undefined, ttlMs: 60_000 } as const;
    world.replica(0)?.requests.submit(session, undefined, undefined, () => {});
    world.runUntil(3_500_000);

    expect(() => useAgain(world, true)).to.throw(Violation, "can't end its sessions: k is still there");
  });
});

describe('a slow world without faults @slow', () => {
  for (const line of [
    'network delay 250..300ms',
    'network delay 600..700ms',
    'network delay 1500..1600ms\ntimeouts heartbeat 1s election 10s',
  ])
    it(`passes: ${line.replace('\n', ', ')}`, () => {
      const plan = parsePlan(`nodes 3\nseconds 1\nclients\n${line}`);

      expect(run({ seed: 1, scenario: 'slow', plan })).to.include({ verdict: 'ok', violation: undefined });
    });
});
