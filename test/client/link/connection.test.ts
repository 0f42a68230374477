import { expect } from 'chai';
import type { VirtualSocket } from '../../../sim/clients/virtual-socket.ts';
import { agentId, nodeId } from '../../../src/core/ids.ts';
import type { Command } from '../../../src/state/commands.ts';
import { encodeSessionCommand } from '../../../src/wire/commands.ts';
import { decodeReplies, encodeStreamMessage, type StreamReply, type StreamRequest } from '../../../src/wire/stream.ts';
import { MemoryCluster } from '../../support/api/memory-cluster.ts';
import { submission } from '../../support/state/log.ts';

/** A client written without the client library. */
class RawClient {
  readonly #cluster: MemoryCluster;
  readonly socket: VirtualSocket;
  readonly replies: StreamReply[] = [];
  closeCode = 0;

  constructor(cluster: MemoryCluster) {
    this.#cluster = cluster;
    this.socket = cluster.connect('ws://n1:7401/v1/stream');
    this.socket.on('message', (data: Buffer) => this.replies.push(...(decodeReplies(data) ?? [])));
    this.socket.on('close', (code: number) => {
      this.closeCode = code;
    });
  }

  async ask(...requests: StreamRequest[]): Promise<readonly StreamReply[]> {
    await this.#cluster.run(10);
    this.socket.send(encodeStreamMessage(requests));
    await this.#cluster.run(10);
    return requests.map(([id]) => this.replies.find((reply) => reply[0] === id) ?? []);
  }
}

const writeIn = (session: number, seq: number, command: Command): Uint8Array =>
  encodeSessionCommand({ session, seq, acked: 0, idempotencyKey: undefined, command });

const putIn = (session: number, seq: number): Uint8Array =>
  writeIn(session, seq, { op: 'PutKey', key: 'k', value: 'v', ifVersion: undefined });

