import { expect } from 'chai';
import type { AgentAnswer } from '../../../../daemon/cli/answers/agents.ts';
import type { Status } from '../../../../daemon/cli/answers/status.ts';
import type { TaskAnswer } from '../../../../daemon/cli/answers/tasks.ts';
import {
  explainAgent,
  explainLeader,
  explainPartition,
  explainSplit,
  explainTask,
  explanationText,
} from '../../../../daemon/commands/explain/explanations.ts';
import type { PartitionAnswer, SplitAnswer } from '../../../../daemon/cli/answers/partition.ts';
import { run } from '../../../support/processes/run.ts';

const agent = (fields: Partial<AgentAnswer>): AgentAnswer => ({
  id: 'a',
  generation: 7,
  capabilities: ['build'],
  swarms: [],
  status: 'available',
  node: 'node-1',
  lastSeenMs: 40,
  heardBy: 'node-1',
  concurrency: 1,
  labels: {},
  ttlMs: 10_000,
  ...fields,
});
const silence = { noticedBy: 'node-2', measure: 'silence', silenceMs: 4100, boundMs: 4000, patience: 2, ageMs: 300 };

const task = (fields: Partial<TaskAnswer>): TaskAnswer => ({
  id: 't',
  type: 'build',
  state: 'pending',
  attempt: 0,
  requires: ['build'],
  priority: 5,
  maxAttempts: 3,
  ...fields,
});

type MatrixRow = PartitionAnswer['rows'][number];
const row = (node: string, hears: readonly string[], fields: Partial<MatrixRow> = {}): MatrixRow => ({
  node,
  ageMs: 50,
  fresh: true,
  hears: [...hears],
  leader: 'node-2',
  term: 3,
  commitIndex: 9,
  score: 0,
  link: 'up',
  reachedByOthers: false,
  ...fields,
});
const lost = {
  link: 'down',
  evidence: { accuser: 'node-1', measure: 'silence', value: 320, bound: 300, silenceMs: 320, score: 0 },
} as const;

const whole: PartitionAnswer = {
  node: 'node-1',
  state: 'healthy',
  class: 'none',
  degraded: false,
  rows: ['node-1', 'node-2', 'node-3'].map((node) => row(node, ['node-1', 'node-2', 'node-3'])),
  sides: [['node-1', 'node-2', 'node-3']],
  oneWay: [],
  raftOk: true,
  preferredLeaders: ['node-2', 'node-1', 'node-3'],
};
const cut: PartitionAnswer = {
  ...whole,
  state: 'minority',
  class: 'complete',
  rows: [
    row('node-1', [], { leader: undefined, term: 4 }),
    row('node-2', ['node-3'], lost),
    row('node-3', ['node-2'], {
      link: 'suspect',
      evidence: { accuser: 'node-1', measure: 'phi', value: 6.24, bound: 5, silenceMs: 210, score: 1 },
    }),
  ],
  sides: [['node-1'], ['node-2', 'node-3']],
  raftOk: false,
  preferredLeaders: [],
};
const split: SplitAnswer = {
  id: '17-1',
  startMs: 1000,
  detectedMs: 380,
  endMs: 4000,
  class: 'complete',
  sides: [['node-1'], ['node-2', 'node-3']],
  happenings: [{ kind: 'link', atMs: 1300, node: 'node-1', peer: 'node-2', heard: false }],
  report: null,
};
const status: Status = {
  nodeId: '1',
  name: 'node-1',
  clusterId: 'c',
  version: '1',
  role: 'follower',
  term: 3,
  leader: { nodeId: '2', http: '' },
  commitIndex: 9,
  appliedIndex: 9,
  members: ['1', '2', '3'].map((number) => ({ nodeId: number, name: `node-${number}`, http: '', peer: '', voter: true })),
  removed: false,
  httpHost: '127.0.0.1',
  hasGuardLapsed: false,
  mayVote: true,
  stateVersion: 9,
  chaos: { allowed: false, faults: [] },
  partition: { state: 'healthy', reachable: [] },
  lost: null,
  logEnd: { index: 9, term: 3 },
  disk: { isShort: false },
  logChain: { divergence: null },
  audit: null,
};

