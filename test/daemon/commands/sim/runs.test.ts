import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { expect } from 'chai';
import { scenarios } from '../../../../sim/plan/scenarios.ts';
import { run } from '../../../support/processes/run.ts';
import { executable } from '../../../support/processes/executable.ts';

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

  it('says how many invariants held, and with --verbose how often each was evaluated', async () => {
    const args = ['sim', 'run', 'random', '--seed', '2', '--steps', '300'];

    const { out: short } = await run(...args);
    const { out } = await run(...args, '--verbose');

    const named = /^invariants evaluated: (.*)$/m.exec(out)?.[1]?.split(', ') ?? [];
    expect(short).to.contain(`\n${named.length} invariants held;`).and.not.contain('election-safety');
    expect(named.join()).to.match(/election-safety [1-9]/);
    expect(out).to.match(/^never evaluated: .*audits-agree/m);
    expect(out).to.match(/^after the scenario's end: one leader after \d+ ms; all tasks done and all states equal after \d+ ms$/m);
  });

  it('exits with 11 and names the line, if the flags leave no time for any fault', async () => {
    const { code, out } = await run('sim', 'run', 'split-brain', '--steps', '500');

    expect(code).to.equal(11);
    expect(out).to.match(/line 4 .* had no effect: it begins at 6s, and the scenario ends at 0.5s/);
  });

  it('lists a dozen scenarios that exist, and the rest with --all and in JSON', async () => {
    const namesIn = async (...flags: string[]) => (await run('sim', 'list', ...flags)).out.match(/^[a-z][\w-]+(?= {2,}\S)/gm) ?? [];

    const all = await namesIn('--all');

    expect(await namesIn()).to.deep.equal(all.slice(0, 12));
    expect(all).to.have.members([...scenarios.keys()]);
    expect(JSON.parse((await run('sim', 'list', '-o', 'json')).out).items).to.have.length(scenarios.size);
  });

  it('runs as many nodes as a plan may have', async () => {
    expect(await run('sim', 'run', 'random', '--seed', '1', '--nodes', '15', '--steps', '300')).to.include({ code: 0 });
  });
});
