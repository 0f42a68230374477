import { execFileSync } from 'node:child_process';
import { tmpdir } from 'node:os';
import { expect } from 'chai';
import { drawPlan } from '../../../sim/plan/draw-plan.ts';
import { drawRegionsPlan } from '../../../sim/plan/draw-regions.ts';
import { calmPlan } from '../../../sim/plan/plan.ts';
import { run, type RunResult } from '../../../sim/run.ts';
import { World } from '../../../sim/world/world.ts';

const random = (seed: number, nodes: number, faultyMs: number): RunResult =>
  run({ seed, scenario: 'random', plan: drawPlan(seed, nodes, faultyMs) });

describe('simulator', () => {
  it('replays a seed event by event, also in another process under other circumstances', () => {
    // With people, who use promises.
    const here = random(12, 3, 5_000);
    expect(here.counts.errandsBegun).to.be.greaterThan(0);
    const modules = [new URL('../../../sim/run.js', import.meta.url), new URL('../../../sim/plan/draw-plan.js', import.meta.url)];
    const [runner, plans] = modules.map(({ href }) => JSON.stringify(href));
    const program = [
      `const { run } = await import(${runner});`,
      `const { drawPlan } = await import(${plans});`,
      "setImmediate(() => console.log(run({ seed: 12, scenario: 'random', plan: drawPlan(12, 3, 5000) }).traceHash));",
    ].join('\n');
    const circumstances = [
      { flags: ['--stack-size=2000', '--max-lazy'], cwd: tmpdir(), env: { TZ: 'Asia/Tokyo', LC_ALL: 'C', QUORATE_LOG_LEVEL: 'debug' } },
      {
        flags: ['--no-opt', '--random-seed=7'],
        cwd: '/',
        env: { TZ: 'America/St_Johns', LC_ALL: 'tr_TR.UTF-8', QUORATE_LOG_LEVEL: 'error' },
      },
    ];

    const there = circumstances.map(({ flags, cwd, env }) =>
      execFileSync(process.execPath, [...flags, '--input-type=module', '-e', program], {
        cwd,
        env: { ...process.env, ...env },
        encoding: 'utf8',
      }).trim(),
    );

    expect(there).to.deep.equal(circumstances.map(() => here.traceHash));
  });

  it('tells different seeds apart', () => {
    const one = random(1, 3, 2_000);
    const two = random(2, 3, 2_000);

    expect(one.traceHash).not.to.equal(two.traceHash);
  });

  it('follows a vote into an epoch with a voter that never knew its first id', () => {
    const { verdict, violation } = run({ seed: 8542, scenario: 'regions', plan: drawRegionsPlan(8542, 10_000) });

    expect(verdict, violation).to.equal('ok');
  });

  it('opens a vote again if its node restarts before it has answered', () => {
    const { verdict, violation } = run({ seed: 20_319, scenario: 'regions', plan: drawRegionsPlan(20_319, 10_000) });

    expect(verdict, violation).to.equal('ok');
  });

  it('compares the states of all nodes as often as it is told to', () => {
    const world = new World({ seed: 3, plan: { ...calmPlan, nodes: 3, founders: 3, auditMs: 4000 } });
    world.start();

    world.runUntil(8_000_000);

    const results = world.indices.map((node) => world.replica(node)?.divergence.audit.result());
    for (const result of results) expect(result?.equal.length ?? 0).to.be.greaterThan(0);
    expect(new Set(results.map((result) => result?.differing.length))).to.deep.equal(new Set([0]));
  });

  it('elects within two election timeouts after the leader is killed', () => {
    const world = new World({
      seed: 3,
      plan: { ...calmPlan, nodes: 3, founders: 3, snapshotBytes: 1_000_000 },
    });
    world.start();
    world.runUntil(5_000_000);
    const leader = [0, 1, 2].find((i) => world.replica(i)?.isServing === true);
    expect(leader).not.to.equal(undefined);

    world.machine(leader ?? 0).crash();
    world.runUntil(7_000_000);

    expect([0, 1, 2].some((i) => world.replica(i)?.isServing === true)).to.equal(true);
  });

  it('ambushes no new leader once all faults have ended', () => {
    const world = new World({ seed: 3, plan: { ...calmPlan, nodes: 3, founders: 3, snapshotBytes: 1_000_000 } });
    const ambushed: number[] = [];
    world.onElected = (leader) => ambushed.push(leader);
    world.start();
    world.runUntil(5_000_000);
    expect(ambushed).to.have.length(1);

    world.heal(world.indices);
    world.machine(world.leader ?? 0).crash();
    world.runUntil(7_000_000);

    expect(world.leader).not.to.be.oneOf([...ambushed, undefined]);
    expect(ambushed).to.have.length(1);
  });

  it('has another leader within a second when the leader hears no node and all nodes hear it', () => {
    for (let seed = 1; seed <= 4; seed++) {
      const world = new World({ seed, plan: { ...calmPlan, nodes: 5, founders: 5, snapshotBytes: 1_000_000 } });
      world.start();
      world.runUntil(5_000_000 + 77_000 * seed);
      const deaf = world.leader ?? 0;

      for (const node of world.indices) if (node !== deaf) world.cut(node, deaf);
      world.runUntil(6_000_000 + 77_000 * seed);

      expect(world.leader, `seed ${seed}`).to.not.be.oneOf([deaf, undefined]);
    }
  });

  it('leaves leadership to the best connected voter that is left, when links are lost and then the leader is', () => {
    const near = [0, 3, 4];
    const far = [5, 6];
    let direct = 0;
    for (let seed = 1; seed <= 8; seed++) {
      const world = new World({ seed, plan: { ...calmPlan, nodes: 7, founders: 7, snapshotBytes: 1_000_000 } });
      world.start();
      world.runUntil(5_000_000);
      world.noteFault(15_000);
      // Only nodes 1 and 2 hear all others. Each near node still hears a majority without one of them.
      for (const a of near) for (const b of far) for (const [from, to] of [[a, b] as const, [b, a] as const]) world.cut(from, to);
      world.runUntil(15_000_000);
      const first = world.leader ?? -1;
      expect([1, 2], `seed ${seed}`).to.include(first);

      const elected: number[] = [];
      world.onElected = (node) => elected.push(node);
      world.machine(first).crash();
      world.runUntil(20_000_000);

      expect(elected.at(-1), `seed ${seed}`).to.equal(first === 1 ? 2 : 1);
      direct += Number(elected.length === 1);
    }
    // A worse-connected candidate may be faster now and then; it then hands over.
    expect(direct).to.be.at.least(6);
  });

  it('prints every frame, message and command with its result, and is the same run', () => {
    const lines: string[] = [];
    const options = { seed: 3, scenario: 'random', plan: drawPlan(3, 3, 3000) };

    const told = run({ ...options, onLine: (line) => lines.push(line) });

    expect(told.traceHash).to.equal(run(options).traceHash);
    for (const form of [
      /^ +\d+\.\d{3} ms {2}n\d {2}frame of \d+ bytes from n\d$/,
      / n\d {2}AppendEntries from n\d \{.*"prevLogIndex":\d+/,
      / n\d {2}command \d+ \{"op":"PutKey",.*\} \{"ok":true,/,
    ])
      expect(
        lines.some((line) => form.test(line)),
        String(form),
      ).to.equal(true);
  });

  it("tells the steps of every node's Raft for validation against a specification, and is the same run", () => {
    const lines: string[] = [];
    const options = { seed: 3, scenario: 'random', plan: drawPlan(3, 3, 3000) };

    const told = run({ ...options, onTla: (line) => lines.push(line) });

    const events = lines.map((line) => (JSON.parse(line) as { event: { name: string; nid: string; state: { term: number } } }).event);
    expect(told.traceHash).to.equal(run(options).traceHash);
    expect(new Set(events.map(({ name }) => name))).to.include.members([
      'InitState',
      'BecomeLeader',
      'ReceiveAppendEntries',
      'Replicate',
      'Commit',
    ]);
    for (const { name, state } of events) if (name !== 'InitState') expect(state.term).to.be.greaterThan(-1);
  });
});
