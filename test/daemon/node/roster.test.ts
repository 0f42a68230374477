import { execFileSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { mkdtemp, readdir, rm, writeFile } from 'node:fs/promises';
import { createServer } from 'node:http';
import { createServer as createSecureServer } from 'node:https';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect } from 'chai';
import { CliError } from '../../../daemon/cli/errors.ts';
import {
  askRoster,
  callRoll,
  findTwin,
  memberAt as portAt,
  parseRoster,
  readRoster,
  RosterKeeper,
  runningAt,
} from '../../../daemon/node/roster.ts';
import { askStanding } from '../../../daemon/node/succession.ts';
import { peerIdOf } from '../../../src/byzantine/encoding/peer-id.ts';
import { signingKey } from '../../../src/crypto/node.ts';
import { nodeId, type Roster } from '../../../src/index.ts';
import { signRoster } from '../../../src/node/members/signed-roster.ts';

const roster = (index: number): Roster => ({
  index,
  members: [{ nodeId: nodeId('a'), name: 'a', http: 'http://h:1', peer: 'h:2', voter: true }],
});
const { publicKey, sign } = signingKey(new Uint8Array(32).fill(1));
const by = nodeId(peerIdOf(publicKey));
const silent = { debug: () => {}, info: () => {}, warn: () => {}, error: () => {}, fatal: () => {} };

