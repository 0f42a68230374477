import { expect } from 'chai';
import { agentId, nodeId, type AgentId, type NodeId } from '../../../src/core/ids.ts';
import { Budgets } from '../../../src/intake/budgets.ts';
import { Broadcasts } from '../../../src/node/work/broadcasts.ts';
import type { Answer } from '../../../src/core/errors.ts';
import { type Delivery, encodeBroadcast } from '../../../src/wire/broadcast.ts';
import { priceOfUrgent } from '../../../src/wire/frame-price.ts';

const [n1, n2, n3] = ['n1', 'n2', 'n3'].map(nodeId) as [NodeId, NodeId, NodeId];
const [a1, a2, a3] = ['a1', 'a2', 'a3'].map(agentId) as [AgentId, AgentId, AgentId];
let nowMs = 0;
const clock = { monotonicMs: () => nowMs };

/** Nodes whose frames arrive at once, unless the receiver is deaf. The test runs their timers. */
function cluster(homes: ReadonlyMap<AgentId, NodeId>, deaf: readonly NodeId[] = []) {
  const timers: (() => void)[] = [];
  const counts = { dropped: 0 };
  const nodes = new Map<NodeId, Broadcasts>();
  for (const self of [n1, n2, n3]) {
    nodes.set(
      self,
      new Broadcasts({
        clusterTag: 7,
        clock,
        heard: () => [n1, n2, n3].filter((node) => node !== self),
        agentsOf: (swarm) => (swarm === 's' ? homes.keys() : []),
        isHere: (agent) => homes.get(agent) === self,
        tokenOf: () => undefined,
        onDropped: () => counts.dropped++,
        send: (to, frame) => (deaf.includes(to) ? undefined : nodes.get(to)?.onFrame(self, frame)),
        defer: (job) => void timers.push(job),
      }),
    );
  }
  const at = (node: NodeId): Broadcasts => nodes.get(node) as Broadcasts;
  const send = (text: string, by?: string): Answer<Delivery>[] => {
    const answers: Answer<Delivery>[] = [];
    at(n1).broadcast('s', text, (answer) => answers.push(answer), by);
    return answers;
  };
  return { at, send, timers, counts };
}

const homes = new Map([
  [a1, n1],
  [a2, n2],
  [a3, n3],
]);

