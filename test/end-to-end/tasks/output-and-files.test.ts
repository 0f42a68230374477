import { type ChildProcess, execFileSync, spawn } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { mkdirSync, readdirSync } from 'node:fs';
import { join } from 'node:path';
import { expect } from 'chai';
import { createClient, createWorker, type QuorateClient } from '../../../src/client/index.ts';
import { startOf } from '../../../src/process/process-list.ts';
import { json, posting, served, until } from '../../support/polling.ts';
import { executable, inProcess, servedCommand } from '../../support/processes/executable.ts';
import { ProcessCluster, steady } from '../../support/processes/process-cluster.ts';

const mebibyte = 1024 * 1024;

// The tests tell one story. A late one restarts all nodes, and reads what those before it have written.
describe('end to end: output and files', function () {
  this.timeout(120_000);
  let cluster: ProcessCluster;
  let client: QuorateClient;
  let shell: ChildProcess | undefined;
  const report = randomBytes(8 * mebibyte);
  const lines = Array.from({ length: 10_000 }, (_, at) => `läuft ${at}\n`).join('');
  const at = (node: number): string => cluster.endpoints[node - 1] ?? '';
  const cli = (node: number, ...args: string[]) => servedCommand('--endpoints', at(node), 'task', ...args);
  const archived = (id: string) => until(`${id} to be archived`, async () => (await json(`${at(1)}/v1/tasks/${id}`))?.['archived']);

  /** A task that the test holds itself. Returns its fence. */
  async function hold(id: string, queue: string): Promise<number> {
    await client.tasks.submit({ id, type: id, queue, leaseMs: 600_000 });
    const { generation } = await client.agents.register({ id, capabilities: [], ttlMs: 300_000 });
    const [claimed] = await client.agents.claim(id, generation, { types: [id], waitMs: 30_000 });
    return claimed?.fence ?? 0;
  }

  before(async () => {
    cluster = await ProcessCluster.up(3, ...steady);
    client = createClient({ endpoints: cluster.endpoints });
    await client.queues.set('brief', { keepMs: 0 });
    await client.queues.set('pings', { history: 'none' });
  });

  after(async () => {
    shell?.kill('SIGKILL');
    client?.close();
    await cluster?.down();
  });

  it('keeps the first 4 MiB and the last 64 KiB, and says what is missing', async () => {
    const fence = await hold('long', 'brief');

    for (let piece = 0; piece < 80; piece++)
      await client.tasks.heartbeat('long', fence, undefined, { output: { offset: piece * 65_536, text: `${piece % 10}`.repeat(65_536) } });
    await client.tasks.complete('long', fence, null);
    const { stdout, stderr } = await cli(3, 'output', 'long', '--fence', `${fence}`);

    expect([stdout.length, stdout.slice(4 * mebibyte - 2, 4 * mebibyte + 2)]).to.deep.equal([4 * mebibyte + 65_536, '3399']);
    expect(stderr).to.include(`${15 * 65_536} bytes are not kept`);
  });

  it('keeps the output, the stack and the files of each attempt of a handler', async () => {
    const worker = createWorker({ client, agent: { id: 'writer', capabilities: [] } }).onTask('write', async (_task, context) => {
      await context.attach('note.txt', `of attempt ${context.attempt}`);
      if (context.attempt === 2) await context.attach('report.pdf', report);
      context.output(context.attempt === 1 ? 'about to fail\n' : lines);
      if (context.attempt === 1) throw new Error('no paper');
    });
    await worker.start();

    await client.tasks.submit({ id: 'fix', type: 'write', queue: 'brief', backoff: { baseMs: 0, factor: 1, maxMs: 0 } });
    await archived('fix');
    await worker.drain();

    expect(await served(`${at(2)}/v1/history/tasks/fix`))
      .to.have.nested.property('attempts[0].stack')
      .that.includes('output-and-files');
    expect(await client.tasks.output('fix')).to.include({ text: lines, archived: true });
    expect(report.equals(await client.tasks.file('fix', 'report.pdf'))).to.equal(true);
    expect((await cli(2, 'file', 'fix')).stdout).to.match(/report\.pdf +8388608 +2/);
    expect((await cli(2, 'file', 'fix', 'note.txt')).stdout).to.equal('of attempt 2');
    expect((await cli(3, 'file', 'fix', 'note.txt', '--attempt', '1')).stdout).to.equal('of attempt 1');
    expect((await inProcess('--endpoints', at(1), 'task', 'output', 'fix', '--attempt', '3')).stderr).to.include('no attempt 3');
  });

  it('refuses files beyond its rules, and gives a download, never a page', async () => {
    const fence = await hold('page', 'default');
    const pinged = await hold('ping', 'pings');
    const put = async (path: string, body: string): Promise<unknown> => {
      const response = await fetch(`${at(2)}/v1/tasks/${path}`, { method: 'PUT', body });
      return [response.status, ((await response.json()) as { code?: string }).code];
    };

    expect(await put(`page/files/a.html?fence=${fence}`, '<script>')).to.deep.equal([200, undefined]);
    expect(await put(`page/files/empty?fence=${fence}`, '')).to.deep.equal([200, undefined]);
    expect(await put('page/files/a', '')).to.deep.equal([400, 'invalid_argument']);
    expect(await put(`page/files/..%2Fa?fence=${fence}`, '')).to.deep.equal([400, 'invalid_argument']);
    expect(await put(`page/files/a?fence=${fence + 1}`, '')).to.deep.equal([409, 'stale_fence']);
    expect(await put(`page/files/a?fence=${fence}`, 'x'.repeat(8 * mebibyte + 1))).to.deep.equal([413, 'too_large']);
    expect(await put(`ping/files/a?fence=${pinged}`, '')).to.deep.equal([409, 'wrong_state']);
    expect(await client.tasks.file('page', 'empty')).to.have.length(0);
    expect(await served(`${at(3)}/v1/tasks/page/files/a`)).to.include({ status: 404 });
    expect(Object.fromEntries((await fetch(`${at(3)}/v1/tasks/page/files/a.html`)).headers)).to.include({
      'content-type': 'application/octet-stream',
      'content-disposition': 'attachment; filename="a.html"',
      'x-content-type-options': 'nosniff',
    });
  });

  it('attaches what a command leaves in its folder, and keeps the folder if a file is refused', async () => {
    const folder = join(cluster.directory, 'tmp');
    mkdirSync(folder);
    const args = ['agent', 'run', '--id', 'sh', '--exec', 'sh', '--stdin', 'text', '--endpoints', at(1)];
    shell = spawn(process.execPath, [executable, ...args], { stdio: 'ignore', env: { ...process.env, TMPDIR: folder } });
    const run = async (id: string, payload: string) =>
      client.tasks.result((await client.tasks.submit({ id, type: 'sh', payload, maxAttempts: 1 })).id);

    await run('quick', 'echo done; echo why > "$QUORATE_FILES_DIR/log.txt"; exit 3');
    const refused = await run('spaced', 'echo a > "$QUORATE_FILES_DIR/my report"');

    expect((await cli(2, 'file', 'quick', 'log.txt')).stdout).to.equal('why\n');
    const left = readdirSync(folder).filter((name) => name.startsWith('quorate-files'));
    expect(refused.error).to.include(`${join(folder, left.join())} stays: invalid_argument: no file can be named "my report"`);
  });

  it('has all that at every node after a restart, and the last words of a worker that was killed', async () => {
    await client.tasks.submit({ id: 'crash', type: 'sh', payload: 'echo first; sleep 1; echo last words; sleep 100', maxAttempts: 1 });
    await until('the last words', async () => (await client.tasks.output('crash')).text.endsWith('words\n') || undefined);
    shell?.kill('SIGKILL');
    await client.agents.deregister('sh');
    // A node's commands keep their order, so its output is in the log before this.
    await served(`${at(1)}/v1/tasks/crash`);
    await served(`${at(1)}/v1/kv/after`, { method: 'PUT', body: '{"value":""}' });

    for (const node of [1, 2, 3]) process.kill(cluster.pid(node), 'SIGKILL');
    await Promise.all([1, 2, 3].map((node) => cluster.dev('restart', node)));

    for (const node of [1, 2, 3]) {
      expect((await cli(node, 'output', 'crash')).stdout).to.equal('first\nlast words\n');
      expect((await cli(node, 'output', 'quick')).stdout).to.equal('done\n');
      expect((await cli(node, 'output', 'fix', '--attempt', '1')).stdout).to.equal('about to fail\n');
      expect((await cli(node, 'output', 'fix')).stdout).to.equal(lines);
    }
    const args = [executable, 'task', 'file', 'fix', 'report.pdf', '--endpoints', cluster.endpoints.join()];
    expect(report.equals(execFileSync(process.execPath, args, { maxBuffer: Infinity }))).to.equal(true);
  });

  it('keeps the newest output of a running task if its node gets SIGTERM', async () => {
    const fence = await hold('stopped', 'default');
    for (const text of ['first\n', 'gathered\n']) await served(`${at(3)}/v1/tasks/stopped/heartbeat`, posting({ fence, output: { text } }));

    const pid = cluster.pid(3);
    process.kill(pid, 'SIGTERM');
    await until('the node to exit', async () => startOf(pid) === undefined || undefined);
    await cluster.dev('restart', 3);

    expect((await cli(1, 'output', 'stopped')).stdout).to.equal('first\ngathered\n');
  });
});