describe('daemon: explain agent', () => {
  it('says which node noticed its silence, by which measure, and which tasks it holds', () => {
    const down = agent({ status: 'down', evidence: silence });

    const text = explanationText(explainAgent(down, [task({ state: 'running', attempt: 1, fence: 12 })]));

    expect(text.split('\n')).to.deep.equal([
      'agent a is down',
      '  node-2 had not heard from it for 4100 ms while listening: more than 4000 ms, two of its heartbeats, times 2 because node-2 is slow itself; that was 300 ms ago',
      '  last heartbeat 40 ms ago, received by node-1',
      '  its tasks were requeued; it must register again',
      '  registered at node-1, generation 7, for build',
      '  it holds 1 task:',
      '    t, running, attempt 1, fence 12',
    ]);
  });

  it('says which node lost its connection', () => {
    const torn = { ...silence, measure: 'socket_closed', silenceMs: 40, boundMs: 0, patience: 1 };

    const { reasons } = explainAgent(agent({ status: 'suspect', evidence: torn }), []);

    expect(reasons[0]).to.equal('node-2 lost its connection 300 ms ago and has not heard from it since');
  });

  it('distinguishes facts of the log from measurements', () => {
    const told = { noticedBy: 'node-3', measure: 'log', silenceMs: null, boundMs: 2000, patience: null, ageMs: 12_000 };

    const { reasons } = explainAgent(agent({ status: 'down', evidence: told, lastSeenMs: null }), []);
    const unseen = explainAgent(agent({ status: 'down' }), []);

    expect(reasons[0]).to.equal(
      'node-3 marked it down as the leader, 12.0 s ago; this node never heard from it; it must send a heartbeat every 2000 ms',
    );
    expect(reasons[1]).to.equal('this node has heard nothing of it since its start');
    expect(unseen.reasons[0]).to.contain('does not know why');
  });

  it('reports no problem of a healthy node', () => {
    expect(explainAgent(agent({}), []).reasons[0]).to.equal('last heartbeat 40 ms ago, received by node-1');
  });
});

describe('daemon: explain partition', () => {
  it("says which node can't hear which, by which measure, and what the node may do", () => {
    expect(explanationText(explainPartition(cut, [split])).split('\n')).to.deep.equal([
      'node-1: minority; it sees a split, complete: node-1 | node-2 node-3',
      '  node-1 has no quorum: it rejects writes and linearizable reads (no_quorum) and answers reads with --consistency local',
      '  node-1 does not hear node-2: silent for 320 ms; the limit is 300 ms',
      '  node-1 may not hear node-3: phi 6.2 after 210 ms of silence; the limit is 5, extended because the observer was slow itself (health 1 of 8)',
      '  node-2 does not hear node-1, as it said 50 ms ago',
      '  node-3 does not hear node-1, as it said 50 ms ago',
      '  1 split on record; the last, 17-1 (complete), lasted 3000 ms',
    ]);
  });

  it('is short when all is well', () => {
    expect(explainPartition(whole, [])).to.deep.equal({
      verdict: 'node-1: healthy; it sees no split',
      reasons: ['node-1 accepts writes'],
    });
  });

  it('says of a large cluster which node accused which', () => {
    const of = (measure: string, value: number, bound: number): string | undefined =>
      explainPartition(
        {
          ...cut,
          rows: [row('node-2', [], { link: 'down', evidence: { accuser: 'node-3', measure, value, bound, silenceMs: 7000, score: 0 } })],
        },
        [],
      ).reasons[1];

    expect(of('told', 3, 4)).to.equal('node-1 does not hear node-2: node-3 suspected it first, and 2 more agreed');
    expect(of('told', 1, 1)).to.equal('node-1 does not hear node-2: node-3 says so');
    expect(of('probe', 1000, 1000)).to.equal(
      'node-1 does not hear node-2: silent for 7000 ms; it answered neither direct nor indirect probes within 1000 ms',
    );
  });

  it('takes nothing from an old row as known', () => {
    const old = { ...lost, fresh: false, ageMs: 7000, evidence: { ...lost.evidence, silenceMs: 7000 } };
    const seen = { ...cut, rows: [row('node-1', []), row('node-2', ['node-1', 'node-3'], old)] };

    expect(explainPartition(seen, []).reasons.slice(1)).to.deep.equal([
      'node-1 does not hear node-2: silent for 7000 ms; the limit is 300 ms',
      'it is not known here which nodes node-2 reaches',
    ]);
    expect(explainLeader(status, seen).reasons).to.deep.equal([
      'it is not known here which voters node-2 hears now',
      'node-1 says that it leads',
      'it is not known here which leader node-2 follows; its last row came 7000 ms ago',
    ]);
  });

  it('names the size of packets if links flap', () => {
    expect(explainPartition({ ...cut, class: 'flapping' }, []).reasons.join()).to.contain('size of packets');
  });

  it('says of a past split which node lost which, and when', () => {
    expect(explainSplit(split, () => '').reasons).to.deep.equal([
      'began 1970-01-01T00:00:01.000Z, lasted 3000 ms, detected after 380 ms',
      'after 300 ms it was known here that node-1 did not hear node-2',
      'there is no heal report',
    ]);
  });
});