describe('api: stream', () => {
  it('takes no write for a session that another client opened', async () => {
    const cluster = new MemoryCluster();
    const owner = new RawClient(cluster);
    const other = new RawClient(cluster);
    const [[, , session] = []] = await owner.ask([1, 'open', 'a nonce']);

    const [refused] = await other.ask([1, 'w', putIn(Number(session), 1)]);
    const [taken] = await owner.ask([2, 'w', putIn(Number(session), 1)]);

    expect(refused?.slice(1, 3)).to.deep.equal([1, 'invalid_argument']);
    expect(taken?.[1]).to.equal(0);
  });

  it('refuses what is no request, and closes on what is no message', async () => {
    const client = new RawClient(new MemoryCluster());

    const refusals = await client.ask([1, 'w', Uint8Array.of(1, 2, 3)], [2, 'nonsense'], [3, 'claim', 'a', -1], [4, 'open', '']);
    for (const reply of refusals) expect(reply[2]).to.equal('invalid_argument');

    client.socket.send(Uint8Array.of(0xc1, 0xff, 0));
    await client.ask([5, 'status']);
    expect(client.closeCode).to.equal(1007);
  });

  it('decodes no message whose millions of values would fill the memory', async () => {
    const cluster = new MemoryCluster();
    const client = new RawClient(cluster);
    const other = new RawClient(cluster);
    await cluster.run(10);
    const values = 3_000_000;
    const head = Buffer.from('919301a3676574dd00000000', 'hex');
    head.writeUInt32BE(values, head.length - 4);

    client.socket.send(Buffer.concat([head, Buffer.alloc(values, 0x80)]));
    const [answer] = await other.ask([1, 'open', 'a nonce']);

    expect(client.closeCode).to.not.equal(0);
    expect(client.replies.filter(([id]) => id === 1)).to.deep.equal([]);
    expect(answer?.[1]).to.equal(0);
  });

  it('takes no command that only HTTP checks in full, such as the address of a member', async () => {
    const cluster = new MemoryCluster();
    const client = new RawClient(cluster);
    const [[, , session] = []] = await client.ask([1, 'open', 'a nonce']);
    const member = { nodeId: nodeId('n1'), name: 'n1', http: 'no URL', peer: '', promote: false };

    const [refused] = await client.ask([2, 'w', writeIn(Number(session), 1, { op: 'PutMember', member })]);

    expect(refused?.slice(1, 3)).to.deep.equal([1, 'invalid_argument']);
    expect(cluster.state.members.size).to.equal(0);
  });

  it('takes no payload that is not JSON, because every listing and claim has to show it', async () => {
    const client = new RawClient(new MemoryCluster());
    const [[, , session] = []] = await client.ask([1, 'open', 'a nonce']);

    const [refused] = await client.ask([2, 'w', writeIn(Number(session), 1, submission({ payload: 'hello' }))]);

    expect(refused?.slice(1, 3)).to.deep.equal([1, 'invalid_argument']);
    expect(refused?.[3]).to.include('the payload is not JSON');
  });

  it('takes no label whose name it would change', async () => {
    const client = new RawClient(new MemoryCluster());
    const [[, , session] = []] = await client.ask([1, 'open', 'a nonce']);
    const labels = JSON.parse('{"__proto__":"x"}') as Record<string, string>;
    const agent = { capabilities: ['a'], swarms: [], concurrency: 1, weight: 1, ttlMs: 10_000, role: undefined, group: undefined };

    const [refused] = await client.ask([
      2,
      'w',
      writeIn(Number(session), 1, { op: 'RegisterAgent', agent: agentId('a'), ...agent, labels, node: 'n1' }),
    ]);

    expect(refused?.slice(1, 3)).to.deep.equal([1, 'invalid_argument']);
  });

  it('lets no client push out the sessions of all others', async () => {
    const cluster = new MemoryCluster();
    const client = new RawClient(cluster);

    const replies = await client.ask(...Array.from({ length: 100 }, (_, i): StreamRequest => [i + 1, 'open', `nonce ${i}`]));
    await cluster.run(20_000);
    const [later] = await client.ask([101, 'open', 'another']);

    expect(replies.filter(([, failed]) => failed === 0)).to.have.length(64);
    expect(later?.[1]).to.equal(0);
  });

  it('lets many clients together push out no sessions that are in use @slow', async () => {
    const cluster = new MemoryCluster();
    const clients = Array.from({ length: 50 }, () => new RawClient(cluster));
    await cluster.run(10);
    const opens = (name: string) => Array.from({ length: 64 }, (_, i): StreamRequest => [i + 1, 'open', `${name} ${i}`]);

    for (const [i, { socket }] of clients.entries()) socket.send(encodeStreamMessage(opens(`client ${i}`)));
    await cluster.run(100);
    const opened = cluster.state.sessions.size;
    const [known] = await new RawClient(cluster).ask([1, 'open', 'client 0 0']);
    await cluster.run(20_000);
    const [later] = await new RawClient(cluster).ask([1, 'open', 'another']);

    expect(opened, 'three quarters of 2,500, for they have one address').to.equal(1875);
    expect([known?.[1], later?.[1]]).to.deep.equal([0, 0]);
  });

  it('refuses a report that no frame between nodes can carry', async () => {
    const client = new RawClient(new MemoryCluster());

    const reports = [{ load: -1 }, { latencyMs: 1e300 }, { successRate: 2 }, { status: 'asleep' }, { load: 0.5 }];
    const replies = await client.ask(...reports.map((report, i): StreamRequest => [i + 1, 'beat', 'a', 1, report]));

    const refusals = reports.slice(1).map(() => 'invalid_argument');
    expect(replies.map(([, , code]) => code)).to.deep.equal([...refusals, 'unknown_agent']);
  });

  it('makes large replies only as the client takes them @slow', async () => {
    const cluster = new MemoryCluster();
    const client = new RawClient(cluster);
    cluster.apply({ op: 'PutKey', key: 'k', value: 'x'.repeat(2 ** 20), ifVersion: undefined });

    await client.ask(...Array.from({ length: 50 }, (_, i): StreamRequest => [i + 1, 'get', 'k', 'local']));
    const atOnce = client.replies.filter(([id]) => Number(id) > 0).length;
    await cluster.run(5000);

    expect(atOnce).to.be.within(1, 6);
    expect(client.replies.filter(([id]) => Number(id) > 0)).to.have.length(50);
  });

  it('hands out large tasks to the agents of one client only as it takes them @slow', async () => {
    const cluster = new MemoryCluster();
    const submitter = cluster.client();
    const client = new RawClient(cluster);
    const names = Array.from({ length: 50 }, (_, i) => `a${i}`);
    const agents = await cluster.outcome(Promise.all(names.map((id) => submitter.agents.register({ id, capabilities: [] }))));
    await cluster.outcome(submitter.tasks.submitAll(names.map((id) => ({ id, type: 't', payload: 'x'.repeat(250_000) }))));

    await client.ask(...agents.map(({ generation }, i): StreamRequest => [i + 1, 'claim', `a${i}`, generation, 1, 0, null]));
    const atOnce = client.replies.filter(([id]) => Number(id) > 0).length;
    await cluster.run(1000);

    expect(atOnce).to.be.within(1, 20);
    expect(client.replies.filter(([id, code]) => Number(id) > 0 && code === 0)).to.have.length(50);
    submitter.close();
  });

  it('tells the agents of one client a broadcast only as the client reads it', async () => {
    const cluster = new MemoryCluster();
    const other = cluster.client();
    const client = new RawClient(cluster);
    const { generation } = await cluster.outcome(other.agents.register({ id: 'a', capabilities: [] }));
    for (let i = 0; i < 200; i++) cluster.broadcast('x'.repeat(60_000));

    await client.ask(...Array.from({ length: 200 }, (_, i): StreamRequest => [i + 1, 'beat', 'a', generation, {}]));
    const atOnce = client.replies.filter(([id]) => Number(id) > 0).length;
    await cluster.run(1000);

    expect(atOnce).to.be.within(1, 80);
    expect(client.replies.filter(([id, code]) => Number(id) > 0 && code === 0)).to.have.length(200);
    other.close();
  });

  it('tells an agent a broadcast while other large replies of its client wait', async () => {
    const cluster = new MemoryCluster();
    const other = cluster.client();
    const client = new RawClient(cluster);
    const { generation } = await cluster.outcome(other.agents.register({ id: 'a', capabilities: [] }));
    cluster.broadcast('pause');
    await client.ask(...Array.from({ length: 1000 }, (_, i): StreamRequest => [i + 2, 'status']));

    const [answer] = await client.ask([1, 'beat', 'a', generation, {}]);

    expect(answer?.[2]).to.deep.include({ commands: [{ type: 'message', swarm: 's', message: 'pause' }] });
    other.close();
  });

  it('takes no more messages for a client that has not read those that were taken', async () => {
    const cluster = new MemoryCluster();
    const other = cluster.client();
    const client = new RawClient(cluster);
    const { generation } = await cluster.outcome(other.agents.register({ id: 'a', capabilities: [] }));
    for (let i = 0; i < 2; i++) cluster.broadcast('x'.repeat(60_000));
    await client.ask([1, 'status']);
    Object.defineProperty(cluster.nodes[0]?.sockets[0], 'bufferedAmount', { get: () => 5 * 2 ** 20 });

    const [first] = await client.ask([2, 'beat', 'a', generation, {}]);
    const [second] = await client.ask([3, 'beat', 'a', generation, {}]);

    expect(first).to.deep.equal([]);
    expect(second?.[2]).to.deep.include({ commands: [] });
    other.close();
  });

  it('makes thousands of statuses bit by bit, and closes on a flood of requests', async () => {
    const cluster = new MemoryCluster();
    const client = new RawClient(cluster);
    const statuses = (count: number) => Array.from({ length: count }, (_, i): StreamRequest => [i + 1, 'status']);

    await client.ask(...statuses(1000));
    const atOnce = client.replies.length;
    await cluster.run(1000);
    const inTheEnd = client.replies.length;
    client.socket.send(encodeStreamMessage(statuses(70_000)));
    await cluster.run(10);

    expect(atOnce).to.be.within(200, 300);
    expect(inTheEnd).to.be.at.least(1000);
    expect(client.closeCode).to.equal(1007);
  });

  it('looks now and then, and not once for each request, whether a client reads again', async () => {
    const cluster = new MemoryCluster();
    const client = new RawClient(cluster);
    await client.ask([1, 'status']);
    let looks = 0;
    Object.defineProperty(cluster.nodes[0]?.sockets[0], 'bufferedAmount', { get: () => 5 * 2 ** 20 + 0 * looks++ });

    client.socket.send(encodeStreamMessage(Array.from({ length: 16_000 }, (_, i): StreamRequest => [i + 2, 'status'])));
    await cluster.run(1000);

    expect(looks).to.be.within(1, 50);
  });

  it('leaves room for a worker beside clients that ask for much @slow', async () => {
    const cluster = new MemoryCluster();
    const [node] = cluster.nodes;
    const greedy = Array.from({ length: 5 }, () => new RawClient(cluster));
    await cluster.run(10);
    Object.assign(node ?? {}, { isSilent: true });
    const beats = Array.from({ length: 3500 }, (_, i): StreamRequest => [i + 1, 'beat', 'a', 1, {}]);
    for (const client of greedy) await client.ask(...beats);
    Object.assign(node ?? {}, { isSilent: false });

    const refused = greedy.map(({ replies }) => replies.filter(([, , code]) => code === 'overloaded').length);
    const answers = await new RawClient(cluster).ask([1, 'beat', 'b', 1, {}], [2, 'status']);

    expect(refused[0]).to.equal(0);
    expect(refused[4]).to.be.greaterThan(3000);
    expect(answers.map(([, failed, code]) => (failed === 1 ? code : 'ok'))).to.deep.equal(['unknown_agent', 'ok']);
  });

  it('answers all that it took in, also when requests fill the node @slow', async () => {
    const cluster = new MemoryCluster();
    const clients = Array.from({ length: 5 }, () => new RawClient(cluster));
    await cluster.run(10);

    for (const { socket } of clients)
      socket.send(encodeStreamMessage(Array.from({ length: 3500 }, (_, i): StreamRequest => [i + 1, 'status'])));
    await cluster.run(3000);

    expect(clients.map(({ replies }) => replies.filter(([id]) => Number(id) > 0).length)).to.deep.equal(clients.map(() => 3500));
  });

  it('cuts off a client that takes no reply, though it goes on asking', async () => {
    const cluster = new MemoryCluster();
    const client = new RawClient(cluster);
    await client.ask([1, 'status']);
    client.socket.readsNothing = true;

    for (let i = 2; i < 50 && client.closeCode === 0; i++) {
      await client.ask([i, 'status']);
      await cluster.run(1000);
    }

    expect(client.closeCode).to.equal(1006);
  });

  it('tells the past to one subscription after the other, and not to those that were ended meanwhile', async () => {
    const cluster = new MemoryCluster();
    const client = new RawClient(cluster);
    for (let i = 0; i < 3000; i++) cluster.apply({ op: 'PutKey', key: 'k', value: 'v', ifVersion: undefined });

    const pairs = Array.from({ length: 50 }, (_, i): StreamRequest[] => [
      [2 * i + 1, 'sub', 0, [], 0],
      [2 * i + 2, 'unsub', 2 * i + 1],
    ]);
    await client.ask(...pairs.flat());
    await cluster.run(1000);

    expect(cluster.pushed).to.be.lessThan(10 * 3000);
    expect(cluster.listeners).to.equal(0);
  });

  it('answers a client while it tells the past to many others @slow', async () => {
    const cluster = new MemoryCluster();
    const other = new RawClient(cluster);
    const readers = Array.from({ length: 20 }, () => new RawClient(cluster));
    for (let i = 0; i < 6000; i++) cluster.apply({ op: 'PutKey', key: 'k', value: 'v', ifVersion: undefined });
    await cluster.run(10);
    let readBefore = -1;
    other.socket.on('message', () => {
      if (other.replies.at(-1)?.[0] === 7)
        readBefore = readers.filter(({ replies }) => replies.some(([, kind]) => kind === 'events')).length;
    });

    for (const { socket } of readers) socket.send(encodeStreamMessage([[1, 'sub', 0, [], 0]]));
    other.socket.send(encodeStreamMessage([[7, 'get', 'k', 'local']]));
    await cluster.run(1000);

    expect(readBefore).to.be.within(0, 5);
    for (const { replies } of readers)
      expect(replies.flatMap(([, kind, events]) => (kind === 'events' ? events : []))).to.have.length(6000);
  });

  it('tells the past in turns also if the subscriptions had to wait until their client read', async () => {
    const cluster = new MemoryCluster();
    const client = new RawClient(cluster);
    cluster.apply({ op: 'PutKey', key: 'k', value: 'v', ifVersion: undefined });
    await client.ask([100, 'status']);
    let unread = 5 * 2 ** 20;
    Object.defineProperty(cluster.nodes[0]?.sockets[0], 'bufferedAmount', { get: () => unread });
    const told: number[] = [];
    client.socket.on('message', (data: Buffer) => told.push((decodeReplies(data) ?? []).filter(([, kind]) => kind === 'events').length));
    await client.ask(...Array.from({ length: 64 }, (_, i): StreamRequest => [i + 1, 'sub', 0, [], 0]));

    unread = 0;
    await cluster.run(1000);

    expect(Math.max(...told)).to.be.at.most(16);
    expect(told.reduce((sum, count) => sum + count)).to.equal(64);
  });

  it('withdraws a claim that is cancelled', async () => {
    const cluster = new MemoryCluster();
    const client = new RawClient(cluster);
    await client.ask([1, 'claim', 'a', 1, 1, 30_000, null]);

    const [cancelled] = await client.ask([2, 'cancel', 1]);
    await cluster.run(100);

    expect(cancelled).to.deep.equal([2, 0, null]);
    expect(client.replies.filter(([id]) => id === 1)).to.have.length(1);
  });

  it('closes only the stream when an event cannot be packed', async () => {
    const cluster = new MemoryCluster();
    const reader = new RawClient(cluster);
    const other = new RawClient(cluster);
    await reader.ask([7, 'sub', 0, [], 0]);
    let isClosed = false;
    reader.socket.on('close', () => (isClosed = true));

    cluster.tell([{ kind: 'key', index: 1, key: Symbol('no data') } as never]);

    expect((await other.ask([1, 'status']))[0]).to.have.length(3);
    expect(isClosed).to.equal(true);
  });

  it('tells a subscription nothing more once it is ended', async () => {
    const cluster = new MemoryCluster();
    const client = new RawClient(cluster);
    const count = (): number => client.replies.filter((reply) => reply[1] === 'events').length;
    await client.ask([7, 'sub', 0, [], 0]);
    cluster.apply({ op: 'PutKey', key: 'k', value: 'v', ifVersion: undefined });
    await client.ask([8, 'unsub', 7]);

    cluster.apply({ op: 'PutKey', key: 'k', value: 'w', ifVersion: undefined });
    await cluster.run(100);

    expect(count()).to.equal(1);
  });

  const beats = Array.from({ length: 64 }, () => ['a', 1, {}]);
  const floods = [
    ['asks ten thousand questions at once', 10_000, (id: number) => [id, 'status'], [7, 'get', 'k', 'local'], 1100],
    ['sends hundreds of requests with 64 heartbeats each', 300, (id: number) => [id, 'beats', beats], [7, 'get', 'k', 'local'], 100],
    ['sends more writes than a node handles in one turn', 60_000, (id: number) => [id, 'w', putIn(1, id)], [7, 'w', putIn(1, 1)], 10_000],
  ] as const;
  for (const [what, count, request, question, most] of floods)
    it(`answers a client while another one ${what} @slow`, async () => {
      const cluster = new MemoryCluster();
      const busy = new RawClient(cluster);
      const other = new RawClient(cluster);
      await cluster.run(10);
      let answeredBefore = -1;
      other.socket.on('message', () => {
        if (other.replies.at(-1)?.[0] === 7) answeredBefore = busy.replies.length;
      });

      busy.socket.send(encodeStreamMessage(Array.from({ length: count }, (_, i) => request(i + 1))));
      other.socket.send(encodeStreamMessage([question]));
      await cluster.run(1000);

      expect(answeredBefore).to.be.within(0, most);
      expect(busy.replies.filter(([id]) => id !== 0).length).to.equal(count);
    });

  it('decodes neither messages nor commands with tens of thousands of objects', async () => {
    const client = new RawClient(new MemoryCluster());
    const objects = Array.from({ length: 40_000 }, (_, i) => ({ [`field${i}`]: 1 }));

    const [refused] = await client.ask([1, 'w', Buffer.from(encodeStreamMessage([[1, 1, 0, null, 2, objects]]))]);
    expect(refused?.[2]).to.equal('invalid_argument');
    expect(client.closeCode).to.equal(0);

    await client.ask([2, 'get', objects]);
    expect(client.closeCode).to.equal(1007);
  });

  it('notices a client that vanished, and its agents', async () => {
    const cluster = new MemoryCluster();
    const client = new RawClient(cluster);
    await client.ask([1, 'beat', 'agent-a', 1, {}]);
    await cluster.run(60_000);
    expect(cluster.lost).to.deep.equal([]);

    client.socket.isCut = true;
    await cluster.run(40_000);

    expect(cluster.lost).to.deep.equal(['agent-a']);
  });

  it('cuts off a client that reads nothing, and keeps nothing for it', async () => {
    const cluster = new MemoryCluster();
    const client = new RawClient(cluster);
    await client.ask([7, 'sub', 0, [], 0]);
    const [node] = cluster.nodes[0]?.sockets ?? [];
    expect(node).to.be.instanceOf(Object);
    Object.assign(node ?? {}, { bufferedAmount: 17 * 2 ** 20 });

    cluster.apply({ op: 'PutKey', key: 'k', value: 'v', ifVersion: undefined });
    await cluster.run(10);

    expect(client.closeCode).to.equal(1006);
    expect(cluster.listeners).to.equal(0);
  });

  it('listens no longer for agents that have left or are down, while their client stays', async () => {
    const cluster = new MemoryCluster();
    const client = cluster.client();
    for (const id of ['left', 'down', 'stays']) {
      const { generation } = await cluster.outcome(client.agents.register({ id, capabilities: [] }));
      await cluster.outcome(client.agents.heartbeat(id, generation));
      if (id === 'left') await cluster.outcome(client.agents.deregister(id));
      if (id === 'down') cluster.apply({ op: 'AgentsDown', agents: [{ agent: agentId(id), generation }] });
    }

    await cluster.run(20_000);

    expect(cluster.listeners).to.equal(1);
    client.close();
  });

  it('listens for no agent whose client left before the node knew the registration', async () => {
    const cluster = new MemoryCluster(1);
    const client = new RawClient(cluster);
    const [node] = cluster.nodes;
    Object.assign(node ?? {}, { isSilent: true });
    await client.ask([1, 'beat', 'agent-a', 1000, {}]);

    client.socket.terminate();
    await cluster.run(100);
    Object.assign(node ?? {}, { isSilent: false });
    await cluster.run(1000);

    expect(node?.asked).to.include('read');
    expect(cluster.listeners).to.equal(0);
  });
});
