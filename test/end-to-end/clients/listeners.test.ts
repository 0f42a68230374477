import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { expect } from 'chai';
import { createClient, createWorker, type QuorateClient } from '../../../src/client/index.ts';
import { served, until } from '../../support/polling.ts';
import { Daemons } from '../../support/processes/daemons.ts';
import { executable, inProcess } from '../../support/processes/executable.ts';
import { freePorts } from '../../support/processes/ports.ts';

const sdk = fileURLToPath(new URL('../../../../sdk', import.meta.url));

describe('end to end: programs that listen', function () {
  this.timeout(120_000);
  let daemons: Daemons;
  let port: number;
  let url: string;
  let client: QuorateClient;
  let children: ChildProcess[];

  /** Founds a cluster of one node, always at the same address. */
  async function found(name: string): Promise<void> {
    await inProcess(
      'cluster',
      'init',
      '--nodes',
      '1',
      '--dir',
      join(daemons.directory, name),
      '--http-port',
      `${port}`,
      '--peer-port',
      `${port + 1}`,
    );
    daemons.start(`${name}/node-1`, []);
    await served(`${url}/v1/kv`);
  }

  /** Starts a program. Returns a function that gives its output so far. */
  function follow(program: string, ...args: string[]): () => string {
    const env = { ...process.env, QUORATE_ENDPOINTS: url, PYTHONPATH: sdk };
    const child = spawn(program, args, { env, stdio: ['ignore', 'pipe', 'ignore'] });
    children.push(child);
    let output = '';
    child.stdout.on('data', (piece: Buffer) => (output += piece.toString()));
    return () => output;
  }

  const command = (line: string) => follow(process.execPath, executable, ...line.split(' '));
  const python = (code: string) => follow(process.env['PYTHON'] ?? 'python3', '-B', '-u', '-c', `import quorate\n${code}`);

  /** The same for a loop of the library, which ends with the client. */
  function collect(items: AsyncIterable<unknown>): () => string {
    let output = '';
    const loop = async (): Promise<void> => {
      for await (const item of items) output += `${JSON.stringify(item)}\n`;
    };
    loop().catch((error: unknown) => (output += String(error)));
    return () => output;
  }

  async function allShow(outputs: readonly (() => string)[], wanted: RegExp): Promise<void> {
    for (const [at, output] of outputs.entries()) await until(`${wanted} from listener ${at}`, () => wanted.test(output()) || undefined);
  }

  beforeEach(async () => {
    daemons = new Daemons();
    port = await freePorts(2);
    url = `http://127.0.0.1:${port}`;
    children = [];
    await found('old');
    client = createClient({ endpoints: [url] });
  });
  afterEach(async () => {
    client.close();
    await Promise.all(children.filter((child) => child.kill('SIGKILL')).map((child) => once(child, 'exit')));
    await daemons.down();
  });

  for (const [size, writes] of [
    ['shorter', 0],
    ['longer', 60],
  ] as const)
    it(`get a gap and the new events from a cluster that is founded again, and has a ${size} log`, async () => {
      const submit = (id: string) => inProcess('--endpoints', url, 'task', 'submit', 'job', '--id', id);
      const write = async (count: number): Promise<void> => {
        for (let left = count; left > 0; left--) await inProcess('--endpoints', url, 'kv', 'put', 'filler', `${left}`);
      };
      const watch = command('task watch --from 0');
      const outputs = [watch, collect(client.events())];
      await write(30);
      await submit('before');
      await allShow(outputs, /before/);
      children[0]?.kill('SIGSTOP');

      await daemons.kill('old/node-1');
      await found('new');
      await submit('after');
      await write(writes);
      children[0]?.kill('SIGCONT');

      await allShow(outputs, /before.*gap.*after/s);
    });

  it('get a gap over HTTP if they resume beyond the end of the log', async () => {
    await client.kv.put('k', 'v');

    const { body } = await fetch(`${url}/v1/events?kinds=key`, { headers: { 'last-event-id': '5000' } });

    await allShow([collect(body?.pipeThrough(new TextDecoderStream()) ?? expect.fail('it has no body'))], /event: gap.*event: key/s);
    await allShow([collect(client.events({ from: 5000, kinds: ['key'] }))], /"gap".*"key"/s);
  });

  it('get the new value of a key that has the same version in a cluster that is founded again', async () => {
    const put = async (value: string): Promise<number> => {
      const { stdout } = await inProcess('--endpoints', url, 'kv', 'put', 'app/colour', value, '-o', 'json');
      return JSON.parse(stdout).version;
    };
    const putAtVersion = async (value: string): Promise<void> => {
      while ((await put('')) < 19);
      expect(await put(value)).to.equal(20);
    };
    await putAtVersion('red');
    const outputs = [
      command('kv watch app/colour'),
      command('kv watch app/'),
      python('for key in quorate.Client().watch("app/colour"): print(key)'),
      python('for key in quorate.Client().watch_prefix("app/"): print(key)'),
    ];
    await allShow(outputs, /red/);
    for (const child of children) child.kill('SIGSTOP');

    await daemons.kill('old/node-1');
    await found('new');
    await putAtVersion('blue');
    for (const child of children) child.kill('SIGCONT');

    await allShow(outputs, /blue/);
  });

  it('alone count as the recipients of a broadcast', async () => {
    const heard: unknown[] = [];
    command('agent run --id shell --swarms team --exec true');
    python('worker = quorate.Worker(name="snake", swarms=["team"])\nworker.on("job")(print)\nworker.run()');
    await createWorker({ client, agent: { id: 'plain', swarms: ['team'] } }).start();
    await until('three agents', async () => (await Array.fromAsync(client.agents.list())).length === 3 || undefined);
    expect(await client.swarms.broadcast('team', 1)).to.deep.equal({ delivered: 0, reachable: 0 });

    await createWorker({ client, agent: { id: 'listener', swarms: ['team'] }, onCommands: (commands) => heard.push(...commands) }).start();

    expect(await client.swarms.broadcast('team', 2)).to.deep.equal({ delivered: 1, reachable: 1 });
    expect(await until('the message', () => heard[0])).to.deep.equal({ type: 'message', swarm: 'team', message: 2 });
  });

  it('are named if their mailbox has no room for the message of a swarm', async () => {
    for (const id of ['busy', 'idle']) await client.agents.register({ id, capabilities: [], swarms: ['team'], ttlMs: 300_000 });
    for (let left = 100; left > 0; left--) await client.messages.send({ to: { agent: 'busy' }, text: `${left}` });

    const one = await inProcess('--endpoints', url, 'agent', 'message', 'busy', 'more');
    const all = await inProcess('--endpoints', url, 'swarm', 'message', 'team', 'more', '-o', 'json');

    expect(one.stderr).to.contain('agent busy has 100 unread messages');
    expect(JSON.parse(all.stdout)).to.deep.include({ recipients: ['idle'], full: ['busy'] });
    expect([one.code, all.code]).to.not.include(0);
    expect((await client.messages.list('busy')).items[0]).to.include({ text: '100' });
  });
});
