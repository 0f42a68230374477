import { expect } from 'chai';
import { calmPlan } from '../../sim/plan/plan.ts';
import { World } from '../../sim/world/world.ts';
import { defined } from '../../src/core/assert.ts';
import { Replica } from '../../src/replica/replica.ts';
import type { Command } from '../../src/state/commands.ts';
import { ClusterState } from '../../src/state/state.ts';
import { floorVersion } from '../../src/state/versions.ts';
import { emptyDisk, MemoryStore } from '../../src/storage/memory-store.ts';
import { surroundingsOf } from './support.ts';

const putKey = (key: string, ttlMs?: number): Command => ({ op: 'PutKey', key, value: '', ifVersion: undefined, ttlMs });

/** The only voter of a cluster, which has just become the leader. Its log has these commands of an old state version. */
function leaderAfter(version: number, commands: readonly Command[], knownVersion?: number) {
  const jobs: (() => void)[] = [];
  let nowMs = 0;
  const disk = new MemoryStore(emptyDisk, (job) => void jobs.push(job));
  const clock = { monotonicMs: () => nowMs, unixMs: () => 1e12 + nowMs };
  const { options, ports } = surroundingsOf({ store: disk, clock, defer: (job) => void jobs.push(job) });
  const leader = new Replica({ ...options, knownVersion }, ports, disk.state, new ClusterState({}, version));
  const pass = (ms: number): void => {
    for (const endMs = nowMs + ms; nowMs < endMs; nowMs += 25) {
      leader.tick();
      while (jobs.length > 0) jobs.shift()?.();
    }
  };
  for (const command of commands) leader.requests.queues.pipeline.submit(command, undefined, Infinity, () => {});
  pass(10_000);
  return { leader, pass };
}

describe('replica: below the floor', () => {
  it('takes no command, and lets no time to live end', () => {
    const { leader, pass } = leaderAfter(5, [putKey('old', 1000)], 5);
    const answers: unknown[] = [];

    leader.requests.submit(putKey('new'), undefined, undefined, (answer) => answers.push(answer));
    pass(5000);

    expect(answers).to.containSubset([{ failure: { code: 'unavailable' } }]);
    expect(['old', 'new'].filter((key) => leader.state.keys.get(key) !== undefined)).to.deep.equal(['old']);
  });

  it('keeps a secret in clear text from auditors, because they would need no vote', () => {
    const { leader } = leaderAfter(1, [{ op: 'PutSecret', name: 'db', value: 'hush' }], 1);

    const text = leader.divergence.trail(0).entries.map(({ data }) => Buffer.from(data).toString('latin1'));

    expect(leader.state.secrets.size).to.equal(1);
    expect(text.join()).not.to.contain('hush');
  });

  for (let version = 1; version < floorVersion; version++)
    it(`state version ${version} rises to the floor when the last voter is back, and no further @slow`, () => {
      const world = new World({ seed: version, plan: { ...calmPlan, nodes: 3, founders: 3, stateVersion: version } });
      const versions = (): readonly number[] => [0, 1].map((node) => defined(world.replica(node), 'it runs').state.version);
      const late = defined(world.machines[2], 'there are three');
      world.noteFault(Infinity);
      world.start();
      late.crash({ isPowerLost: false });
      world.runUntil(3_000_000);
      const before = versions();

      late.start();
      world.runUntil(6_000_000);

      expect(before).to.deep.equal([version, version]);
      expect(versions()).to.deep.equal([floorVersion, floorVersion]);
    });
});
