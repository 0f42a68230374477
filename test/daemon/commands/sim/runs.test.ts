import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { expect } from 'chai';
import { run } from '../../run.ts';
import { executable } from '../../../end-to-end/dev-cluster.ts';

describe('daemon: sim @slow', () => {
  for (const [args, why] of [
    [['run', '--jobs', '0'], 'from 1 to 64'],
    [['run', '--nodes', '99'], 'from 1 to 15'],
    [['run', '--seed', '4294967296'], 'from 0 to 4294967295'],
    [['run', '--seeds', '0'], 'from 1 to'],
    [['run', '--steps', '1e3'], 'from 1 to'],
    [['run', 'bridge', '--nodes', '1'], 'there is no n2 among 1 nodes'],
    [['run', 'no-such-scenario'], 'there is no scenario no-such-scenario'],
    [['run', './no-such-file'], "./no-such-file can't be read"],
    [['replay', 'one'], 'from 0 to 4294967295'],
    [['shrink', '1', '--budget', '0'], 'from 1s to 1d'],
    [['mutants', '--jobs', '-1'], 'from 1 to 64'],
    [['mutants', '--every', '999'], 'bugs to choose from'],
    [['byzantine', '--seeds', '0'], 'from 1 to'],
    [['byzantine', '--nodes', '3'], 'from 4 to 16'],
    [['byzantine', '--nodes', '17'], 'from 4 to 16'],
    [['byzantine', '--nodes', '4', '--faulty', '5'], 'at least one member must be honest'],
  ] as const) {
    it(`ends \`${args.join(' ')}\` with 2 and says why`, async () => {
      const { code, err } = await run('sim', ...args);

      expect(code).to.equal(2);
      expect(err)
        .to.match(/^quorate: sim [^\n]*\n$/)
        .and.contain(why);
    });
  }

  it('ends at the first Ctrl-C, in the middle of a run', async () => {
    const replay = spawn(process.execPath, [executable, 'sim', 'replay', '1'], { stdio: ['ignore', 'pipe', 'ignore'] });
    await once(replay.stdout, 'data');

    replay.kill('SIGINT');

    replay.stdout.resume();
    expect(await once(replay, 'exit')).to.deep.equal([null, 'SIGINT']);
  });

  it('says how often each invariant was evaluated, which never were, and how long the cluster took to heal', async () => {
    const { out } = await run('sim', 'run', 'random', '--seed', '2', '--steps', '300');

    expect(out).to.match(/^invariants evaluated: .*election-safety [1-9]/m);
    expect(out).to.match(/^never evaluated: .*audits-agree/m);
    expect(out).to.match(/^time to heal: one leader after \d+ ms; whole after \d+ ms$/m);
  });

  it('runs as many nodes as a plan may have', async () => {
    expect(await run('sim', 'run', 'random', '--seed', '1', '--nodes', '15', '--steps', '300')).to.include({ code: 0 });
  });
});
