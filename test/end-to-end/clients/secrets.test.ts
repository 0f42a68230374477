import { mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect } from 'chai';
import { askForSecret, putSecret, readSecret } from '../../../src/client/calls/sealing.ts';
import { createClient } from '../../../src/client/index.ts';
import { ClusterHttp } from '../../../src/client/link/http.ts';
import { realSurroundings } from '../../../src/client/surroundings.ts';
import { QuorateError } from '../../../src/core/errors.ts';
import { json, served, servedCall, until, untilSlowly } from '../../support/polling.ts';
import { inProcess, type Outcome, servedCommand } from '../../support/processes/executable.ts';
import { ProcessCluster } from '../../support/processes/process-cluster.ts';

const flags = ['--votes-auto-approve', 'secret-unlock'];
const value = 'correct horse battery staple';

/** Empty if a running node has deleted or renamed the file meanwhile. */
function bytesOf(path: string): Buffer {
  try {
    return readFileSync(path);
  } catch (error) {
    if (error instanceof Error && 'code' in error && error.code === 'ENOENT') return Buffer.alloc(0);
    throw error;
  }
}

/** Names of the files below a directory that contain the value, in clear text or in base64. */
const filesWith = (directory: string): string[] =>
  readdirSync(directory, { recursive: true, withFileTypes: true })
    .filter((entry) => entry.isFile())
    .map((entry) => join(entry.parentPath, entry.name))
    .filter((path) => {
      const bytes = bytesOf(path);
      return [value, Buffer.from(value).toString('base64').slice(0, -4)].some((text) => bytes.includes(text));
    });

const codeOf = (work: Promise<unknown>): Promise<string> =>
  work.then(
    () => 'done',
    (error: unknown) => (error instanceof QuorateError ? error.code : String(error)),
  );

describe('end to end: secrets that no node can read', function () {
  this.timeout(180_000);
  let cluster: ProcessCluster;
  let home: string;
  let genesis: string;

  before(async () => {
    cluster = await ProcessCluster.up(4, '--no-guard-membership', ...flags);
    home = mkdtempSync(join(tmpdir(), 'quorate-secrets-'));
    writeFileSync(join(home, 'value'), value);
    genesis = join(cluster.directory, 'genesis.json');
    await cluster.leader();
    await until('the keys of all nodes', async () =>
      ((await json(`${cluster.endpoints[0]}/v1/seal-keys`))?.['items'] as unknown[] | undefined)?.length === 4 ? true : undefined,
    );
  });

  after(async () => {
    rmSync(home, { recursive: true, force: true });
    await cluster.down();
  });

  const http = (node: number): ClusterHttp =>
    new ClusterHttp({ endpoints: [cluster.endpoints[node] ?? ''], timeoutMs: 10_000, surroundings: realSurroundings });
  const run = (...args: string[]): Promise<Outcome> => servedCommand('--endpoints', cluster.endpoints[1] ?? '', ...args);

  it('puts a value, asks for it, and reads it at another node; it is in no file and no answer of any node', async () => {
    const put = await run('secret', 'put', 'db', `@${join(home, 'value')}`, '--genesis', genesis, '--allow-unguarded');
    const request = await servedCall(() => askForSecret(http(2), 'db'));
    const read = await servedCall(() => readSecret(http(3), request, 30_000));
    const snapshot = await run('snapshot', 'save', join(home, 'backup'));
    const answers = await Promise.all(
      ['/v1/secrets', '/v1/secrets/db', '/v1/decisions', '/v1/votes', '/v1/seal-keys'].map(async (path) =>
        JSON.stringify(await served(`${cluster.endpoints[0]}${path}`)),
      ),
    );

    expect(put.code, put.stderr).to.equal(0);
    expect(put.stdout).to.match(/^db is stored at version \d+; 4 members hold a share of its key\n$/);
    expect(read).to.equal(value);
    expect(snapshot.code, snapshot.stderr).to.equal(0);
    expect(filesWith(cluster.directory)).to.deep.equal([]);
    expect(filesWith(home)).to.deep.equal([join(home, 'value')]);
    expect(answers.filter((answer) => answer.includes(value))).to.deep.equal([]);
  });

  it('needs only N - F members', async () => {
    const client = createClient({ endpoints: cluster.endpoints.slice(0, 3) });
    await servedCall(() => client.secrets.put('few', value, { genesis: readFileSync(genesis), allowUnguarded: true }));
    await cluster.dev('kill', 4);

    const request = await servedCall(() => client.secrets.ask('few'));
    const read = await servedCall(() => client.secrets.read(request, { waitMs: 30_000 }));
    client.close();
    await cluster.dev('restart', 4);
    await until('node-4 to serve', async () => (await json(`${cluster.endpoints[3]}/readyz`))?.['status'] === 'ok' || undefined);

    expect(read).to.equal(value);
  });

  it('is refused to a request that the members did not approve, and to one about an older value', async () => {
    await servedCall(() => putSecret(http(0), 'two', value, { allowUnguarded: true }));
    const request = await servedCall(() => askForSecret(http(0), 'two'));
    const other = await servedCall(() => askForSecret(http(0), 'few'));
    await servedCall(() => putSecret(http(0), 'two', 'another', { allowUnguarded: true }));

    expect(await codeOf(servedCall(() => readSecret(http(1), request, 30_000)))).to.equal('version_mismatch');
    expect(await codeOf(servedCall(() => readSecret(http(1), { ...other, name: 'two' }, 30_000)))).to.equal('bad_certificate');
  });

  it('takes a value from a file only, and tells how to read one', async () => {
    const shown = await run('secret', 'put', 'x', 'hush');
    const early = await run('secret', 'get', 'few');
    const listed = await run('secret', 'list', '-o', 'json');

    expect(shown).to.include({ code: 2 });
    expect(early.stderr).to.match(/quorate secret ask few/);
    expect(JSON.parse(listed.stdout)).to.have.nested.property('items[0].problem', null);
  });

  it('opens with two of four members replaced and a third one down @soak', async () => {
    const [first = ''] = cluster.endpoints;
    const isShared = (): Promise<true> =>
      until('all members to have a share', async () => {
        const items = (await json(`${first}/v1/secrets`))?.['items'] as { problem: unknown }[] | undefined;
        return items?.every(({ problem }) => problem === null) || undefined;
      });

    const names = ['node-5', 'node-6'];
    const joined = await Promise.all(names.map((name) => cluster.join(name, first, ...flags)));
    for (const name of names) await cluster.votes(name, first);
    await isShared();
    // A removal whose answer was lost may have been made. Then the next one finds no such member.
    for (const name of ['node-4', 'node-3'])
      await untilSlowly(
        `${name} to be removed`,
        async () => [0, 3].includes((await inProcess('--endpoints', first, 'member', 'remove', name)).code) || undefined,
      );
    await isShared();
    for (const node of [4, 3, 2]) await cluster.dev('kill', node);
    const rest = createClient({ endpoints: [first, ...joined] });
    const request = await servedCall(() => rest.secrets.ask('db'));
    const read = await servedCall(() => rest.secrets.read(request, { waitMs: 30_000 }));
    rest.close();

    expect(read).to.equal(value);
  });
});
