import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { expect } from 'chai';
import * as z from 'zod';
import { createClient, createWorker, FatalTaskError, type QuorateClient } from '../../../src/client/index.ts';
import { QuorateError } from '../../../src/core/errors.ts';
import { json, post, posting, served, until } from '../../support/polling.ts';
import { executable, servedCommand } from '../../support/processes/executable.ts';
import { ProcessCluster } from '../../support/processes/process-cluster.ts';
import { run } from '../../support/processes/run.ts';

const codeOf = (error: unknown): string => (error instanceof QuorateError ? error.code : String(error));
const healthy = z.object({ partition: z.object({ state: z.literal('healthy') }) });
const claimed = z.object({ items: z.tuple([z.object({ fence: z.number() })]) });
const reach = z.object({ partition: z.object({ reachable: z.array(z.string()) }) });

// The tests share one cluster. The last one stops a node for good.
describe('end to end: clients and workers', function () {
  this.timeout(90_000);
  let cluster: ProcessCluster;
  let client: QuorateClient;
  const children: ChildProcess[] = [];

  before(async () => {
    cluster = await ProcessCluster.up(3);
    client = createClient({ endpoints: cluster.endpoints });
  });

  afterEach(() => {
    for (const child of children.splice(0)) child.kill('SIGKILL');
  });

  after(async () => {
    client.close();
    await cluster.down();
  });

  /** Waits until a node that was killed or frozen takes part again. */
  async function whole(): Promise<void> {
    for (const endpoint of cluster.endpoints) {
      await until(`${endpoint} to hear all`, async () => healthy.safeParse(await json(`${endpoint}/v1/status`)).data);
      await until(`${endpoint} to serve`, async () => (await json(`${endpoint}/v1/kv?limit=1`))?.['items']);
    }
  }

  describe('the client: stream, sessions and workers', () => {
    it('writes and reads keys, and tells a definite failure', async () => {
      const { version } = await client.kv.put('c/a', 'one');

      expect(await client.kv.get('c/a')).to.deep.equal({ key: 'c/a', value: 'one', version });
      expect(await client.kv.get('c/none')).to.equal(undefined);
      const error = await client.kv.put('c/a', 'two', { ifVersion: 0 }).catch((failed: unknown) => failed);
      expect(codeOf(error)).to.equal('version_mismatch');
      expect(error instanceof QuorateError && error.isDefinite).to.equal(true);
    });

    it('calls the agent of a task that is cancelled, which would otherwise begin it', async () => {
      const { generation } = await client.agents.register({ id: 'called', capabilities: ['called'] });
      await client.tasks.submit({ id: 'unwanted', type: 't', requires: ['called'] });
      await client.agents.claim('called', generation, { waitMs: 10_000 });
      const called = new Promise((resolve) => client.agents.onCalled('called', resolve));

      await client.tasks.cancel('unwanted');

      await called;
      expect((await client.agents.heartbeat('called', generation)).commands).to.deep.equal([{ type: 'cancel', taskId: 'unwanted' }]);
      await client.agents.deregister('called');
    });

    it('keeps the messages of an agent at the node of its heartbeats, although its claims go to another', async () => {
      const [beats, claims, sender] = cluster.endpoints.map((endpoint) => `${endpoint}/v1`);
      const { generation } = await client.agents.register({ id: 'split', capabilities: ['split'], swarms: ['split'] });
      const beat = (): Promise<unknown> => served(`${beats}/agents/split/heartbeat`, posting({ generation }));
      await beat();
      await until('the claims to be known at the node of the heartbeats', async () => {
        await post(`${claims}/agents/split/claims`, { generation, waitMs: 0 });
        return (await json(`${beats}/agents/split`))?.['heardBy'] === 'node-2' || undefined;
      });

      await served(`${sender}/swarms/split/broadcast`, posting({ message: 1 }));

      expect(await beat()).to.deep.include({ commands: [{ type: 'message', swarm: 'split', message: 1 }] });
    });

    it('carries out every write once when its connection breaks again and again', async () => {
      const writes = Array.from({ length: 200 }, async (_, i) => {
        if (i % 20 === 0) client.reconnect();
        await client.tasks.submit({ id: `once-${i}`, type: 'never', requires: ['nobody'] });
        return client.kv.put('c/count', String(i));
      });
      const versions = (await Promise.all(writes)).map(({ version }) => version);

      expect(new Set(versions).size).to.equal(200);
      const task = await served(`${cluster.endpoints[0]}/v1/tasks/once-7`);
      expect(task['history']).to.have.length(1);
    });

    it('goes on through another node when the one it uses is killed', async () => {
      const leader = await cluster.leader();
      await client.kv.put('c/failover', 'before');

      await cluster.dev('kill', leader);
      const { version } = await client.kv.put('c/failover', 'after', { timeoutMs: 30_000 });

      expect(await client.kv.get('c/failover', { timeoutMs: 30_000 })).to.deep.equal({ key: 'c/failover', value: 'after', version });
      expect((await cluster.dev('restart', leader)).code).to.equal(0);
      await whole();
    });

    it('completes each of 2,000 quick, slow and failing tasks once with its own result, although the leader is killed', async () => {
      const leader = await cluster.leader();
      const numbers = [...Array(2000).keys()];
      const succeeded: number[] = [];
      const errors: unknown[] = [];
      const agent = { id: 'runner', capabilities: ['runs'], concurrency: 50, ttlMs: 60_000 };
      const worker = createWorker({ client, agent, onError: (error) => errors.push(error) });
      worker.onTask('run', async ({ payload }, { attempt }) => {
        const number = Number(payload);
        if (number % 199 === 0 && attempt === 1) throw new Error('the first attempt fails');
        if (number % 97 === 0) await pause(200);
        if (succeeded.push(number) === 700) process.kill(cluster.pid(leader), 'SIGKILL');
        return { number };
      });
      const alike = { type: 'run', requires: ['runs'], leaseMs: 60_000, backoff: { baseMs: 100, factor: 1, maxMs: 100 } };
      await client.tasks.submitAll(numbers.map((payload) => Object.assign({ id: `run-${payload}`, payload }, alike)));

      await worker.start();
      await until('all handlers to succeed', async () => new Set(succeeded).size === numbers.length || undefined);
      await worker.drain({ deadlineMs: 30_000 });
      expect((await cluster.dev('restart', leader)).code).to.equal(0);
      await whole();

      const results: unknown[] = [];
      for await (const { id, result } of client.tasks.list({ type: 'run', state: 'succeeded' })) results.push([id, result]);
      expect(results).to.deep.equal(numbers.map((number) => [`run-${number}`, { number }]));
      expect(succeeded).to.have.length(numbers.length);
      // The repeat of a failure whose answer was lost may be refused.
      expect(errors.map(codeOf).filter((code) => code !== 'outcome_unknown')).to.deep.equal([]);
    });

    it('hands tasks to a worker, and its results to the cluster', async () => {
      const worker = createWorker({ client, agent: { id: 'w1', capabilities: ['double'], concurrency: 4 } })
        .onTask('double', (task) => Promise.resolve(Number(task.payload) * 2))
        .onTask('never', () => Promise.reject(new FatalTaskError('not possible')));
      await worker.start();
      await client.tasks.submitAll([1, 2, 3].map((n) => ({ id: `double-${n}`, type: 'double', payload: n, requires: ['double'] })));
      await client.tasks.submit({ id: 'fatal', type: 'never', requires: ['double'] });

      const ended = await Promise.all(['double-1', 'double-2', 'double-3', 'fatal'].map((id) => client.tasks.result(id)));

      expect(ended.map(({ result }) => result)).to.deep.equal([2, 4, 6, undefined]);
      expect(ended.at(-1)).to.include({ state: 'dead', error: 'not possible', attempt: 1 });
      await worker.drain();
      expect((await served(`${cluster.endpoints[0]}/v1/agents/w1`))['code']).to.equal('unknown_agent');
    });
  });

  describe('agent run', () => {
    /** A worker whose capability is its name. */
    function work(name: string, exec: string): ChildProcess {
      const args = ['agent', 'run', '--id', name, '--capabilities', name, '--exec', exec, '--endpoints', cluster.endpoints.join(',')];
      const child = spawn(process.execPath, [executable, ...args], { stdio: ['ignore', 'ignore', 'pipe'] });
      children.push(child);
      return child;
    }

    const submit = (id: string, capability: string, more: object = {}) =>
      served(`${cluster.endpoints[0]}/v1/tasks`, posting({ id, type: 'any', requires: [capability], ...more }));

    const inState = (id: string, state: string, at = cluster.endpoints[0], slowMs = 0): Promise<Record<string, unknown>> =>
      until(`${id} to be ${state}`, async () => {
        const task = await json(`${at}/v1/tasks/${id}`, { signal: AbortSignal.timeout(1000) });
        return task?.['state'] === state ? task : pause(slowMs, undefined);
      });

    /** A command that writes its pid to this file, and then does the rest. It gets its input once the worker watches it. */
    const announced = (file: string, rest: string): string => `read payload; echo $$ > ${join(cluster.directory, file)}; ${rest}`;

    /** A task is `running` before its command has begun, and a worker that is stopped in between gives it back. */
    const pidIn = (file: string): Promise<number> =>
      until('the command to begin', () => {
        const path = join(cluster.directory, file);
        return (existsSync(path) && Number(readFileSync(path, 'utf8'))) || undefined;
      });

    it('ends by itself, and warns of its result, if it is stopped while no node answers', async () => {
      const go = join(cluster.directory, 'unheard-go');
      const child = work('unheard', announced('unheard', `until [ -e ${go} ]; do sleep 0.05; done`));
      let said = '';
      child.stderr?.on('data', (data) => (said += String(data)));
      await submit('unheard', 'unheard', { leaseMs: 600_000 });
      await pidIn('unheard');
      for (const node of [1, 2, 3]) process.kill(cluster.pid(node), 'SIGSTOP');
      try {
        writeFileSync(go, '');
        child.kill('SIGTERM');

        expect(await once(child, 'close')).to.deep.equal([0, null]);
        expect(said).to.include('no node confirmed it before the drain ended');
      } finally {
        for (const node of [1, 2, 3]) process.kill(cluster.pid(node), 'SIGCONT');
        await whole();
      }
    });

    it("completes with the command's output, and fails with the end of its stderr", async () => {
      work(
        'echo',
        'read payload; if [ "$payload" = null ]; then echo "nothing to do" >&2; exit 3; fi; echo "{\\"was\\":$payload,\\"attempt\\":$QUORATE_ATTEMPT,\\"fence\\":$QUORATE_FENCE,\\"of\\":\\"$QUORATE_TASK_TYPE $QUORATE_TASK_ID\\"}"',
      );
      await submit('good', 'echo', { payload: [1] });
      await submit('bad', 'echo', { maxAttempts: 1 });

      const { fence, result } = await inState('good', 'succeeded');
      expect(result).to.deep.equal({ was: [1], attempt: 1, fence, of: 'any good' });
      expect((await inState('bad', 'dead'))['error']).to.equal('exit 3: nothing to do');
    });

    it('kills the command of a cancelled task before it says so', async () => {
      work('sleep', announced('sleeping', 'sleep 1000'));
      await submit('endless', 'sleep', { leaseMs: 6000 });
      const pid = await pidIn('sleeping');

      await served(`${cluster.endpoints[0]}/v1/tasks/endless`, { method: 'DELETE' });

      expect((await inState('endless', 'cancelled'))['error']).to.equal('cancelled');
      expect(() => process.kill(pid, 0)).to.throw('ESRCH');
    });

    it('leaves no command behind when it is killed, as another agent gets the task', async () => {
      const worker = work('victim', announced('orphan', 'sleep 1000'));
      await submit('twice', 'victim');
      const pid = await pidIn('orphan');

      worker.kill('SIGKILL');

      await until('the command to end', () => {
        try {
          process.kill(pid, 0);
          return undefined;
        } catch {
          return true;
        }
      });
    });

    it('keeps its lease through another node when the one it uses is stopped', async () => {
      work('slow', announced('outlasting', 'sleep 9; echo 1'));
      await submit('outlasting', 'slow', { leaseMs: 8000 });
      await pidIn('outlasting');
      const leader = await cluster.leader();

      process.kill(cluster.pid(leader), 'SIGSTOP');
      const ended = await inState('outlasting', 'succeeded', cluster.endpoints[leader % 3], 250);
      process.kill(cluster.pid(leader), 'SIGCONT');

      expect(ended).to.include({ attempt: 1, result: 1 });
    });

    it("says which node noticed an agent's silence, and by which measure", async () => {
      const [endpoint = ''] = cluster.endpoints;
      await served(`${endpoint}/v1/agents/mute`, { ...posting({ capabilities: ['none'], ttlMs: 1000 }), method: 'PUT' });
      // A stall may cause an election before or after the agent is marked down.
      const first = await cluster.leader();
      await until('it to be marked down', async () =>
        (await json(`${endpoint}/v1/agents/mute`))?.['status'] === 'down' ? true : undefined,
      );
      const leader = await cluster.leader();

      const { stdout, stderr } = await servedCommand('explain', 'agent', 'mute', '--endpoints', cluster.endpoints[leader % 3] ?? '');

      expect(stdout, stderr).to.match(new RegExp(`^agent mute is down\\n  node-[${first}${leader}] had not heard from it for \\d+ ms`));
    });

    it('finishes its running tasks and deregisters when it is stopped together with the reader of its log', async () => {
      const go = join(cluster.directory, 'end');
      const child = work('last', announced('last', `until [ -e ${go} ]; do sleep 0.05; done; echo 2`));
      await submit('last', 'last');
      await pidIn('last');

      const exit = new Promise<number | null>((resolve) => child.once('exit', resolve));
      child.stderr?.destroy();
      child.kill('SIGTERM');
      await until('the drain', async () => (await json(`${cluster.endpoints[0]}/v1/agents/last`))?.['status'] === 'draining' || undefined);
      writeFileSync(go, '');

      expect(await exit).to.equal(0);
      expect((await inState('last', 'succeeded'))['result']).to.equal(2);
      expect((await served(`${cluster.endpoints[0]}/v1/agents/last`))['code']).to.equal('unknown_agent');
    });
  });

  describe('numbers, output and the drain of a node', () => {
    before(whole);

    const at = (node: number): string => cluster.endpoints[(node - 1) % 3] ?? '';
    const cli = (node: number, ...args: string[]) => run('--endpoints', at(node), ...args);
    const read = async (node: number, ...args: string[]) => (await servedCommand('--endpoints', at(node), ...args)).stdout;

    it('follows the output of a command at another node than that of its agent, to its last words', async () => {
      const go = join(cluster.directory, 'go');
      const exec = `echo first >&2; until [ -e ${go} ]; do sleep 0.05; done; echo läst`;
      const args = ['agent', 'run', '--id', 'sh', '--capabilities', 'sh', '--exec', exec, '--endpoints', at(1)];
      children.push(spawn(process.execPath, [executable, ...args], { stdio: 'ignore' }));
      await client.queues.set('shell');
      await client.tasks.submit({ id: 'talk', type: 'any', requires: ['sh'], queue: 'shell' });

      const followed = cli(2, 'task', 'output', 'talk', '--follow');
      const first = await until('the first line', async () => {
        const output = await client.tasks.output('talk');
        return output.text === '' || output.state === 'assigned' ? undefined : output;
      });
      const forged = await served(`${at(3)}/v1/tasks/talk/heartbeat`, posting({ fence: first.fence + 1, output: { text: 'forged' } }));
      writeFileSync(go, '');

      expect(first).to.include({ state: 'running', text: 'first\n' });
      expect(forged).to.include({ code: 'stale_fence' });
      expect(await followed).to.include({ code: 0, out: 'first\nläst\n' });
      expect((await followed).err, 'at most the wait for an agent that starts slowly').to.match(/^(talk waits .*\n( {2}.*\n)*)*$/);
      expect(await client.tasks.output('talk', { after: first })).to.include({ offset: 6, end: 12, text: 'läst\n' });
      expect(await served(`${at(3)}/v1/tasks/talk/output?from=6&fence=1`), 'from of another attempt').to.include({ offset: 0 });
    });

    it('has the numbers of that task at every node, and tells the client of a full queue when to come back', async () => {
      await client.queues.set('narrow', { maxWaiting: 1 });
      await client.tasks.submit({ type: 'any', queue: 'narrow', requires: ['nobody'] });

      const refused = await until('an answer of the leader', async () => {
        const answer = await fetch(`${at(2)}/v1/tasks`, posting({ type: 'any', queue: 'narrow' }));
        return answer.status === 503 || answer.status === 504 ? undefined : answer;
      });
      const csv = await read(3, 'queue', 'stats', '-o', 'csv');
      const table = await read(2, 'queue', 'stats', 'shell');
      const stats = await Promise.all([1, 2, 3].map((node) => served(`${at(node)}/v1/queues/shell/stats`)));

      expect([refused.status, refused.headers.get('retry-after')]).to.deep.equal([429, '30']);
      expect(csv).to.match(
        /^queue,waiting,running,submitted,started,succeeded,.*\ndefault,.*\nnarrow,1,0,1,0,0,0,0,,,,,0,0,0,0,,,,\nshell,0,0,1,1,1,/,
      );
      expect(table).to.match(/^MINUTE .*\nsucceeded +- +1\n/s);
      const { ran } = await client.queues.stats('shell');
      expect(ran).to.include({ count: 1, p95Ms: ran.maxMs, p999Ms: ran.maxMs });
      for (const each of stats) expect(each).to.deep.include({ ran });
      expect(await served(`${at(1)}/v1/queue-stats?limit=1`)).to.include({ cursor: 'default' });
      expect(await (await fetch(`${at(3)}/metrics`)).text()).to.contain('\nquorate_queue_tasks{queue="narrow",state="pending"} 1\n');
    });

    it('drains the leader while a task runs and others come, and none loses an attempt', async () => {
      const leader = await cluster.leader();
      const drained = new AbortController();
      const worker = createWorker({ client, agent: { id: 'w', capabilities: ['w'], concurrency: 4 } });
      worker.onTask('quick', () => Promise.resolve(1));
      worker.onTask('long', async (_task, context) => {
        context.progress(0.5, 'half "way"');
        await once(drained.signal, 'abort');
      });
      await worker.start();
      const ids = [(await client.tasks.submit({ type: 'long', requires: ['w'], id: 'long' })).id];
      await until('the note', async () =>
        (await cli(leader + 1, 'task', 'get', 'long')).out.includes('"half \\"way\\""') ? true : undefined,
      );
      const { generation } = await client.agents.register({ id: 'idle', capabilities: [] });
      const claim = post(`${at(leader)}/v1/agents/idle/claims`, { generation, waitMs: 30_000, types: ['none'] });
      // The node stays while an agent that uses it holds a task, so the test can't miss that it is not ready.
      const holder = await client.agents.register({ id: 'holder', capabilities: ['held'], ttlMs: 60_000 });
      await client.tasks.submit({ id: 'held', type: 'held', requires: ['held'] });
      const held = await served(`${at(leader)}/v1/agents/holder/claims`, posting({ generation: holder.generation, waitMs: 5000 }));
      const [{ fence }] = claimed.parse(held).items;

      const elsewhere = await post(`${at(leader + 1)}/v1/members/node-${leader}/drain`, {});
      const drain = cli(leader, 'member', 'drain');
      void drain.finally(() => drained.abort());
      const unready = until(
        'readiness to fail by the drain',
        async () => /draining/.exec(String((await json(`${at(leader)}/readyz`))?.['detail'])) ?? undefined,
      ).then(() => served(`${at(leader)}/v1/tasks/held/complete`, posting({ fence })));
      while (!drained.signal.aborted) ids.push((await client.tasks.submit({ type: 'quick', requires: ['w'] })).id);

      expect(elsewhere).to.include({ code: 'wrong_state' });
      expect(await claim).to.include({ code: 'unavailable' });
      expect(await unready).to.include({ state: 'succeeded' });
      expect(await drain).to.include({ code: 0, out: `node-${leader} is drained and stops\n` });
      await until('the node to stop', () => (cluster.logEnd(leader).includes('"stopped"') ? true : undefined));
      for (const id of ids) expect(await client.tasks.result(id), id).to.include({ state: 'succeeded', attempt: 1 });
      await worker.drain();
      await until('another node to miss it', async () => {
        const { data } = reach.safeParse(await json(`${at(leader + 1)}/v1/status`));
        return data?.partition.reachable.includes(`node-${leader}`) === false || undefined;
      });
      expect((await cli(leader + 1, 'member', 'drain')).err).to.contain('1 of 3 voters would be ready; 2 required');
    });
  });
});
