import { expect } from 'chai';
import * as fc from 'fast-check';
import { type AgentId, agentId, type NodeId, nodeId } from '../../../src/core/ids.ts';
import type { GossipEntry, Sibling, WriterRole } from '../../../src/gossip/entry.ts';
import { stampMs } from '../../../src/gossip/hybrid-clock.ts';
import { Store } from '../../../src/gossip/store.ts';
import { AgentGossip } from '../../../src/node/gossip/agent-gossip.ts';
import type { Agent } from '../../../src/registry/agent.ts';
import { heartbeatSign, type SignOfLife } from '../../../src/replica/work/liveness.ts';
import { decodeAgentWord, encodeAgentWord } from '../../../src/wire/gossip.ts';

const n1 = nodeId('id-1');
const n2 = nodeId('id-2');
const names = new Map<NodeId, string>([
  [n1, 'n1'],
  [n2, 'n2'],
]);

const worker: Agent = {
  id: agentId('a'),
  generation: 7,
  node: 'n1',
  state: 'up',
  load: 0,
  registeredIndex: 7,
  capabilities: [],
  swarms: [],
  concurrency: 1,
  weight: 1,
  labels: {},
  ttlMs: 8000,
  role: undefined,
  group: undefined,
};
const agentOf = (id: AgentId): Agent | undefined => (id === worker.id ? worker : undefined);

/** The gossip of one node. A test can pass its entries to another node directly. */
class Teller {
  nowMs = 0;
  readonly entries = new Map<string, GossipEntry>();
  readonly heard: SignOfLife[] = [];
  readonly adverts: number[] = [];
  readonly agents: AgentGossip;
  readonly self: NodeId;
  readonly left = new Set<NodeId>();
  writes = 0;

  constructor(self: NodeId) {
    this.self = self;
    const clock = { monotonicMs: () => this.nowMs, unixMs: () => unixMs + this.nowMs };
    this.agents = new AgentGossip({
      self,
      agentOf,
      agents: () => 1,
      nameOf: (node) => names.get(node),
      isMember: (node) => names.has(node) && !this.left.has(node),
      onBeat: (_agent, _generation, sign) => void this.heard.push(sign),
      onAdvert: (advert) => void this.adverts.push(...advert),
      clock,
    });
  }

  readonly gossip = {
    get: (key: string) => this.entries.get(key),
    entries: () => this.entries,
    drop: (key: string) => void this.entries.delete(key),
    saidMs: ({ stamp }: Sibling) => stampMs(stamp) - unixMs,
    write: (key: string, value: Uint8Array | undefined, as: { readonly generation: number; readonly role: WriterRole }) => {
      const own = { ...as, dot: { node: this.self, counter: ++this.writes }, stamp: (unixMs + this.nowMs) * 1024, value };
      const others = this.entries.get(key)?.siblings.filter(({ dot }) => dot.node !== this.self) ?? [];
      this.entries.set(key, { vector: [], siblings: [...others, own] });
      return true;
    },
  };

  /** This node has heard the agent. `report` is the agent's report, if any, or an earlier one. */
  hears(said?: SignOfLife['said']): void {
    this.agents.heard(this.gossip, worker, { atMs: this.nowMs, by: this.self, said });
  }

  /** Merges another node's values with its own. */
  takes(other: Teller, key = 'agent:a'): readonly SignOfLife[] {
    const siblings = [...(this.entries.get(key)?.siblings ?? []), ...(other.entries.get(key)?.siblings ?? [])];
    this.entries.set(key, { vector: [], siblings });
    this.agents.onChanged(this.gossip, new Set([key]));
    return this.heard.splice(0);
  }
}

const unixMs = 1_800_000_000_000;
const gossip = new Teller(n1).agents;