describe('daemon: explain leader', () => {
  it('names the leader, the nodes that it hears and its followers', () => {
    expect(explainLeader(status, whole)).to.deep.equal({
      verdict: 'node-2 leads in term 3',
      reasons: ['node-2 hears 3 of 3 voters (node-1, node-2, node-3); a majority is 2', 'node-1, node-2, node-3 say that it leads'],
    });
  });

  it('says why there is no leader', () => {
    const { verdict, reasons } = explainLeader({ ...status, term: 4, leader: null }, cut);

    expect(verdict).to.equal('node-1 knows of no leader in term 4');
    expect(reasons.slice(0, 2)).to.deep.equal([
      'no reachable node has a majority: no leader can be elected',
      'node-1 hears 1 of 3 voters (node-1); a majority is 2',
    ]);
    expect(reasons).to.contain('node-2 knows node-2 in term 3, as it said 50 ms ago');
  });

  it('sends those who ask a removed node to the members', () => {
    const members = status.members.slice(0, 2).map((member) => ({ ...member, http: `http://${member.name}` }));

    expect(explainLeader({ ...status, name: 'node-3', leader: null, removed: true, members }, cut)).to.deep.equal({
      verdict: "node-3 was removed from the cluster, and can't know who leads",
      reasons: ['ask a member, with --endpoints http://node-1,http://node-2', 'stop node-3'],
    });
  });

  it('promises no election when too many lost their stores', () => {
    const stores = { detail: 'node-2 and node-3 lost their stores', next: 'bring them back', isFinal: true };

    const { reasons } = explainLeader({ ...status, leader: null }, whole, stores);

    expect(reasons.slice(0, 3)).to.deep.equal([
      'node-2 and node-3 lost their stores',
      'bring them back',
      'node-1 hears 3 of 3 voters (node-1, node-2, node-3); a majority is 2',
    ]);
  });
});