describe('node: broadcasts to a swarm', () => {
  it('reach every agent at the node that hears it, once', () => {
    const { at, send } = cluster(homes);

    const answers = send('{"pause":true}');

    expect(answers).to.deep.equal([{ ok: true, value: { delivered: 3, reachable: 3 } }]);
    expect(at(n2).take(a2)).to.deep.equal([{ type: 'message', swarm: 's', message: { pause: true } }]);
    expect(at(n2).take(a2)).to.deep.equal([]);
    expect(at(n1).take(a2)).to.deep.equal([]);
  });

  const slowToParse = JSON.stringify(Array.from({ length: 2000 }, () => ({})));

  it('take only a share of the time of a node, however many another one sends', () => {
    const { at, counts } = cluster(homes);
    const frame = encodeBroadcast(7, { kind: 'broadcast', id: 1, swarm: 's', message: slowToParse });
    const isDelivered = (from: NodeId): boolean => {
      at(n2).onFrame(from, frame);
      return at(n2).take(a2).length > 0;
    };

    expect(Array.from({ length: 1000 }, () => isDelivered(n3)).filter(Boolean).length).to.be.within(100, 300);
    expect(counts.dropped).to.be.within(700, 900);
    expect(isDelivered(n1)).to.equal(true);
  });

  it('are refused at their first node before another one would drop them, and one token leaves room for others @slow', () => {
    const { at, send } = cluster(homes);
    const accepted = (by: string): number =>
      Array.from({ length: 300 }, () => {
        const isAccepted = send(slowToParse, by)[0]?.ok;
        expect(at(n2).take(a2).length > 0).to.equal(isAccepted);
        return isAccepted;
      }).filter(Boolean).length;

    for (const by of ['a', 'b']) expect(accepted(by)).to.be.within(50, 150);
    expect(accepted('c')).to.equal(0);
    nowMs += 1000;
    expect(accepted('c')).to.be.within(50, 150);
  });

  for (const letter of ['x', '語'])
    it(`don't spend the budget of their node's link with long texts of ${letter} @slow`, () => {
      const { send } = cluster(homes);
      const message = JSON.stringify(letter.repeat(20_000));
      const price = priceOfUrgent(encodeBroadcast(7, { kind: 'broadcast', id: 1, swarm: 's', message }));
      const link = new Budgets<NodeId>(clock);

      for (const by of ['a', 'b']) while (send(message, by)[0]?.ok === true) link.serve(n1, price, () => {});

      expect(link.admits(n1)).to.equal(true);
    });

  it('reach no agent twice if they are repeated with their key at another node', () => {
    const { at } = cluster(homes);
    const answers: Answer<Delivery>[] = [];

    for (const [node, key] of [
      [n1, 'k'],
      [n2, 'k'],
      [n3, 'other'],
    ] as const)
      at(node).broadcast('s', '1', (answer) => answers.push(answer), undefined, key);

    expect(answers).to.deep.equal([1, 2, 3].map(() => ({ ok: true, value: { delivered: 3, reachable: 3 } })));
    expect([...homes].map(([agent, node]) => at(node).take(agent).length)).to.deep.equal([2, 2, 2]);
  });

  it('take little more memory than their text while they wait @slow', () => {
    const agents = Array.from({ length: 16 }, (_, i) => agentId(`a${i}`));
    const broadcasts = new Broadcasts({
      clusterTag: 7,
      clock,
      heard: () => [],
      agentsOf: (swarm) => agents.filter((agent) => agent === swarm),
      isHere: () => true,
      tokenOf: () => undefined,
      send() {},
      defer() {},
    });
    const text = `[${Array.from({ length: 20_000 }, () => '{}').join()}]`;
    const before = process.memoryUsage().heapUsed;

    for (const agent of agents) for (let i = 0; i < 16; i++) broadcasts.broadcast(agent, text, () => {});

    expect((process.memoryUsage().heapUsed - before) / 2 ** 20).to.be.lessThan(150);
    expect(broadcasts.take(a1)).to.have.length(16);
  });

  it("reach the agents of a token although another's agents fetch none of theirs", () => {
    const deaf = Array.from({ length: 256 }, (_, i) => agentId(`deaf${i}`));
    const broadcasts = new Broadcasts({
      clusterTag: 7,
      clock,
      heard: () => [],
      agentsOf: (swarm) => (swarm === 'deaf' ? deaf : [a1]),
      isHere: () => true,
      tokenOf: (agent) => (agent === a1 ? 'shop' : 'flood'),
      send() {},
      defer() {},
    });
    const text = JSON.stringify('x'.repeat(65_534));

    for (let i = 0; i < 16; i++) broadcasts.broadcast('deaf', text, () => {});
    broadcasts.broadcast('shop', text, () => {});

    expect(broadcasts.take(a1)).to.have.length(1);
    expect(deaf.flatMap((agent) => broadcasts.take(agent))).to.have.length(1024);
  });

  it('are taken from a token while another has all that it may have in progress', () => {
    const { send, timers } = cluster(homes, [n3]);

    const refused = Array.from({ length: 2100 }, () => send('1', 'flood')).flat();
    const other = send('2', 'shop');
    for (const job of timers) job();

    expect(refused).to.have.length(2100 - 1024);
    expect(other.map(({ ok }) => ok)).to.deep.equal([true]);
    expect(send('3', 'flood')).to.deep.equal([]);
  });

  it('notify the listeners of an agent of a waiting message', () => {
    const { at, send } = cluster(homes);
    let told = 0;
    const end = at(n2).listen(a2, () => told++);

    send('1');
    end();
    send('2');

    expect(told).to.equal(1);
  });

  it('call an agent for a heartbeat as soon as it listens at another node than its own', () => {
    const { at } = cluster(homes);
    const called: NodeId[] = [];

    for (const node of [n1, n2]) at(node).listen(a1, () => called.push(node));

    expect(called).to.deep.equal([n2]);
  });

  it("don't wait for a node that does not answer, and don't count its agents", () => {
    const { send, timers } = cluster(homes, [n3]);

    const answers = send('1');
    expect(answers).to.deep.equal([]);
    for (const job of timers) job();

    expect(answers).to.deep.equal([{ ok: true, value: { delivered: 2, reachable: 2 } }]);
  });

  it('wait for an agent up to a number and a length, and say how many were refused', () => {
    const { at, send } = cluster(new Map([[a1, n1]]));

    for (let i = 0; i < 100; i++) expect(send('1')[0]).to.deep.equal({ ok: true, value: { delivered: 1, reachable: 1 } });
    expect(send('1')[0]).to.deep.equal({ ok: true, value: { delivered: 0, reachable: 1 } });

    expect(at(n1).take(a1)).to.have.length(100);
    const long = JSON.stringify('x'.repeat(60_000));
    const delivered = Array.from({ length: 20 }, () => send(long)[0]).filter(
      (answer) => answer?.ok === true && answer.value.delivered === 1,
    );
    expect(delivered).to.have.length(17);
  });

  it('come in several answers if they are long, because one answer may be for many agents', () => {
    const { at, send } = cluster(new Map([[a1, n1]]));
    const sent = Array.from({ length: 5 }, (_, i) => `${i}${'x'.repeat(60_000)}`);
    for (const text of sent) send(JSON.stringify(text));
    const answers: (readonly unknown[])[] = [];
    let calls = 1;
    at(n1).listen(a1, () => calls++);

    for (; calls > 0; calls--)
      answers.push(
        at(n1)
          .take(a1)
          .map(({ message }) => message),
      );

    expect(answers.flat()).to.deep.equal(sent);
    expect(Math.max(...answers.map(({ length }) => length))).to.be.at.most(2);
  });

  it('are parsed for a few agents on streams at a time, and reach them all', () => {
    const agents = Array.from({ length: 16 }, (_, i) => agentId(`a${i}`));
    const { at, send, timers } = cluster(new Map(agents.map((agent) => [agent, n1])));
    send(`[${Array.from({ length: 20_000 }, () => '{}').join()}]`);
    const called = [...agents];
    for (const agent of agents) at(n1).listen(agent, () => called.push(agent));
    const rounds: number[] = [];

    while (called.length > 0) {
      rounds.push(called.splice(0).flatMap((agent) => at(n1).take(agent, () => true)).length);
      for (const job of timers.splice(0)) job();
    }

    expect(rounds).to.deep.equal([4, 4, 4, 4]);
  });

  it('stay in the mailbox while the stream has no room, and their agent is called again', () => {
    const { at, send, timers } = cluster(homes);
    send('1');
    let told = 0;
    at(n1).listen(a1, () => told++);

    expect(at(n1).take(a1, () => false)).to.deep.equal([]);
    for (const job of timers.splice(0)) job();

    expect(told).to.equal(1);
    expect(at(n1).take(a1, () => true)).to.have.length(1);
  });

  it('come all with the next heartbeat of an agent over HTTP, which nobody calls for the rest', () => {
    const { at, send } = cluster(new Map([[a1, n1]]));
    for (let i = 0; i < 5; i++) send(JSON.stringify('x'.repeat(60_000)));

    expect(at(n1).take(a1)).to.have.length(5);
  });

  it('are dropped if they are nested so deeply that packing them would end the node', () => {
    const { at, send } = cluster(new Map([[a1, n1]]));

    send(`${'['.repeat(30_000)}${']'.repeat(30_000)}`);

    expect(at(n1).take(a1).length).to.equal(0);
  });

  it('are dropped when their agent has gone elsewhere', () => {
    const moving = new Map([[a1, n1]]);
    const { at, send } = cluster(moving);
    send('1');

    moving.set(a1, n2);
    nowMs += 100;
    send('2');

    expect(at(n1).take(a1)).to.deep.equal([]);
    expect(at(n2).take(a1)).to.deep.equal([{ type: 'message', swarm: 's', message: 2 }]);
  });

  it('ignore frames that are malformed', () => {
    const { at } = cluster(homes);

    expect(() => at(n1).onFrame(n2, Uint8Array.of(0x53, 0xc1, 1))).not.to.throw();
  });
});
