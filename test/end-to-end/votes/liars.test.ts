import { readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { expect } from 'chai';
import { parse, stringify } from 'smol-toml';
import { Daemons } from '../../support/processes/daemons.ts';
import { json, post, served, until, untilSlowly } from '../../support/polling.ts';
import { inProcess } from '../../support/processes/executable.ts';
import { freePorts } from '../../support/processes/ports.ts';

const liar = fileURLToPath(new URL('liar.js', import.meta.url));

/** Number of frames rejected for wrong MACs and similar reasons. */
async function refusedFrames(endpoint: string): Promise<number> {
  const metrics = await (await fetch(`${endpoint}/metrics`)).text();
  return Number(/^quorate_vote_frames_refused_total (\d+)/m.exec(metrics)?.[1]);
}

describe('end to end: Byzantine votes among seven real processes of which some lie', function () {
  this.timeout(180_000);
  let daemons: Daemons;
  let endpoints: readonly string[];

  /** Node 5 is honest while this file exists. */
  const honesty = (): string => join(daemons.directory, 'node-5.honest');

  const open = (node: number, body: Record<string, unknown>) =>
    until('a quorum to be reachable', async () => {
      const answer = await post(`${endpoints[node]}/v1/votes`, body);
      return answer?.['id'] === undefined ? undefined : answer;
    });

  before(async () => {
    daemons = new Daemons();
    const port = await freePorts(14);
    endpoints = Array.from({ length: 7 }, (_, node) => `http://127.0.0.1:${port + node}`);
    await inProcess('cluster', 'init', '--nodes', '7', '--dir', daemons.directory, '--http-port', `${port}`, '--peer-port', `${port + 7}`);
    // Ballots need no token then, as after `dev up`.
    for (let node = 1; node <= 7; node++) {
      const settings = join(daemons.directory, `node-${node}`, 'node.toml');
      writeFileSync(settings, stringify({ ...parse(readFileSync(settings, 'utf8')), toy: true }));
    }
    writeFileSync(honesty(), '');
    for (const node of [1, 2, 3, 4]) daemons.start(`node-${node}`, ['--votes-auto-approve', 'deploy']);
    daemons.start('node-5', ['--votes-auto-approve', 'deploy,release'], liar);
    for (const node of [6, 7]) daemons.start(`node-${node}`, ['--votes-auto-approve', '*'], liar);
    for (const endpoint of endpoints)
      await untilSlowly(`${endpoint} to serve`, async () => (await json(`${endpoint}/readyz`))?.['status'] === 'ok' || undefined);
  });

  after(() => daemons.down());

  it('decides with two liars, by certificates that the offline check accepts, at every honest node', async () => {
    for (const node of [0, 2, 4]) {
      const { id } = await open(node, { subject: `web@${node}`, kind: 'deploy', timeoutMs: 600_000 });
      const certificate = join(daemons.directory, 'cert.json');

      const votes = await Promise.all(
        [0, 1, 2, 3, 4].map((each) =>
          until('the decision', async () => {
            const vote = await json(`${endpoints[each]}/v1/votes/${String(id)}?wait=5s`);
            return vote?.['state'] === 'decided' ? vote : undefined;
          }),
        ),
      );
      writeFileSync(certificate, JSON.stringify(votes[4]?.['certificate']));
      const verified = await inProcess(
        'vote',
        'verify',
        certificate,
        '--genesis',
        join(daemons.directory, 'genesis.json'),
        '--option',
        'approve',
      );

      expect(votes.map((vote) => vote['outcome'])).to.deep.equal(Array.from({ length: 5 }, () => 'approve'));
      expect(verified.code, verified.stdout).to.equal(0);
    }
  });

  it('has evidence that convicts a liar by the genesis alone', async () => {
    const file = join(daemons.directory, 'evidence.json');
    // Only the liars vote at once, so nothing is decided before their messages arrive.
    await open(0, { subject: 'nobody knows', kind: 'unheard-of', timeoutMs: 600_000 });
    const found = await untilSlowly('evidence', async () => {
      for (const endpoint of endpoints.slice(0, 5)) {
        const { stdout } = await inProcess('vote', 'evidence', '-o', 'ndjson', '--endpoints', endpoint);
        const line = stdout.split('\n').find((each) => each.includes('"isTransferable":true'));
        if (line !== undefined) return line;
      }
      return undefined;
    });
    writeFileSync(file, found);

    const checked = await inProcess('vote', 'evidence', '--check', file, '--genesis', join(daemons.directory, 'genesis.json'));
    const status = await Promise.all([5, 6].map((node) => json(`${endpoints[node]}/v1/status`)));

    const refused = await Promise.all(endpoints.slice(0, 5).map(refusedFrames));

    expect(checked.code, checked.stdout).to.equal(0);
    expect(Math.max(...refused)).to.be.greaterThan(0);
    expect(status.map((each) => each?.['nodeId'])).to.include((JSON.parse(found) as { node: string }).node);
  });

  it('never says yes when three lie and the honest four say no', async () => {
    rmSync(honesty());
    const honest = [0, 1, 2, 3];

    /** True if the rejections were in time. After a stall the deadline comes first, and the round says too little. */
    const play = async (round: number): Promise<boolean> => {
      const { id } = await open(round % 4, { subject: `release ${round}`, kind: 'release', timeoutMs: 1000 });
      await Promise.all(
        honest.map((node) =>
          until('the ballot', async () => {
            const answer = await post(`${endpoints[node]}/v1/votes/${String(id)}/ballots`, { choice: 'reject' });
            return answer?.['id'] ?? (['wrong_state', 'already_voted'].includes(String(answer?.['code'])) ? id : undefined);
          }),
        ),
      );

      const votes = await Promise.all(honest.map((node) => served(`${endpoints[node]}/v1/votes/${String(id)}?wait=3s`)));

      // With more than F liars a vote may stay open, but an option that the honest members reject is never approved.
      for (const vote of votes) {
        expect(vote, 'the vote').to.include({ id, n: 7, f: 2 });
        expect([vote['state'], vote['outcome'] ?? 'none'].join(' ')).to.be.oneOf([
          'open none',
          'decided reject',
          'no_consensus split',
          'no_consensus expired',
        ]);
      }
      return votes.every((vote) => (vote['ballots'] as readonly { readonly choice: string }[]).some(({ choice }) => choice === 'reject'));
    };

    await Promise.all([1, 2, 3].map((round) => until('a vote with rejections', async () => (await play(round)) || undefined)));
  });
});
