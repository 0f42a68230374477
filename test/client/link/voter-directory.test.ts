import { execFile } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { expect } from 'chai';
import { writeClusters } from '../../../daemon/cli/known-clusters.ts';
import { peerIdOf } from '../../../src/byzantine/encoding/peer-id.ts';
import { clientAccessOf } from '../../../src/client/contexts/client-access.ts';
import { VoterDirectory } from '../../../src/client/link/voter-directory.ts';
import { nodeId } from '../../../src/core/ids.ts';
import { signingKey } from '../../../src/crypto/node.ts';
import type { CurrentMember } from '../../../src/node/members/genesis.ts';
import { signRoster } from '../../../src/node/members/signed-roster.ts';
import { runWith } from '../../support/processes/run.ts';

/** A server that signs lists as a node does, and answers all other requests with its URL. */
class Lister {
  key = signingKey(randomBytes(32));
  id = nodeId(peerIdOf(this.key.publicKey));
  clusterId = 'c';
  members: readonly CurrentMember[] = [];
  index = 1;
  nonce: string | undefined;
  state: 'up' | 'broken' | 'silent' = 'up';
  readonly tokens = new Set<string>();
  readonly server = createServer(({ url = '', headers, socket }, response) => {
    if (headers.authorization !== undefined) this.tokens.add(headers.authorization);
    if (this.state === 'broken') socket.destroy();
    if (this.state !== 'up') return;
    const { clusterId, members, key, id, index } = this;
    const nonce = new URL(url, this.url).searchParams.get('nonce');
    const list = nonce && signRoster((text) => key.sign(text), id, clusterId, this.nonce ?? nonce, { index, members });
    response.end(JSON.stringify(list ? { ...list, clusterId } : { key: 'k', value: this.url, version: 1 }));
  }).listen(0, '127.0.0.1');

  get url(): string {
    return `http://127.0.0.1:${(this.server.address() as AddressInfo).port}`;
  }

  listed(voter = true): CurrentMember {
    return { nodeId: this.id, name: 'n', http: this.url, peer: 'h:1', labels: { zone: 'Zürich "1"', machine: 'm' }, voter };
  }
}

type Env = Record<string, string>;
const sdk = fileURLToPath(new URL('../../../../sdk', import.meta.url));

/** One request without the repeats of `Client`, which would only wait. */
const program = 'import quorate; print(quorate.Client()._nodes.ask("GET", "/k").value)';

const python = (text: string, env: Env) =>
  promisify(execFile)(process.env['PYTHON'] ?? 'python3', ['-SBc', text], { env: { ...env, PATH: process.env['PATH'], PYTHONPATH: sdk } });

/** Each returns the URL of the server that has answered, or nothing. */
const clients: Readonly<Record<string, (env: Env) => Promise<string>>> = {
  'a command': async (env) => (await runWith({ env }, 'kv', 'get', 'k')).out.trim(),
  'a Python program': (env) =>
    python(program, env).then(
      ({ stdout }) => stdout.trim(),
      (error: unknown) => (String(error).includes('QuorateError') ? '' : String(error)),
    ),
};

