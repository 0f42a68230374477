import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect } from 'chai';
import { isOutside } from '../../../daemon/cli/member-names.ts';
import { type FakeNode, fakeNode } from '../commands/fake-node.ts';
import { run, runWith } from '../../support/processes/run.ts';
import { soundStatus } from '../../support/api/sound-status.ts';

/** Its first label is too long for DNS, so the resolver refuses it without a query. */
const unknownUrl = (name: string): string => `http://${name.repeat(64)}.quorate-peers:7401`;

describe("commands outside the nodes' network", () => {
  let node: FakeNode;
  const answers: Record<string, [number, unknown]> = {};
  before(async () => {
    node = await fakeNode(answers);
  });
  after(() => node.stop());

  /** The leader `a` of three voters, as it answers through a forwarded port. */
  function hearing(...reachable: string[]): void {
    const members = ['a', 'b', 'c'].map((name) => ({
      nodeId: name,
      name,
      http: unknownUrl(name),
      peer: `${name}:7501`,
      voter: true,
      knows: 9,
      holds: false,
      hasVoted: true,
    }));
    const own = {
      ...soundStatus,
      nodeId: 'a',
      name: 'a',
      clusterId: 'c',
      version: '',
      role: 'leader',
      term: 1,
      commitIndex: 9,
      appliedIndex: 9,
    };
    const partition = { state: 'healthy', reachable };
    answers['GET /v1/status'] = [200, { ...own, leader: { nodeId: 'a', http: unknownUrl('a') }, members, partition }];
    answers['GET /v1/upgrade'] = [200, { version: 9, members }];
  }

  it('are outside only if no name is known', async () => {
    const unknown = { http: unknownUrl('a') };

    expect([await isOutside([unknown]), await isOutside([unknown, { http: 'http://[::1]:7401' }])]).to.deep.equal([true, false]);
  });

  it('status --check passes for members that the asked node hears, and says where to run it', async () => {
    hearing('a', 'b', 'c');

    const { code, out, err } = await run('status', '--check', '-o', 'table', ...node.at);

    expect(code, err).to.equal(0);
    expect(out).to.contain('runs; its name is unknown here').and.to.contain('survives the loss of any one machine');
    expect(err).to.contain('the names of the nodes are unknown here').and.to.contain('kubectl exec');
  });

  it('status --check still fails for a member that the asked node does not hear', async () => {
    hearing('a', 'b');

    const { code, err } = await run('status', '--check', ...node.at);

    expect(code).to.equal(8);
    expect(err).to.contain('no answer from c');
  });

  it('doctor blames no node, and claims no check that it could not make', async () => {
    hearing('a', 'b', 'c');

    const { checks } = JSON.parse((await run('doctor', '-o', 'json', ...node.at)).out) as {
      checks: { name: string; ok: boolean; detail: string }[];
    };

    expect(checks.filter(({ ok }) => !ok).map(({ name }) => name)).to.deep.equal(['TLS']);
    expect(checks.map(({ name }) => name)).not.to.include('clocks');
    expect(checks.find(({ name }) => name === 'members')?.detail).to.contain('docker compose run --rm cli');
  });

  for (const command of ['upgrade next --wait 10m', 'upgrade check', 'chaos status', 'explain leader b', 'plan --sample 1m'])
    it(`${command} refuses at once, and not with the exit code that means "go back"`, async () => {
      hearing('a', 'b', 'c');

      const { code, err } = await run(...command.split(' '), ...node.at);

      expect(code, err).to.equal(2);
      expect(err).to.contain('the names of the nodes are unknown here');
    });

  it("doctor looks for no node in the image's empty data directory, if its endpoints are elsewhere", async () => {
    const env = { QUORATE_DATA_DIR: mkdtempSync(join(tmpdir(), 'quorate-')) };

    const elsewhere = await runWith({ env }, 'doctor', '--endpoints', unknownUrl('a'));
    const here = await runWith({ env }, 'doctor', ...node.at);

    rmSync(env.QUORATE_DATA_DIR, { recursive: true });
    expect([elsewhere.out, here.out].map((out) => out.includes('has no node'))).to.deep.equal([false, true]);
  });
});