describe('daemon: the roster of members', () => {
  let directory: string;
  let path: string;
  beforeEach(async () => {
    directory = await mkdtemp(join(tmpdir(), 'quorate-'));
    path = join(directory, 'peers.json');
  });
  afterEach(() => rm(directory, { recursive: true }));

  it('keeps the last of many, and leaves nothing else behind', async () => {
    const keeper = new RosterKeeper(path, silent);

    for (let index = 1; index <= 50; index++) keeper.keep(roster(index));
    await keeper.end();

    expect(await readRoster(path)).to.deep.equal(roster(50));
    expect(await readdir(directory)).to.deep.equal(['peers.json']);
  });

  it('is absent before the first change', async () => {
    expect(await readRoster(path)).to.equal(undefined);
  });

  it('rejects a truncated or malformed file, and says what to do', async () => {
    for (const text of ['{"index":1,', '[]', '{"index":-1,"members":[]}', JSON.stringify({ ...roster(1), more: 1 })]) {
      await writeFile(path, text);

      const failed = await readRoster(path).catch((error: unknown) => error);

      expect(failed, text).to.be.instanceOf(CliError);
      expect(failed, text).to.have.property('next').that.contains('--join');
    }
  });

  it('is read again with addresses that lead nowhere, which a dishonest member may have put into the log', async () => {
    const keeper = new RosterKeeper(path, silent);
    const { index, members } = roster(1);
    const odd = { index, members: [...members, { nodeId: nodeId('b'), name: 'b', http: '', peer: 'nowhere', voter: false }] };

    keeper.keep(odd);
    await keeper.end();

    expect(await readRoster(path)).to.deep.equal(odd);
  });

  it('tells of a disk that fails, and goes on', async () => {
    const told: unknown[] = [];
    const keeper = new RosterKeeper(join(directory, 'nowhere', 'peers.json'), {
      ...silent,
      error: (...line: unknown[]) => void told.push(line),
    });

    keeper.keep(roster(1));
    await keeper.end();

    expect(told).to.have.length(1);
  });

  it('is accepted from another node only with a signature for this question', async () => {
    const signed = signRoster(sign, by, 'c', 'an older question', roster(9));
    let answer: (nonce: string) => unknown = () => signed;
    const server = createServer((request, response) => {
      const { searchParams } = new URL(request.url ?? '', 'http://h');
      response.end(JSON.stringify(answer(searchParams.get('nonce') ?? '')));
    });
    await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
    const ask = () => askRoster(`http://127.0.0.1:${(server.address() as AddressInfo).port}`, 'c', new AbortController().signal);

    expect(await ask()).to.equal(undefined);
    answer = (nonce) => signRoster(sign, by, 'c', nonce, roster(9));
    expect(await ask()).to.deep.include({ by, roster: roster(9) });
    server.close();
  });

  it('is not read without end, nor searched for all its flaws, and neither is a standing', async () => {
    const answer = (nonce: string): string => JSON.stringify(signRoster(sign, by, 'c', nonce, roster(9))) + ' '.repeat(5 << 20);
    const server = createServer(({ url = '' }, response) => response.end(answer(url.replace(/.*nonce=/, ''))));
    await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
    const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
    const { signal } = new AbortController();
    const long = await askRoster(url, 'c', signal);
    const http = portAt(url, signal);
    let looks = 0;
    const flawed = new Proxy([{}, {}, {}], {
      get: (list, field): unknown => {
        looks += Number(field === '2');
        return Reflect.get(list, field);
      },
    });
    server.close();
    http.request = () => Promise.resolve({ clusterId: 'c', promotions: flawed });

    expect(long).to.equal(undefined);
    expect(await askStanding(url, () => Promise.resolve(http))).to.equal('unclear');
    expect(() => parseRoster({ index: 1, members: flawed }, url)).to.throw('not valid');
    expect(looks).to.equal(0);
  });

  it('shows a node that another process with its key answers at its address', async () => {
    const url = 'http://h:1';
    const peers = { answers: 0, infoOf: () => ({ http: url }) };
    const node = { service: { status: () => ({ nodeId: by }) }, peers } as unknown as Parameters<typeof findTwin>[0];
    const end = new AbortController();
    const answer = signRoster(sign, by, 'c', 'n', roster(9));

    const alone = findTwin(
      node,
      () => {
        peers.answers++;
        end.abort();
        return Promise.resolve(answer);
      },
      end.signal,
    );

    expect(await alone).to.equal(undefined);
    expect(await findTwin(node, () => Promise.resolve(answer), new AbortController().signal)).to.equal(url);
  });

  it('is asked for while there is no leader, also by a node that answers no reads', async () => {
    const end = new AbortController();
    const heard: unknown[] = [];
    const answer = signRoster(sign, by, 'c', 'n', roster(9));
    const service = {
      leader: undefined,
      readPoint: () => Promise.reject(new Error('the state is being replaced')),
    };
    const peers = { known: () => roster(9).members, hear: (one: unknown) => (heard.push(one), end.abort()) };
    const node = { service, peers } as unknown as Parameters<typeof callRoll>[0];

    await callRoll(node, () => Promise.resolve(answer), 1, end.signal);

    expect(heard).to.deep.equal([answer]);
  });

  it('leads a copy that its node left behind when it moved to the address where the node runs now', async () => {
    const memberAt = (http: string) => ({ nodeId: by, name: 'n', http, peer: 'h:2', voter: true });
    const other = { ...memberAt('http://other:1'), nodeId: nodeId('b') };
    const now: Roster = { index: 9, members: [memberAt('http://new:1'), other] };
    const answers = new Map([
      ['http://other:1', signRoster(sign, other.nodeId, 'c', 'n', now)],
      ['http://new:1', signRoster(sign, by, 'c', 'n', now)],
    ]);
    const running = () =>
      runningAt(by, [memberAt('http://old:1'), other], (url) => Promise.resolve(answers.get(url)), new AbortController().signal);

    expect(await running()).to.equal('http://new:1');
    answers.delete('http://new:1');
    expect(await running()).to.equal(undefined);
  });

  it('asks one address for each answer, although a liar names this node many times', async () => {
    const members = Array.from({ length: 1024 }, (_, i) => ({ nodeId: by, name: 'n', http: `http://h:${i}`, peer: 'h:2', voter: true }));
    const lie = signRoster(sign, nodeId('b'), 'c', 'n', { index: 9, members });
    let asked = 0;
    const answer = () => {
      asked++;
      return Promise.resolve(lie);
    };

    await runningAt(by, [{ nodeId: lie.by, name: 'b', http: 'http://liar:1', peer: 'h:3' }], answer, new AbortController().signal);

    expect(asked).to.equal(2);
  });

  const certificate = (): readonly [cert: Buffer, key: Buffer] => {
    const files = [join(directory, 'cert.pem'), join(directory, 'key.pem')] as const;
    const made = ['-newkey', 'ec', '-pkeyopt', 'ec_paramgen_curve:P-256', '-nodes', '-out', files[0], '-keyout', files[1]];
    execFileSync('openssl', ['req', '-x509', '-days', '2', '-subj', '/CN=unknown', ...made], { stdio: 'ignore' });
    return [readFileSync(files[0]), readFileSync(files[1])];
  };

  it('is not awaited from a server that changes to another protocol', async () => {
    const [cert, key] = certificate();
    const server = createSecureServer({ cert, key }, ({ socket }) => {
      socket.write('HTTP/1.1 101 Switching Protocols\r\nconnection: upgrade\r\nupgrade: other\r\n\r\n');
    });
    await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));

    const url = `https://127.0.0.1:${(server.address() as AddressInfo).port}`;
    const heard = await askRoster(url, 'c', new AbortController().signal);
    server.closeAllConnections();
    server.close();

    expect(heard).to.equal(undefined);
  });

  it('is accepted over https whatever the certificate, also from a node that wants one itself', async () => {
    const [cert, key] = certificate();
    const server = createSecureServer({ cert, key, ca: cert, requestCert: true, rejectUnauthorized: true }, (request, response) => {
      const nonce = new URL(request.url ?? '', 'http://h').searchParams.get('nonce') ?? '';
      response.end(JSON.stringify(signRoster(sign, by, 'c', nonce, roster(9))));
    });
    await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));

    const url = `https://127.0.0.1:${(server.address() as AddressInfo).port}`;
    const heard = await askRoster(url, 'c', new AbortController().signal, { cert, key });
    server.closeAllConnections();
    server.close();

    expect(heard).to.deep.include({ by, roster: roster(9) });
  });
});
