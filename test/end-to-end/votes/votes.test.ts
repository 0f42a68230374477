import { spawn } from 'node:child_process';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect } from 'chai';
import { QuorateClient, type QuorateError, type VoteSubmission } from '../../../src/client/index.ts';
import { realSurroundings } from '../../../src/client/surroundings.ts';
import { json, post, posting, served, until } from '../../support/polling.ts';
import { executable, inProcess, quorate } from '../../support/processes/executable.ts';
import { ProcessCluster } from '../../support/processes/process-cluster.ts';

/** Reads server-sent events until the text has occurred this many times. */
async function eventsOf(url: string, text: string, times: number): Promise<string> {
  const response = await fetch(url, { signal: AbortSignal.timeout(10_000) });
  let read = '';
  for await (const chunk of response.body ?? []) {
    read += new TextDecoder().decode(chunk);
    if (read.split(text).length > times) break;
  }
  return read;
}

describe('end to end: Byzantine votes among four real processes', function () {
  this.timeout(120_000);
  let cluster: ProcessCluster;

  const decide = (node: number, subject: string) =>
    until(`a decision on ${subject}`, async () => {
      const answer = await post(`${cluster.endpoints[node]}/v1/votes`, { subject, kind: 'deploy', wait: 10_000 });
      return answer?.['state'] === 'decided' ? answer : undefined;
    });

  const ended = (node: number, id: string) =>
    until(`the end of ${id}`, async () => {
      const vote = await json(`${cluster.endpoints[node]}/v1/votes/${id}?wait=5s`);
      return vote?.['state'] === 'open' || vote?.['id'] === undefined ? undefined : vote;
    });

  const open = async (body: Record<string, unknown>): Promise<string> =>
    String((await served(`${cluster.endpoints[0]}/v1/votes`, posting({ ...body, timeoutMs: 600_000 })))['id']);

  const known = (node: number, id: string) =>
    until('the vote to be known', async () => (await json(`${cluster.endpoints[node]}/v1/votes/${id}`))?.['state'] === 'open' || undefined);

  before(async () => {
    cluster = await ProcessCluster.up(4, '--votes-auto-approve', 'deploy');
    // Each node opens votes only after it has heard from a quorum.
    await Promise.all([0, 1, 2, 3].map((node) => decide(node, `warm-up ${node}`)));
  });

  after(() => cluster.down());

  describe('through the library', () => {
    let client: QuorateClient;
    let genesis: string;
    let posts: number;
    /** Changes a request on its way to the node, and its answer on the way back. */
    let forge: { request?: (body: string) => string; answer?: (body: string) => string };

    beforeEach(() => {
      genesis = readFileSync(join(cluster.directory, 'genesis.json'), 'utf8');
      posts = 0;
      forge = {};
      const through: typeof realSurroundings.fetch = async (url, init) => {
        if (init.method === 'POST') posts++;
        const answer = await realSurroundings.fetch(
          url,
          typeof init.body === 'string' ? { ...init, body: (forge.request ?? String)(init.body) } : init,
        );
        return new Response((forge.answer ?? String)(await answer.text()), { status: answer.status });
      };
      client = new QuorateClient({ endpoints: cluster.endpoints }, { ...realSurroundings, fetch: through });
    });
    afterEach(() => client.close());

    const ask = (vote: Partial<VoteSubmission>, signal?: AbortSignal) =>
      client.votes.decide({ kind: 'deploy', subject: 'web', timeoutMs: 60_000, ...vote }, { genesis, signal });
    const outcomeOf = (...asked: Parameters<typeof ask>) =>
      ask(...asked).then(
        ({ outcome }) => outcome,
        ({ code }: QuorateError) => code,
      );

    it('joins the votes of a turn, and verifies their one certificate once', async () => {
      await until('the policies to be known', async () => (await Promise.all([ask({}), ask({})]))[0].id.includes('.') || undefined);
      posts = 0;

      const ends = await Promise.all(Array.from({ length: 30 }, (_, n) => ask({ subject: `joined ${n}`, payload: { n } })));

      expect([posts, new Set(ends.map(({ certificate }) => certificate)).size]).to.deep.equal([1, 1]);
      expect(ends[7]).to.include({ state: 'decided', outcome: 'approve' });
      expect(await ended(1, ends[7]?.id ?? '')).to.include({ subject: 'joined 7' });
    });

    it('fails only the bad and the aborted votes of a turn', async () => {
      const bad = [{ subject: '' }, { subject: '\ud800' }, { minSupport: 9 }, { validMs: 1n as never }, { payload: 1n }];
      const others = [{ payload: 'x'.repeat(70_000) }, {}, { subject: '\ufeffweb', payload: '\ufeffé' }];

      const outcomes = await Promise.all([...[...bad, ...others].map((vote) => outcomeOf(vote)), outcomeOf({}, AbortSignal.abort())]);

      expect(outcomes).to.deep.equal([...bad.map(() => 'invalid_argument'), 'too_large', 'approve', 'approve', 'aborted']);
    });

    it('bundles no votes that people decide, and waits for them beyond the first request', async () => {
      forge.request = (body) => body.replaceAll(/"wait":\d+/g, '"wait":0');

      const ends = await Promise.all(['a', 'b'].map((subject) => ask({ kind: 'by hand', subject, timeoutMs: 300 })));

      expect(ends.map(({ state, certificate }) => `${state} ${certificate.items.length}`)).to.deep.equal(Array(2).fill('no_consensus 1'));
    });

    it('refuses an altered certificate, and the valid one of another vote', async () => {
      forge = { answer: (body) => body.replace('"option":"approve"', '"option":"reject"') };
      expect(await outcomeOf({})).to.equal('bad_certificate');

      for (const other of [
        { subject: 'db' },
        { payload: 'p' },
        { minSupport: 4 },
        { options: ['approve', 'no'] },
        { kind: 'k', timeoutMs: 100 },
      ]) {
        forge = { request: (body) => JSON.stringify({ ...JSON.parse(body), ...other }) };
        expect(await outcomeOf({}), JSON.stringify(other)).to.equal('bad_certificate');
      }
    });
  });

  it('decides with a certificate that the offline check accepts, and lists all ballots', async () => {
    const file = join(cluster.directory, 'cert.json');

    const opened = await quorate(
      'vote',
      'open',
      'web@1',
      '--kind',
      'deploy',
      '--wait',
      '--cert',
      file,
      '--endpoints',
      cluster.endpoints[1] ?? '',
    );
    const verified = await inProcess('vote', 'verify', file, '--genesis', join(cluster.directory, 'genesis.json'), '--option', 'approve');

    expect(opened.code, opened.stderr).to.equal(0);
    expect(opened.stdout).to.match(/result +decided: approve/);
    expect(opened.stdout.match(/: approve/g)).to.have.length.at.least(4);
    expect(verified.code, verified.stdout).to.equal(0);
  });

  it("asks an agent that is attached to a node for the node's opinion, and persons by the command line for that of others", async () => {
    const url = (node: number, path: string) => `${cluster.endpoints[node]}${path}`;
    const put = {
      method: 'PUT',
      headers: { 'content-type': 'application/json' },
      body: '{"capabilities":["opinion:review"],"ttlMs":300000}',
    };
    const agent = await served(url(2, '/v1/agents/judge'), put);
    const beat = async (node: number) => {
      const answer = await post(url(node, '/v1/agents/judge/heartbeat'), { generation: agent['generation'] });
      const [question] = (answer?.['commands'] ?? []) as Record<string, unknown>[];
      return question;
    };
    const opened = await inProcess(
      'vote',
      'open',
      'patch 7',
      '--kind',
      'review',
      '--open-for',
      '60s',
      '-o',
      'json',
      '--endpoints',
      cluster.endpoints[0] ?? '',
    );
    const { id } = JSON.parse(opened.stdout) as { id: string };

    const question = await until('the question', () => beat(2));
    await known(1, id);
    const elsewhere = await beat(1);
    await post(url(2, `/v1/votes/${id}/ballots`), { choice: 'reject' });
    const cast = await Promise.all(
      [0, 1].map((node) => inProcess('vote', 'cast', id.slice(0, 12), 'Reject', '--endpoints', cluster.endpoints[node] ?? '')),
    );
    const vote = await ended(3, id);

    expect(question).to.include({ type: 'vote', id, kind: 'review', subject: 'patch 7' });
    expect(elsewhere).to.equal(undefined);
    expect(cast.map(({ code }) => code)).to.deep.equal([0, 0]);
    expect(vote).to.include({ state: 'decided', outcome: 'reject' });
  });

  it('bundles many proposals, and a third party can check each item', async () => {
    const file = join(cluster.directory, 'bundle.json');
    const subjects = ['db@1', 'db@2', 'db@3'];
    const body = JSON.stringify(subjects.map((subject) => ({ subject, kind: 'deploy', payload: subject, wait: 10_000 })));

    const answer = await json(`${cluster.endpoints[2]}/v1/votes`, {
      method: 'POST',
      headers: { 'content-type': 'application/json' },
      body,
    });
    const [certificate, ...others] = (answer?.['certificates'] ?? []) as Record<string, unknown>[];
    writeFileSync(file, JSON.stringify(certificate));
    const verify = (subject: string) =>
      inProcess('vote', 'verify', file, '--genesis', join(cluster.directory, 'genesis.json'), '--subject', subject, '--option', 'approve');

    expect(answer?.['items']).to.deep.equal(
      subjects.map((_, item) => ({
        id: `${String(certificate?.['id'])}.${item}`,
        proposal: certificate?.['id'],
        item,
        state: 'decided',
        outcome: 'approve',
      })),
    );
    expect(others).to.deep.equal([]);
    expect((await verify('db@2')).code).to.equal(0);
    expect((await verify('db@4')).code).to.equal(7);
    expect(await json(`${cluster.endpoints[2]}/v1/votes/${String(certificate?.['id'])}.1`)).to.include({
      subject: 'db@2',
      item: 1,
      items: 3,
    });
  });

  it('asks a command that judges for a node', async () => {
    const endpoint = cluster.endpoints[3] ?? '';
    const choose = 'test "$QUORATE_VOTE_KIND" = audit && grep -q ledger && echo approve';
    const run = [
      'agent',
      'run',
      '--id',
      'auditor',
      '--capabilities',
      'opinion:audit',
      '--ttl',
      '1s',
      '--judge',
      choose,
      '--endpoints',
      endpoint,
    ];
    const auditor = spawn(process.execPath, [executable, ...run], { stdio: 'ignore' });
    try {
      const id = await open({ subject: 'books', kind: 'audit', payload: 'the ledger' });

      const ballots = await until('the ballot', async () => {
        const vote = await json(`${cluster.endpoints[0]}/v1/votes/${id}`);
        const found = (vote?.['ballots'] ?? []) as readonly { readonly node: string; readonly choice: string }[];
        return found.length === 0 ? undefined : found;
      });
      const status = await json(`${endpoint}/v1/status`);

      expect(ballots).to.deep.equal([{ node: status?.['nodeId'], choice: 'approve' }]);
    } finally {
      auditor.kill('SIGKILL');
    }
  });

  it('exits with 7 if the awaited outcome did not come, and prints the reason', async () => {
    const at = ['--endpoints', cluster.endpoints[0] ?? ''];
    const wait = ['vote', 'open', 'web', '--kind', 'deploy', '--wait', '--cert', join(cluster.directory, 'other.json')];

    const expected = await inProcess(...wait, '--expect', 'approve', ...at);
    const other = await inProcess(...wait, '--expect', 'reject', ...at);
    const none = await inProcess(...wait.with(4, 'unheard-of'), '--open-for', '200ms', ...at);
    const late = await inProcess(...wait.with(4, 'unheard-of'), '--open-for', '60s', ...at, '--timeout', '300ms');

    expect(expected.code, expected.stderr).to.equal(0);
    expect(other).to.include({ code: 7 });
    expect(other.stderr).to.contain('approve was decided, not reject');
    expect(none).to.include({ code: 7 });
    expect(none.stderr).to.contain('no option won (expired)');
    expect(late).to.include({ code: 6 });
  });

  it('carries out a decision, and calls no other payload or changed file a repeat', async () => {
    const id = await open({ subject: 'deploy:api', kind: 'deployment-approve', payload: 'v1' });
    for (const node of [0, 1, 2]) {
      await known(node, id);
      await inProcess('vote', 'cast', id, 'approve', '--endpoints', `${cluster.endpoints[node]}`);
    }
    const { certificate, notAfterMs } = (await ended(0, id)) as { certificate: { certificate: string }; notAfterMs: number };
    const at = ['--endpoints', `${cluster.endpoints[0]}`];
    const enact = async (payload: string, change = {}) => {
      const file = join(cluster.directory, 'enacted.json');
      writeFileSync(file, JSON.stringify({ ...certificate, ...change }));
      return await inProcess('vote', 'enact', file, '--payload', payload, ...at);
    };
    const flipped = (place: number) => {
      const bytes = Buffer.from(certificate.certificate, 'base64');
      bytes.writeUint8(Number(bytes.at(place)) ^ 1, (place + bytes.length) % bytes.length);
      return { certificate: bytes.toString('base64') };
    };

    const first = await enact('v1');
    // The signature of a member on the outcome, that of the last ballot, and a field that only people read.
    const refused = [
      await enact('v2'),
      await enact('v1', flipped(150)),
      await enact('v1', flipped(-1)),
      await enact('v1', { kind: 'other' }),
    ];

    expect(first.stdout).to.contain('carried out');
    expect(refused.map(({ code }) => code)).to.deep.equal([7, 7, 7, 7]);
    expect(await enact('v1')).to.deep.equal(first);
    expect(notAfterMs).to.be.above(Date.now() + 86_400_000);
    expect((await inProcess('vote', 'get', id, ...at, '-o', 'table')).stdout).to.contain('nodes keep none');
  });

  it('lists votes, gives out certificates, and tells watchers and metrics of them', async () => {
    const { id } = await decide(0, 'web@watched');
    const at = ['--endpoints', cluster.endpoints[0] ?? ''];
    const file = join(cluster.directory, 'again.json');

    const list = await inProcess('vote', 'list', '-o', 'ndjson', ...at);
    const cert = await inProcess('vote', 'cert', String(id), file, ...at);
    const verified = await inProcess(
      'vote',
      'verify',
      file,
      '--genesis',
      join(cluster.directory, 'genesis.json'),
      '--subject',
      'web@watched',
    );
    const metrics = await (await fetch(`${cluster.endpoints[0]}/metrics`)).text();
    const events = await eventsOf(`${cluster.endpoints[0]}/v1/events?from=0&kinds=vote`, `"vote":"${String(id)}","type":"deploy"`, 2);

    expect(list.stdout).to.contain(String(id));
    expect([cert.code, verified.code]).to.deep.equal([0, 0]);
    expect(metrics).to.match(/^quorate_votes_decided_total [1-9]/m);
    expect(events).to.contain('"state":"open"').and.contain('"outcome":"approve"');
  });

  describe('when nodes are killed', () => {
    let id: string;
    let decidedMeanwhile: unknown;
    const ballots = (node: number, choice: string) => served(`${cluster.endpoints[node]}/v1/votes/${id}/ballots`, posting({ choice }));

    before(async () => {
      id = await open({ subject: 'by hand' });
      for (const node of [1, 2]) await known(node, id);
      expect((await ballots(1, 'approve'))['state']).to.equal('open');
      for (const node of [2, 4]) await cluster.dev('kill', node);
    });

    it('says no_quorum at once when two of four are gone', async () => {
      const refused = await until('the loss to be seen', async () => {
        const answer = await post(`${cluster.endpoints[0]}/v1/votes`, { subject: 'web@3', kind: 'deploy' });
        // The other node that is left may be silent for a moment.
        return answer?.['code'] === 'no_quorum' && answer['reachable'] !== 1 ? answer : undefined;
      });

      expect(refused).to.include({ status: 503, reachable: 2, needed: 3 });
    });

    it('keeps ballots over kill -9, refuses a second one, and decides with one node gone', async () => {
      const restarted = await cluster.dev('restart', 2);
      expect(restarted.code, cluster.logEnd(2)).to.equal(0);

      const again = await ballots(1, 'reject');
      await ballots(0, 'approve');
      await ballots(2, 'approve');
      const vote = await ended(2, id);
      const other = await decide(0, 'web@2');
      decidedMeanwhile = other['id'];

      expect(again['code']).to.equal('already_voted');
      expect(vote['outcome']).to.equal('approve');
      expect(other['outcome']).to.equal('approve');
    });

    it('tells a node that was away which votes were decided meanwhile', async () => {
      await cluster.dev('restart', 4);

      const seen = await until('the decision at the node that was away', async () => {
        const answer = await json(`${cluster.endpoints[3]}/v1/votes/${String(decidedMeanwhile)}`);
        return answer?.['state'] === 'decided' ? answer : undefined;
      });

      expect(seen['outcome']).to.equal('approve');
    });
  });
});
