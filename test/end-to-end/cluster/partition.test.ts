import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout } from 'node:timers/promises';
import { expect } from 'chai';
import { splitsAnswer } from '../../../src/contract/answers/partition.ts';
import { run } from '../../support/processes/run.ts';
import { json, served, until } from '../../support/polling.ts';
import { ProcessCluster } from '../../support/processes/process-cluster.ts';

const put = (endpoint: string, key: string, value: string): Promise<Record<string, unknown> | undefined> =>
  json(`${endpoint}/v1/kv/${key}`, { method: 'PUT', headers: { 'content-type': 'application/json' }, body: JSON.stringify({ value }) });

const body = (value: unknown, method: string): RequestInit => ({
  method,
  headers: { 'content-type': 'application/json' },
  body: JSON.stringify(value),
});

const stateOf = async (endpoint: string): Promise<string | undefined> => {
  const status = await json(`${endpoint}/v1/status`);
  return (status?.['partition'] as { state: string } | undefined)?.state;
};

const splitsOf = async (endpoint: string) =>
  splitsAnswer.parse(JSON.parse((await run('partition', 'history', '-o', 'json', '--endpoints', endpoint)).out)).items;

/**
 * The id of the open record, once it has a lost peer and a class. The class can't identify the record: stalls leave
 * earlier ones without a report, and the links of a starved node flap.
 */
const notedSplit = (endpoint: string): Promise<string> =>
  until(`${endpoint} to note the split`, async () => {
    const split = (await splitsOf(endpoint)).find(({ endMs }) => endMs === null);
    return split?.happenings.some(({ kind }) => kind === 'lost') && split.class !== 'none' ? split.id : undefined;
  });

/** A node that has just lost its leader may first answer `no_leader`, and a leader `outcome_unknown`. */
const refuses = (endpoint: string, key: string): Promise<true> =>
  until('no_quorum', async () => ((await put(endpoint, key, 'no'))?.['code'] === 'no_quorum' ? true : undefined));

