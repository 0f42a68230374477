import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { expect } from 'chai';
import { createClient, createWorker, FatalTaskError } from '../../../src/client/index.ts';
import { json, post, until } from '../../support/polling.ts';
import { ProcessCluster, steady } from '../../support/processes/process-cluster.ts';
import { runWith } from '../../support/processes/run.ts';

describe('end to end: queues, gates and graphs', function () {
  this.timeout(120_000);
  let cluster: ProcessCluster;
  let base: string;

  before(async () => {
    // Votes need four members.
    cluster = await ProcessCluster.up(4, '--votes-auto-approve', 'task-approve', ...steady);
    base = cluster.endpoints[(await cluster.leader()) % 4] ?? '';
  });
  after(() => cluster.down());

  /** Runs a command as kim. It runs in this process, because a hundred of their own would take a minute. */
  async function quorate(line: string, stdin = ''): Promise<string> {
    const parts = { env: { USER: 'kim', QUORATE_ENDPOINTS: base }, readStdin: () => Promise.resolve(stdin) };
    const { code, out, err } = await runWith(parts, ...line.split(' '));
    expect(code, `${line}: ${err}`).to.equal(0);
    return out;
  }
  const fieldOf = async (line: string, field: string): Promise<unknown> => JSON.parse(await quorate(`${line} -o json`))[field];
  const stateOf = async (task: string): Promise<unknown> => (await json(`${base}/v1/tasks/${task}`))?.['state'];
  const spent = (): Promise<unknown> => fieldOf('queue get research', 'spent');
  const gatesOf = async (task: string): Promise<string> =>
    (await quorate(`explain task ${task}`)).match(/(?<=^ +)(gate|next:) .*/gm)?.join('\n') ?? '';
  const file = (name: string, text: string): string => {
    writeFileSync(join(cluster.directory, name), text);
    return join(cluster.directory, name);
  };

  /** Lets an agent claim its next task, which must be this one, and begin it. */
  async function begin(agent: string, task: string) {
    const generation = await fieldOf(`agent get ${agent}`, 'generation');
    const claim = await post(`${base}/v1/agents/${agent}/claims`, { generation, waitMs: 20_000 });
    expect(claim).to.have.nested.property('items[0].taskId', task);
    const fence = await fieldOf(`task get ${task}`, 'fence');
    await post(`${base}/v1/tasks/${task}/heartbeat`, { fence });
    await until(`${task} to run`, async () => ((await stateOf(task)) === 'running' ? true : undefined));
    return { claim, end: (how: string, body: object) => post(`${base}/v1/tasks/${task}/${how}`, { fence, ...body }) };
  }

  it('runs the examples of docs/guide/queues.md and docs/guide/flows.md', async () => {
    const queues = readFileSync(new URL('../../../../docs/guide/queues.md', import.meta.url), 'utf8');
    const flows = readFileSync(new URL('../../../../docs/guide/flows.md', import.meta.url), 'utf8');
    const [, rules = ''] = /^echo '(.*)' \| quorate route set -$/m.exec(queues) ?? [];
    const [, flow = ''] = /```yaml\n([^`]*)/.exec(flows) ?? [];
    // By this label, the rule sends the flow to the queue with the budget.
    const plan = flow.replaceAll(' }', ', labels: { tenant: acme } }');
    // The budget's period must not end during the test.
    await until('a day that lasts', () => (Date.now() % 86_400_000 < 86_400_000 - 45_000 ? true : undefined));
    // A slow leader waits longer for a silent agent, whose lease must not end first.
    await quorate('queue set research --lease 5m');
    for (const [queueSet] of queues.matchAll(/(?<=^quorate )queue set .*/gm)) await quorate(queueSet);
    await quorate('route set -', rules);
    expect(await quorate(`flow submit ${file('plan.yaml', plan)}`)).to.equal('submitted 3 tasks: 1 pending, 2 blocked\n');
    expect(await gatesOf('plan-7')).to.equal('gate agent: no agent is up\nnext: quorate agent run --help');
    for (const agent of ['a1', 'a3']) await quorate(`agent register ${agent} --capabilities text --ttl 5m`);

    const planning = await begin('a1', 'plan-7');
    expect(await gatesOf('read-7')).to.match(/^gate after: waits for plan-7 \(running at a1 for /);
    await planning.end('complete', { result: 'three sources', usage: { usd: 0.12 } });
    expect([await spent(), await stateOf('read-7')]).to.deep.equal([{ usd: 0.12 }, 'pending']);

    // a2 never sends a heartbeat.
    await quorate('agent register a2 --capabilities text --ttl 3s');
    const lost = await begin('a2', 'read-7');
    await until('a2 to be lost', async () => ((await stateOf('read-7')) === 'pending' ? true : undefined));
    expect(await quorate('explain task read-7')).to.contain('pending: agent_down');
    expect(await spent()).to.deep.equal({ usd: 0.62 });

    const reading = await begin('a1', 'read-7');
    expect(reading.claim).to.have.nested.property('items[0].after[0].result', 'three sources');
    expect(await lost.end('complete', { usage: { usd: 5 } })).to.include({ code: 'stale_fence' });
    await reading.end('complete', { usage: { usd: 0.3 } });
    expect([await spent(), await stateOf('publish-7')]).to.deep.equal([{ usd: 0.92 }, 'blocked']);
    expect(await gatesOf('publish-7')).to.match(/^gate approval: waits for a person .*\nnext: quorate approve publish-7/);
    expect(await quorate('waiting')).to.match(/^task publish-7 in queue research\n/);

    await quorate('approve publish-7');
    expect(await quorate('task get publish-7')).to.contain('pending: approved (kim)');
    const publishing = await begin('a3', 'publish-7');
    await quorate('task submit publish --id publish-8 --labels tenant=acme --key site');
    expect(await gatesOf('publish-8')).to.match(/^gate key: key site is held by publish-7 \(running at a3 /);
    await publishing.end('complete', {});
    expect(await stateOf('publish-7')).to.equal('succeeded');
    await (await begin('a1', 'publish-8')).end('complete', {});
  });

  it('explains the gates that the example leaves open', async () => {
    await quorate('agent register b1 --capabilities b --ttl 5m');
    await quorate('queue set tight --requires b --rate 1/h --max-running 1 --budget usd=1 --reserve usd=0.6 --backoff 1h,1,1h');
    for (const id of ['b-1', 'b-2']) await quorate(`task submit b --id ${id} --queue tight`);
    const first = await begin('b1', 'b-1');
    await quorate('queue pause tight --reason repairs');

    const gates = (await gatesOf('b-2')).replaceAll(/\d+ (ms|s|min)\b/g, 'T');
    await first.end('fail', { error: 'timeout' });

    expect(gates.split('\n')).to.deep.equal([
      'gate paused: queue tight was paused by kim T ago: "repairs"',
      'next: quorate queue resume tight',
      'gate running: queue tight runs 1 of 1',
      'next: quorate queue set tight --max-running 2',
      'gate rate: queue tight starts 1 in T; the next in T',
      'gate budget: queue tight spent 0 of 1 usd; each start reserves 0.6, and 1 run',
      'next: quorate queue set tight --budget usd=2',
      'gate agent: 1 agent can do it: 1 full',
    ]);
    expect(await gatesOf('b-1')).to.match(/^gate time: attempt 2 of 3 starts in \d+ min, after "timeout"/);
  });

  it('explains an outage', async () => {
    const client = createClient({ endpoints: [base] });
    const worker = createWorker({ client, agent: { id: 'caller', capabilities: ['call'], concurrency: 20 } });
    worker.onTask('call', () => Promise.reject(new Error('connection refused')));
    await quorate('queue set calls --requires call --breaker-failures 1000 --breaker-trial 1h --backoff 1h,1,1h');
    await quorate('flow submit -', '- { type: call, queue: calls }\n'.repeat(100));

    await worker.start();
    await until('the outage', async () => ((await quorate('queue get calls')).includes('gate outage') ? true : pause(200, undefined)));
    await worker.drain();
    client.close();

    await quorate('task submit call --id late --queue calls');
    expect(await gatesOf('late')).to.match(/^gate outage: the last 100 attempts in queue calls failed, the last with "connection refused"/);
  });

  it('approves a task by a vote of the members', async () => {
    await quorate('task submit deploy --id deploy-1 --requires deploy --approval vote');
    expect(await gatesOf('deploy-1')).to.match(/^gate approval: waits for a vote of the members/);

    expect(await quorate('approve deploy-1')).to.equal('task deploy-1 is approved, and is pending now\n');

    const [, vote] = /task-approve +task:deploy-1 +(\w+)/.exec(await quorate('vote decisions')) ?? [];
    expect(await quorate('task get deploy-1')).to.contain(`approved (vote ${vote})`);
  });

  it('runs a graph of 1,000 tasks from one file, which goes on when its failed task is retried', async () => {
    // A binary tree of 999 tasks, and one that gathers 256 of the leaves.
    const tree = Array.from({ length: 999 }, (_, i) => `- { id: n${i + 1}, type: node, after: [${i === 0 ? '' : `n${(i + 1) >> 1}`}] }`);
    const leaves = Array.from({ length: 256 }, (_, i) => `n${512 + i}`);
    const graph = file('graph.yaml', [...tree, `- { id: last, type: node, after: [${leaves.join(', ')}] }`].join('\n'));
    const client = createClient({ endpoints: [...cluster.endpoints] });
    const worker = createWorker({ client, agent: { id: 'walker', capabilities: [], concurrency: 50 } });
    const done = new Set<string>();
    const early = new Array<string>();
    let isBroken = true;
    worker.onTask('node', ({ id, after }) => {
      if (id === 'n2' && isBroken) return Promise.reject(new FatalTaskError('disk full'));
      if (done.has(id) || after.some((before) => !done.has(before.id))) early.push(id);
      return Promise.resolve(done.add(id).size);
    });
    const counts = (wanted: object) =>
      until(JSON.stringify(wanted), async () => {
        const { tasks } = JSON.parse(await quorate('queue get default -o json'));
        return Object.entries(wanted).every(([state, count]) => tasks[state] === count) ? true : pause(200, undefined);
      });

    try {
      expect(await quorate(`flow submit ${graph}`)).to.equal('submitted 1000 tasks: 1 pending, 999 blocked\n');
      await worker.start();
      await counts({ succeeded: 488, dead: 1, blocked: 511 });
      expect(await gatesOf('n4')).to.match(/^gate after: task n2 died .* ago: "disk full"\nnext: quorate task retry n2/);
      const drawn = await quorate('task tree last');
      expect(drawn).to.contain('it runs after 512 tasks: 510 blocked, 1 dead, 1 succeeded').and.contain('next: quorate task retry n2');
      expect(drawn.split('\n')).to.have.length.below(50);

      isBroken = false;
      await quorate('task retry n2');
      await counts({ succeeded: 1000 });
    } finally {
      await worker.drain();
      client.close();
    }

    expect([done.size, early]).to.deep.equal([1000, []]);
  });
});
