import { execFile } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { promisify } from 'node:util';
import { expect } from 'chai';
import { clusterOf } from '../../../daemon/commands/mcp/mcp.ts';
import { createClient, QuorateClient } from '../../../src/client/index.ts';
import { realSurroundings } from '../../../src/client/surroundings.ts';
import { Bridge } from '../../../src/mcp/bridge.ts';
import { toolsNamed } from '../../../src/mcp/tools.ts';
import { type LocalNode, localNode } from '../../support/api/local-node.ts';
import { executable } from '../../support/processes/executable.ts';

interface Chunk {
  readonly entryPoint?: string;
  readonly inputs: object;
  readonly imports: readonly { readonly path: string; readonly kind: string }[];
}

/** The sources that the executable loads for the commands of this file. */
function sourcesOf(entry: string): string {
  const { outputs }: { outputs: Record<string, Chunk> } = JSON.parse(
    readFileSync(new URL('../../../metafiles/commands.json', import.meta.url), 'utf8'),
  );
  const loaded = new Set(Object.keys(outputs).filter((path) => outputs[path]?.entryPoint === entry));
  for (const path of loaded) for (const each of outputs[path]?.imports ?? []) if (each.kind === 'import-statement') loaded.add(each.path);
  return [...loaded].flatMap((path) => Object.keys(outputs[path]?.inputs ?? {})).join('\n');
}

describe('end to end: the work that a door does for one call', () => {
  let local: LocalNode;
  let client: QuorateClient;

  before(async () => {
    local = await localNode();
    client = createClient({ endpoints: [local.base] });
  });

  after(async () => {
    client.close();
    await local.stop();
  });

  for (const command of ['kv list', 'task list', 'agent list'])
    it(`\`quorate ${command}\` doesn't load undici`, async () => {
      const tell = 'data:text/javascript,process.on("exit", () => console.error(process.moduleLoadList.join()))';
      const args = ['--import', tell, executable, `--endpoints=${local.base}`, ...command.split(' ')];

      const { stderr } = await promisify(execFile)(process.execPath, args);

      expect(stderr).to.include('_http_client').and.not.to.include('undici/undici');
    });

  it('`quorate step` loads nothing to reach a node, and `quorate task` no WebSocket', () => {
    expect(sourcesOf('daemon/commands/step/step.ts'))
      .to.include('step-link.ts')
      .and.not.to.match(/client\/link|node_modules\/ws\//);
    expect(sourcesOf('daemon/commands/task/task.ts')).to.include('client/link').and.not.to.include('node_modules/ws/');
  });

  it('`take_work` and `finish` read no empty mailbox, and no news of a wait that has just begun', async () => {
    const cluster = clusterOf({ endpoints: [local.base], token: undefined, timeoutMs: 10_000 });
    let reads: string[] = [];
    let onAnswer = (_text: string): void => {};
    const bridge = new Bridge({
      cluster: {
        follow: (...asked) => cluster.follow(...asked),
        request(method, path, request) {
          if (method === 'GET') reads.push(path);
          return cluster.request(method, path, request);
        },
      },
      tools: toolsNamed(),
      version: '',
      names: { nameFor: () => Promise.resolve(''), onName: () => {} },
      write: (text) => setImmediate(() => onAnswer(text)),
      warn: () => {},
    });
    const ask = (method: string, params: object) =>
      new Promise<string>((resolve) => {
        onAnswer = resolve;
        bridge.onText(`${JSON.stringify({ jsonrpc: '2.0', id: 1, method, params })}\n`);
      });
    await ask('initialize', { protocolVersion: '2025-06-18', capabilities: {}, clientInfo: { name: 'test', version: '1' } });
    await ask('tools/call', { name: 'join', arguments: { name: 'a', capabilities: [] } });
    await client.tasks.submit({ id: 't', type: 'work' });
    reads = [];

    await ask('tools/call', { name: 'take_work' });
    const finished = await ask('tools/call', { name: 'finish', arguments: { work: 't', outcome: 'done' } });
    await bridge.end(0);

    expect(finished).to.include('succeeded');
    const holdings = '/v1/agents/a/tasks';
    expect(reads.slice(0, 5)).to.deep.equal([holdings, holdings, '/v1/kv/hand-over%2Ft', holdings, '/v1/tasks/t']);
    expect(reads).not.to.include('/v1/agents/a/messages');
  });

  it('`batches.wait` looks soon at first, and then twice a second', async () => {
    await client.batches.submit('rows', { type: 'row' }, ['a']);
    const pauses: number[] = [];
    // Only the pauses between looks are as short as this.
    const after: typeof realSurroundings.after = (ms, job) => {
      if (ms > 500) return realSurroundings.after(ms, job);
      if (pauses.push(ms) === 15) void client.batches.cancel('rows');
      return realSurroundings.after(0, job);
    };
    await using waiter = new QuorateClient({ endpoints: [local.base], learnVoters: false }, { ...realSurroundings, after });

    await waiter.batches.wait('rows');

    expect(pauses.slice(0, 5).reduce((sum, ms) => sum + ms)).to.be.below(100);
    expect(pauses[14]).to.equal(500);
  });
});