describe('end to end: partitions of real processes', function () {
  this.timeout(180_000);
  let cluster: ProcessCluster;
  const dev = async (...args: string[]): Promise<void> => {
    const { code, err } = await run('dev', ...args, '--dir', cluster.directory);
    expect(code, err).to.equal(0);
  };

  before(async () => {
    cluster = await ProcessCluster.up(5);
  });

  after(() => cluster.down());

  const heal = async (): Promise<void> => {
    await dev('heal');
    for (const endpoint of cluster.endpoints)
      await until('all to be healthy', async () => ((await stateOf(endpoint)) === 'healthy' ? true : undefined));
  };

  beforeEach(heal);

  // First, because a link that is lost for the third time in ten seconds flaps, and then counts as working.
  it('rejects writes at once on a node that can receive but not send', async () => {
    const leader = await cluster.leader();
    const mute = (leader % 5) + 1;
    const endpoint = cluster.endpoints[mute - 1] ?? '';
    const others = [1, 2, 3, 4, 5].filter((number) => number !== mute);

    const waiting = json(`${endpoint}/v1/kv/simplex?index=0&wait=60s`, { signal: AbortSignal.timeout(45_000) });
    await json(`${endpoint}/v1/kv/simplex`);

    await dev('partition', `${mute}>${others.join(',')}`);
    expect(await waiting, 'an open wait').to.include({ status: 503 });
    await until('it to know', async () => ((await stateOf(endpoint)) === 'minority' ? true : undefined));
    await refuses(endpoint, 'simplex');
    const startMs = performance.now();
    const answers = [await put(endpoint, 'simplex', 'no'), await json(`${endpoint}/v1/kv/simplex`)];

    expect(answers.map((answer) => answer?.['code'])).to.deep.equal(['no_quorum', 'no_quorum']);
    expect(performance.now() - startMs, 'neither waited for the request timeout').to.be.lessThan(5000);
  });

  it('shows nothing of the other side as known during a split, and afterwards its conflicts and one class', async () => {
    const leader = await cluster.leader();
    // No link is lost three times with those of the tests before and after.
    const alone = ((leader + 2) % 5) + 1;
    const [here = '', there = ''] = [alone, leader].map((number) => cluster.endpoints[number - 1]);
    const { generation } = await served(`${here}/v1/agents/box`, body({ capabilities: ['gpu'], ttlMs: 60_000 }, 'PUT'));
    const publish = (endpoint: string, gpu: string) =>
      json(`${endpoint}/v1/agents/box/values`, body({ generation, values: { gpu } }, 'POST'));

    await dev('partition', String(alone));
    const id = await notedSplit(here);
    await Promise.all([publish(here, 'free'), publish(there, 'busy')]);
    const status = await until('a silence of a second, and no recent rows', async () => {
      const { out } = await run('partition', 'status', '--endpoints', here);
      return out.match(/( +\?){8} .* down \(silent for (\d{4} ms|[\d.]+ s)\)$/gm)?.length === 4 ? out : undefined;
    });
    await heal();
    const split = await until('the report', async () => (await splitsOf(here)).find((each) => each.id === id && each.report !== null));

    expect(status).to.contain(`? is unknown: node-${alone} has no recent row of that node`);
    expect(split.class).to.equal(split.report?.class);
    expect((await run('partition', 'history', '--endpoints', here)).out).to.match(/1 conflict resolved \(.*gpu.*\)/);
  });

  it('lets the majority go on, has the minority say so, and loses nothing when the links are back', async () => {
    const leader = await cluster.leader();
    const other = ((leader + 1) % 5) + 1;
    const far = [leader, other].map((number) => cluster.endpoints[number - 1] ?? '');
    const near = cluster.endpoints.filter((endpoint) => !far.includes(endpoint));
    const [first = ''] = near;

    await dev('partition', `${leader},${other}`);
    for (const endpoint of far)
      await until('the minority to know', async () => ((await stateOf(endpoint)) === 'minority' ? true : undefined));
    await Promise.all(far.map((endpoint) => refuses(endpoint, 'far')));
    const written = await until('the majority to write', async () => {
      const answer = await put(first, 'near', 'yes');
      return answer?.['version'] === undefined ? undefined : answer;
    });
    const stale = await json(`${far[0] ?? ''}/v1/kv/near?consistency=local`);
    // Each node cuts its links by itself, so the split may look like another kind at first.
    const why = await until('the split to be called complete', async () => {
      const { out } = await run('explain', 'partition', '--endpoints', far[0] ?? '');
      return out.startsWith(`node-${leader}: minority; it sees a split, complete`) ? out : undefined;
    });
    const asked = ['--endpoints', first];
    const [split = ''] = await Promise.all(near.map(notedSplit));
    await heal();

    expect(stale?.['code'], 'it was not there before the split').to.equal('not_found');
    expect(why).to.match(new RegExp(`node-${leader} does not hear node-\\d: silent for \\d+ ms`));
    const picture = join(cluster.directory, 'split.svg');
    const status = await until('the status to say healthy', async () => {
      const { out } = await run('partition', 'status', ...asked);
      return out.startsWith('healthy') ? out : undefined;
    });
    const report = await until(
      'the report of the heal',
      async () => (await splitsOf(first)).find(({ id }) => id === split)?.report ?? undefined,
    );
    const timeline = await run('partition', 'timeline', '--svg', picture, '--split', split, ...asked);
    const record = join(cluster.directory, 'incident.json');
    await run('debug', 'bundle', record, ...asked);
    const scenario = await run('sim', 'import', record);

    expect(scenario.out, scenario.err).to.match(new RegExp(`^at .* (split|cut) .*node-${leader}`, 'm'));
    expect(readFileSync(record, 'utf8')).to.contain('"kind": "lost"');
    expect(status).to.match(/^healthy .*\nHEARS → +node-1/);
    expect(report.class).not.to.equal('none');
    expect(timeline.code, timeline.err).to.equal(0);
    expect(readFileSync(picture, 'utf8'))
      .to.match(/^<svg /)
      .and.to.include('minority')
      .and.to.include('leader · term');
    for (const endpoint of cluster.endpoints) {
      const read = await until('a read', async () => {
        const answer = await json(`${endpoint}/v1/kv/near`);
        return answer?.['value'] === undefined ? undefined : answer;
      });
      expect(read['version']).to.equal(written['version']);
      expect((await json(`${endpoint}/v1/kv/far?consistency=local`))?.['code']).to.equal('not_found');
    }
  });

  it('keeps no record without a class of a node that pauses for a moment @soak', async () => {
    const pid = cluster.pid(((await cluster.leader()) % 5) + 1);

    process.kill(pid, 'SIGSTOP');
    await setTimeout(400);
    process.kill(pid, 'SIGCONT');
    for (const endpoint of cluster.endpoints)
      await until('the heal to end', async () => ((await json(`${endpoint}/v1/partition`))?.['healing'] === false ? true : undefined));

    const splits = (await Promise.all(cluster.endpoints.map(splitsOf))).flat();
    expect(splits.filter((split) => split.class === 'none' || split.report?.class === 'none')).to.deep.equal([]);
  });

  it('cuts a single direction: a leader that can send but not receive is replaced', async () => {
    const leader = await cluster.leader();
    const others = [1, 2, 3, 4, 5].filter((number) => number !== leader);

    await dev('partition', `${others.join(',')}>${leader}`);
    const [first = 1] = others;
    await until('another leader', async () => {
      const status = await json(`${cluster.endpoints[first - 1] ?? ''}/v1/status`);
      const now = (status?.['leader'] as { http: string } | null | undefined)?.http;
      return now === undefined || now === cluster.endpoints[leader - 1] ? undefined : now;
    });

    expect(await until('a write', async () => (await put(cluster.endpoints[first - 1] ?? '', 'one-way', 'yes'))?.['version'])).to.be.a(
      'number',
    );
  });

  // Last, because it kills three nodes.
  it('brings the status of an agent to other nodes by gossip, though nothing can be decided', async () => {
    const leader = await cluster.leader();
    const [here, there, ...also] = [1, 2, 3, 4, 5].filter((node) => node !== leader);
    const [a, b] = [here, there].map((node) => cluster.endpoints[(node ?? 0) - 1] ?? '');
    const agent = body({ capabilities: ['x'], ttlMs: 60_000 }, 'PUT');
    const generation = await until('a registration', async () => (await json(`${a}/v1/agents/worker`, agent))?.['generation']);
    await until('the other node to have it', async () =>
      (await json(`${b}/v1/agents/worker?consistency=local`))?.['generation'] === generation ? true : undefined,
    );
    for (const node of [leader, ...also]) await dev('kill', String(node));
    await until('a minority to be noticed', async () => ((await json(`${a}/readyz`))?.['status'] === 'ok' ? undefined : true));

    const answer = await json(`${a}/v1/agents/worker/heartbeat`, body({ generation, status: 'busy', load: 3 }, 'POST'));

    expect(JSON.stringify(answer)).to.match(/no_quorum|no_leader|unavailable|timeout/);
    const seen = await until('the other node to know', async () => {
      const known = await json(`${b}/v1/agents/worker?consistency=local`);
      return known?.['status'] === 'busy' ? known : undefined;
    });
    expect(seen).to.include({ heardBy: `node-${here}` });
    for (const age of ['lastSeenMs', 'reportedMs']) expect(seen[age]).to.be.a('number');
    const metrics = await (await fetch(`${b}/metrics`)).text();
    expect(Number(/^quorate_gossip_updates_taken_total (\d+)/m.exec(metrics)?.[1])).to.be.above(0);
    expect(Number(/^quorate_peer_frames_sent_total (\d+)/m.exec(metrics)?.[1])).to.be.above(0);
    expect(metrics).to.match(/^quorate_gossip_refused_total\{why="forged"\} 0$/m);
  });
});