describe('node: which node may write about agents', () => {
  const table: [string, NodeId, string, number, WriterRole, boolean][] = [
    ['the node of an agent of that agent', n1, 'agent:a', 7, 'owner', true],
    ['another node as if it were its own', n2, 'agent:a', 7, 'owner', false],
    ['another node as an observer', n2, 'agent:a', 7, 'observer', true],
    ['a node of a registration that the log has not shown yet', n2, 'agent:a', 8, 'owner', true],
    ['the node of an earlier registration', n2, 'agent:a', 6, 'owner', true],
    ['a node of an agent that the log does not know', n2, 'agent:b', 1, 'owner', true],
    ['a node of itself', n2, 'node:id-2', 1, 'owner', true],
    ['a node of another', n2, 'node:id-1', 1, 'owner', false],
    ['an observer of a node', n2, 'node:id-1', 1, 'observer', false],
    ['a node of what is no name', n1, 'agent:../x', 1, 'owner', false],
    ['a node of anything else', n1, 'other', 1, 'owner', false],
  ];
  for (const [what, node, key, generation, role, may] of table) {
    it(`${may ? 'lets' : 'does not let'} ${what}`, () => {
      expect(gossip.mayWrite(node, key, generation, role)).to.equal(may);
    });
  }
});

describe('node: gossip about agents', () => {
  const busy = { status: 'busy' as const, load: 3 };

  it('keeps few made-up agents, and then still has room for real ones and adverts', () => {
    const store = new Store(() => true, new Teller(n1).agents.hasRoom);
    const take = (key: string, counter: number) => {
      const dot = { node: n2, counter: 2 ** 32 + counter };
      return store.take(key, { vector: [dot], siblings: [{ dot, stamp: 1, generation: 1, role: 'owner', value: Uint8Array.of(1) }] }, 0);
    };

    for (let i = 1; i <= 11_000; i++) take(`agent:x${i}`, i);

    expect(store.size).to.equal(10_001);
    expect(['agent:a', `node:${n2}`, 'agent:?'].map((key, i) => take(key, 20_000 + i))).to.deep.equal(['changed', 'changed', 'full']);
  });

  it('has a thousand reports a second, however many an agent sends', () => {
    const here = new Teller(n1);

    for (let load = 0; load < 50_000; load++) here.hears({ report: { load }, atMs: 0 });
    const inFlood = here.writes;
    here.nowMs = 1;
    here.hears({ report: busy, atMs: 1 });

    expect([inFlood, here.writes]).to.deep.equal([1001, 1002]);
  });

  it('has the agent, the time and node of its last contact, and its report', () => {
    const here = new Teller(n1);
    const there = new Teller(n2);
    here.hears({ report: busy, atMs: 0 });
    there.nowMs = 3000;

    const signs = there.takes(here);

    expect(signs).to.deep.equal([heartbeatSign(n1, 0, { ...busy, latencyMs: undefined, successRate: undefined })]);
  });

  it('is sent at once with a new report, else a few times per heartbeat interval, with the age of the report', () => {
    const teller = new Teller(n1);
    const said = { report: busy, atMs: 0 };

    teller.hears(said);
    teller.nowMs = 999;
    teller.hears(said);
    expect(teller.writes).to.equal(1);
    teller.nowMs = 1000;
    teller.hears(said);
    expect(teller.writes).to.equal(2);
    teller.nowMs = 1001;
    teller.hears({ report: busy, atMs: 1001 });
    expect(teller.writes).to.equal(3);
    teller.nowMs = 3000;
    teller.hears({ report: busy, atMs: 1001 });

    const there = new Teller(n2);
    there.nowMs = 6000;
    expect(there.takes(teller).map((sign) => [sign.atMs, sign.said?.atMs, sign.heartbeat])).to.deep.equal([[3000, 1001, undefined]]);
  });

  it("uses the latest contact with an agent from any node, even though the agent's own node has priority for its report", () => {
    const own = new Teller(n1);
    const other = new Teller(n2);
    const reader = new Teller(n1);
    own.hears({ report: busy, atMs: 0 });
    other.nowMs = 5000;
    other.hears({ report: { status: 'available' }, atMs: 5000 });
    reader.nowMs = 9000;
    reader.takes(own);

    const signs = reader.takes(other);

    expect(signs.map(({ atMs, by, said }) => [atMs, by, said?.report.status])).to.deep.equal([
      [0, n1, 'busy'],
      [5000, n2, undefined],
    ]);
  });

  it('are adverts too, of which others may pass on old ones: the newest is known by its own numbers', () => {
    const here = new Teller(n1);
    const there = new Teller(n2);
    here.agents.tellAdvert(here.gossip, Uint8Array.of(1));
    there.takes(here, 'node:id-1');
    here.agents.tellAdvert(here.gossip, Uint8Array.of(2));
    there.takes(here, 'node:id-1');
    here.takes(here, 'node:id-1');

    expect(there.adverts).to.deep.equal([1, 1, 2]);
    expect(here.adverts, 'its own').to.deep.equal([]);
  });

  it('is not believed of a registration that the log does not know', () => {
    const liar = new Teller(n2);
    const reader = new Teller(n1);
    liar.gossip.write('agent:a', encodeAgentWord({ said: undefined }), { generation: 8, role: 'owner' });
    liar.gossip.write('agent:b', encodeAgentWord({ said: undefined }), { generation: 1, role: 'owner' });

    expect(reader.takes(liar)).to.deep.equal([]);
    expect(reader.takes(liar, 'agent:b')).to.deep.equal([]);
  });

  it('is forgotten also by a node that heard the agent while another one removed its word', () => {
    const owner = new Teller(n1);
    const cutOff = new Teller(n2);
    owner.gossip.write('agent:gone', undefined, { generation: 1, role: 'owner' });
    for (const [key, entry] of owner.entries) cutOff.entries.set(key, entry);
    cutOff.gossip.write('agent:gone', Uint8Array.of(1), { generation: 1, role: 'observer' });

    cutOff.agents.sweep(cutOff.gossip);

    expect(cutOff.entries.get('agent:gone')?.siblings.map(({ value }) => value)).to.deep.equal([undefined, undefined]);
  });

  it('is removed a thousand at a time, which the budget of this node at the others allows', () => {
    const { gossip: told, agents, entries } = new Teller(n1);
    for (let i = 0; i < 1500; i++) told.write(`agent:gone-${i}`, Uint8Array.of(1), { generation: 1, role: 'observer' });

    const left = [1, 2].map(() => (agents.sweep(told), [...entries.values()].filter(({ siblings }) => siblings[0]?.value).length));

    expect(left).to.deep.equal([500, 0]);
  });

  it('is forgotten with the agent: each node removes its own words, and all forget those of nodes that have left', () => {
    const reader = new Teller(n1);
    const gone = new Teller(n2);
    const as = { generation: 1, role: 'observer' } as const;
    for (const key of ['agent:own', 'agent:a']) reader.gossip.write(key, Uint8Array.of(1), as);
    for (const key of ['agent:theirs', 'agent:a', 'node:id-2']) gone.gossip.write(key, Uint8Array.of(1), as);
    for (const [key, entry] of gone.entries) reader.entries.set(key, entry);

    reader.agents.sweep(reader.gossip);
    const before = [...reader.entries].map(([key, { siblings }]) => [key, siblings[0]?.value === undefined]);
    reader.left.add(n2);
    reader.agents.sweep(reader.gossip);

    expect(before).to.deep.equal([
      ['agent:own', true],
      ['agent:a', false],
      ['agent:theirs', false],
      ['node:id-2', false],
    ]);
    expect([...reader.entries.keys()]).to.deep.equal(['agent:own', 'agent:a']);
    for (const key of ['agent:theirs', 'node:id-2'])
      expect(reader.agents.mayWrite(n2, key, 1, 'owner'), 'no node brings it back').to.equal(false);
  });
});

describe('wire: values of the gossip', () => {
  const maybe = <T>(one: fc.Arbitrary<T>) => fc.option(one, { nil: undefined });
  const amount = fc.double({ min: 0, max: 1e9, noNaN: true });

  it('are read back as they were', async () => {
    const reports = fc.record({
      status: maybe(fc.constantFrom('available' as const, 'busy' as const, 'draining' as const)),
      load: maybe(amount),
      latencyMs: maybe(amount),
      successRate: maybe(fc.double({ min: 0, max: 1, noNaN: true })),
    });
    await fc.assert(
      fc.property(reports, (report) => {
        for (const said of [undefined, { report, ageMs: 5 }]) expect(decodeAgentWord(encodeAgentWord({ said }))).to.deep.equal({ said });
      }),
    );
  });

  it('are refused when they are malformed', async () => {
    await fc.assert(
      fc.property(fc.uint8Array({ maxLength: 40 }), (bytes) => {
        expect(decodeAgentWord(bytes)?.said?.report.load ?? 0).to.be.within(0, 1e9);
      }),
    );
  });
});