describe('daemon: explain task', () => {
  const waitsFor = (fields: Partial<TaskAnswer>, able: readonly AgentAnswer[], others: readonly AgentAnswer[] = []) =>
    explainTask(task(fields), { able, others }, 0).reasons.slice(0, -1);

  it('names the agents that could take it, and how busy they are', () => {
    const busy = { status: 'busy', load: 4, concurrency: 4 };

    expect(waitsFor({}, [agent({ id: 'a', ...busy }), agent({ id: 'b', status: 'down' }), agent({ id: 'c', ...busy })])).to.deep.equal([
      'it needs an agent with build; registered:',
      '  busy: a (4 of 4 tasks), c (4 of 4 tasks)',
      '  down: b',
      'it waits until a busy agent has finished a task',
    ]);
  });

  it('says how long a soft agent has been silent, and that its task may go to another', () => {
    const holder = agent({ id: 'a1', soft: true, lastSeenMs: 1_200_000 });

    expect(explainTask(task({ state: 'running', agent: 'a1' }), { able: [], others: [], holder }, 0).reasons).to.include(
      'a1 is soft and has been silent for 20 min: once its lease is over, the task goes to the next agent that asks',
    );
  });

  it('says so when none of the agents will take it', () => {
    const gone = [agent({ id: 'a', status: 'down' }), agent({ id: 'b', status: 'draining' })];

    expect(waitsFor({}, gone).at(-1)).to.equal('none of them takes new tasks: `quorate agent run` starts another one');
  });

  it('shows what the agents offer if none has what it requires', () => {
    expect(waitsFor({ requires: ['biuld'], swarm: 'x' }, [], [agent({ swarms: ['y'] })])).to.deep.equal([
      'it needs an agent with biuld of the swarm x, and none is registered',
      'the registered agents have: build',
      'their swarms: y',
    ]);
    expect(waitsFor({ requires: [] }, [])).to.deep.equal([
      'it needs an agent, and none is registered',
      'no agent is registered at all: `quorate agent run` starts one',
    ]);
  });

  it('says why a backup that waits for work does not get it', () => {
    const able = [agent({ id: 'a', role: 'backup' }), agent({ id: 'b', status: 'busy' })];

    const reasons = waitsFor({ waitsFor: [{ gate: 'agent', detail: '2 agents can do it: 1 as a backup, 1 full' }] }, able);

    expect(reasons[0]).to.equal('gate agent: 2 agents can do it: 1 as a backup, 1 full');
    expect(reasons.join()).not.to.contain('the next agent that claims');
  });

  it('names only a few of many agents', () => {
    const many = Array.from({ length: 10 }, (_, number) => agent({ id: `a${number}` }));

    expect(waitsFor({}, many)[1]).to.equal('  available: a0, a1, a2, a3, a4, a5, a6, a7 and 2 more');
  });

  it('says how long a delay or the pause before a retry still takes', () => {
    const notBeforeAt = '2026-01-01T00:00:20.000Z';
    const nowMs = Date.parse('2026-01-01T00:00:15.000Z');
    const reasons = (state: string, atMs: number) =>
      explainTask(task({ state, notBeforeAt }), { able: [agent({})], others: [] }, atMs).reasons;

    expect(reasons('retry_wait', nowMs)).to.include('it failed and waits for its next attempt, in 5000 ms');
    expect(reasons('pending', nowMs)).to.include('its delay ends in 5000 ms');
    expect(reasons('pending', nowMs + 5000)[2]).to.equal(
      'the next agent that claims tasks of type build gets it; for that, it needs a running worker with a handler for them',
    );
  });

  it('says of a dead task whether its last attempt failed or was lost', () => {
    const verdict = (reason: string | undefined) =>
      explainTask(task({ state: 'dead', history: [{ index: 7, state: 'dead', agent: 'a', reason }] }), { able: [], others: [] }, 0)
        .reasons[0];

    expect(verdict('lease_expired')).to.contain('its last attempt was lost').and.to.contain('the lease expired');
    expect(verdict(undefined)).to.contain('all attempts failed');
  });

  it('names the agent that holds it and its fence, and says how it came to that', () => {
    const history = [
      { index: 5, state: 'pending', reason: 'submitted' },
      { index: 6, state: 'running', agent: 'a' },
    ];

    const { verdict, reasons } = explainTask(
      task({ state: 'running', attempt: 1, agent: 'a', fence: 6, history }),
      { able: [], others: [] },
      0,
    );

    expect(verdict).to.equal('task t (build) is running');
    expect(reasons).to.deep.equal([
      'a holds it with fence 6; results with any other fence are rejected',
      'attempt 1 of 3, priority 5',
      '  at index 5 pending: submitted',
      '  at index 6 running (a)',
    ]);
  });
});

describe('daemon: explain, used wrongly', () => {
  it('exits with 2 without the name of an agent or a task, and with 4 when no node answers', async () => {
    expect((await run('explain', 'agent')).code).to.equal(2);
    expect((await run('explain', 'task')).code).to.equal(2);
    expect((await run('explain', 'leader', '--endpoints', 'http://127.0.0.1:1')).code).to.equal(4);
  });
});
