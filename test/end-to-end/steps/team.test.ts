import { type ChildProcess, execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import { cpSync, mkdirSync, readdirSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { fileURLToPath } from 'node:url';
import { expect } from 'chai';
import { createClient, type QuorateClient } from '../../../src/client/index.ts';
import { posting, untilSlowly } from '../../support/polling.ts';
import { ProcessCluster, steady } from '../../support/processes/process-cluster.ts';

const root = fileURLToPath(new URL('../../../..', import.meta.url));
const example = join(root, 'examples/team');
const agents = ['planner.ts', 'reader.ts', 'reader.py', 'operator.ts'];

describe('end to end: the example of a team', function () {
  this.timeout(180_000);
  let cluster: ProcessCluster;
  let client: QuorateClient;
  let app: string;
  let env: NodeJS.ProcessEnv;
  const running = new Map<string, ChildProcess>();

  before(async () => {
    cluster = await ProcessCluster.up(4, ...steady);
    client = createClient({ endpoints: cluster.endpoints, timeoutMs: 60_000 });
    app = join(cluster.directory, 'app');
    cpSync(example, app, { recursive: true });
    writeFileSync(join(app, 'package.json'), '{ "type": "module" }');
    mkdirSync(join(app, 'node_modules'));
    symlinkSync(root, join(app, 'node_modules/quorate'));
    for (const name of ['zod', '@types']) symlinkSync(join(root, 'node_modules', name), join(app, 'node_modules', name));
    const sdk = join(root, 'sdk');
    env = { ...process.env, QUORATE_ENDPOINTS: cluster.endpoints.join(), PYTHONPATH: sdk, MYPYPATH: sdk, PYTHONDONTWRITEBYTECODE: '1' };
  });
  after(async () => {
    for (const child of running.values()) child.kill('SIGKILL');
    client.close();
    await cluster.down();
  });

  /** Kills the program if it runs, and starts it. */
  function restart(file: string) {
    running.get(file)?.kill('SIGKILL');
    const child = spawn(file.endsWith('.py') ? 'python3' : process.execPath, [file], { cwd: app, env });
    running.set(file, child);
    return child;
  }

  async function restartLeader(): Promise<void> {
    const leader = await cluster.leader();
    await cluster.dev('kill', leader);
    await cluster.dev('restart', leader);
  }

  const outputOf = (program: string, ...args: string[]) =>
    new Promise<string>((resolve) => execFile(program, args, { cwd: app, env }, (_, stdout, stderr) => resolve(stdout + stderr)));

  /** Writes a copy of the file with one mistake, and returns the copy's name. */
  function misspelt(file: string, right: string, wrong: string): string {
    writeFileSync(join(app, `wrong_${file}`), readFileSync(join(app, file), 'utf8').replace(right, wrong));
    return `wrong_${file}`;
  }

  const votesAt = async (endpoint: string) =>
    ((await (await fetch(`${endpoint}/v1/votes`)).json()) as { items: { id: string; kind: string }[] }).items.filter(
      ({ kind }) => kind === 'roll-back',
    );

  it('is whole in its guide', () => {
    const blocks = readFileSync(join(root, 'docs/guide/team.md'), 'utf8').matchAll(/^```(?:ts|python)\n([^]*?)^```$/gm);
    const files = readdirSync(example).filter((name) => /\.(ts|py)$/.test(name));

    expect(Array.from(blocks, ([, code]) => code)).to.have.members(files.map((name) => readFileSync(join(example, name), 'utf8')));
  });

  it('passes strict tsc and mypy, which refuse a misspelt payload', async () => {
    const strict = ['--strict', '--noEmit', '--skipLibCheck', '--allowImportingTsExtensions', '--module', 'nodenext', '--types', 'node'];
    misspelt('planner.ts', 'readLogs, { service }', 'readLogs, { servcie: service }');
    const files = readdirSync(app).filter((name) => name.endsWith('.ts'));

    const typescript = await outputOf(join(root, 'node_modules/.bin/tsc'), ...strict, '--lib', 'esnext', ...files);
    const python = await outputOf('mypy', '--strict', 'reader.py', misspelt('reader.py', 'payload["service"]', 'payload["servcie"]'));

    expect(typescript).to.match(/^wrong_planner\.ts.*'servcie'.*\n$/);
    expect(python).to.match(/^wrong_reader\.py.*"servcie"[^]*Found 1 error in 1 file/);
  });

  it('passes its own test', async () => {
    env['QUORATE_SEEDS'] = '2';

    expect(await outputOf(process.execPath, '--test', '--test-reporter=tap', 'team.test.ts')).to.include('# pass 2');
  });

  it('ends with one vote and one rollback, while the leader and every agent are killed, also during the vote', async () => {
    const [first = '', ...others] = cluster.endpoints;
    const asker = restart('ask.ts');
    const printed = text(asker.stdout);
    const exit = once(asker, 'exit');
    restart('planner.ts');
    await untilSlowly('the calls', async () => (await client.tasks.list({ type: 'read-logs' }).next()).value);
    for (const file of agents) restart(file);
    await restartLeader();
    for (const file of ['reader.ts', 'reader.py']) restart(file);

    const { id } = await untilSlowly('the vote', async () => (await votesAt(first))[0]);
    for (const endpoint of others) {
      await untilSlowly(
        'a ballot',
        async () => (await fetch(`${endpoint}/v1/votes/${id}/ballots`, posting({ choice: 'approve' }))).ok || undefined,
      );
      for (const file of agents) restart(file);
      await restartLeader();
    }

    expect(await exit).to.deep.equal([0, null]);
    expect(await printed)
      .to.include('search: 3 errors\n')
      .and.include("{ culprit: 'search', outcome: 'approve' }");
    const rollbacks = readdirSync(app).filter((name) => name.startsWith('rollback-'));
    expect(rollbacks.map((name) => readFileSync(join(app, name), 'utf8'))).to.deep.equal(['search']);
    const votes = await Promise.all(cluster.endpoints.map(votesAt));
    expect([...new Set(votes.flat().map((vote) => vote.id))]).to.deep.equal([id]);
  });
});