describe('client: a context and its voters @slow', () => {
  let home = '';
  let env = {} as Env;
  let given: Lister;
  let other: Lister;
  const store = (...endpoints: string[]): Promise<void> =>
    writeClusters(env, { current: 'home', clusters: { home: { endpoints, tokenFile: join(home, 'token') } } });

  beforeEach(async () => {
    home = mkdtempSync(join(tmpdir(), 'quorate-voters-'));
    env = { HOME: home };
    given = new Lister();
    other = new Lister();
    await Promise.all([given, other].map(({ server }) => once(server, 'listening')));
    given.members = other.members = [given.listed(), other.listed()];
    writeFileSync(join(home, 'token'), '\uFEFFsecret\r\n');
    await store(given.url);
  });
  afterEach(() => {
    for (const { server } of [given, other]) server.close().closeAllConnections();
    rmSync(home, { recursive: true });
  });

  it('give a program their token, unless it names other endpoints', () => {
    expect(clientAccessOf({}, env)).to.deep.include({ endpoints: [given.url], token: 'secret' });
    expect(clientAccessOf({}, { ...env, QUORATE_TOKEN: 'own' }).token).to.equal('own');
    expect(clientAccessOf({ endpoints: [other.url] }, env).token).to.equal(undefined);
    expect(clientAccessOf({}, { ...env, QUORATE_ENDPOINTS: other.url }).token).to.equal(undefined);
    expect(() => clientAccessOf({ context: 'hom' }, env)).to.throw('did you mean home?');
  });

  it('keep no connection open for the list', async () => {
    const ended = new AbortController();
    const asked = once(given.server, 'request');

    await new VoterDirectory({ endpoints: [given.url], signal: ended.signal }).start();
    ended.abort();

    expect((await asked)[0].headers.connection).to.equal('close');
  });

  const doubts: Readonly<Record<string, () => unknown>> = {
    'a forged signature': () => (other.key = given.key),
    'a replayed answer': () => (other.nonce = 'an earlier nonce'),
    'another cluster': () => (other.clusterId = 'd'),
    'a node that has lost its vote': () => (other.members = [given.listed(), other.listed(false)]),
    'a stranger that lists itself': () => {
      other.key = signingKey(randomBytes(32));
      other.id = nodeId(peerIdOf(other.key.publicKey));
      other.members = [other.listed()];
    },
    'a context that has other endpoints by now': () => store(given.url.replace('127.0.0.1', 'localhost')),
    'a user who has turned it off': () => (env['QUORATE_LEARN_VOTERS'] = 'false'),
  };

  for (const [name, ask] of Object.entries(clients)) {
    it(`let ${name} store a voter, at which later clients go on while the endpoint is silent`, async () => {
      expect(await ask(env)).to.equal(given.url);
      expect([...other.tokens]).to.deep.equal([]);

      given.state = 'silent';

      for (const later of Object.values(clients)) expect(await later(env)).to.equal(other.url);
      expect([...other.tokens]).to.deep.equal(['Bearer secret']);
    });
  }

  async function expectNoStandIn(change: () => unknown): Promise<void> {
    expect((await runWith({ env }, 'kv', 'get', 'k')).out.trim()).to.equal(given.url);
    given.state = 'broken';
    await change();

    expect(await Promise.all(Object.values(clients).map((ask) => ask(env)))).to.deep.equal(['', '']);
    expect([...other.tokens]).to.deep.equal([]);
  }

  for (const [doubt, change] of Object.entries(doubts)) it(`keep the token back in the case of ${doubt}`, () => expectNoStandIn(change));

  for (const [name, ask] of Object.entries(clients)) {
    it(`let ${name} drop the endpoint of a node that has left, whatever it says later`, async () => {
      await ask(env);
      given.state = 'broken';
      other.members = [other.listed()];
      other.index = 2;
      await ask(env);

      given.state = 'up';
      given.tokens.clear();
      for (const later of Object.values(clients)) expect(await later(env)).to.equal(other.url);
      other.state = 'broken';
      for (const later of Object.values(clients)) expect(await later(env)).to.equal('');

      expect([...given.tokens]).to.deep.equal([]);
    });

    it(`let ${name} leave a node that lists its own removal`, async () => {
      await ask(env);
      given.tokens.clear();
      given.members = other.members = [other.listed()];

      expect(await ask(env)).to.equal(other.url);
      expect([...given.tokens]).to.deep.equal([]);
    });

    it(`let ${name} follow the only voter's heir`, async () => {
      given.members = [given.listed(), { ...other.listed(false), labels: { voting: 'auto' } }];
      await ask(env);

      given.state = 'broken';
      other.members = [other.listed()];
      other.index = 2;

      expect(await ask(env)).to.equal(other.url);
    });

    it(`let ${name} find a voter that has moved, through a node that has lost its vote`, async () => {
      const moved = new Lister();
      await once(moved.server, 'listening');
      given.members = [given.listed(), other.listed(), { ...moved.listed(), http: given.url }];
      await ask(env);

      given.state = 'broken';
      other.members = moved.members = [other.listed(false), moved.listed()];
      other.index = moved.index = 2;
      const movedUrl = moved.url;

      expect(await ask(env).finally(() => moved.server.close().closeAllConnections())).to.equal(movedUrl);
      expect([...other.tokens]).to.deep.equal([]);
    });
  }

  it('make a Python program ask for a proof on each new connection to a voter', async () => {
    await clients['a command']?.(env);
    given.state = 'broken';
    other.server.on('request', ({ url }, response) => {
      if (url !== '/first') return;
      // From its next connection on, another program has the voter's port.
      other.key = signingKey(randomBytes(32));
      other.tokens.clear();
      response.once('close', () => other.server.closeAllConnections());
    });
    const twice = 'import quorate; nodes = quorate.Client()._nodes; print(nodes.ask("GET", "/first").value); nodes.ask("GET", "/k")';

    const failure = await python(twice, env).catch((error: unknown) => error);

    expect(failure).to.include({ stdout: `${other.url}\n` });
    expect([...other.tokens]).to.deep.equal([]);
  });

  it('never lead from https to http', async () => {
    await store(given.url, given.url.replace('http', 'https'));

    await expectNoStandIn(() => {});
  });
});
