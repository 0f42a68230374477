import { expect } from 'chai';
import { entryOf, heartbeat, lastTerms, laterAnswer, snapshotOf } from '../../sim/attacks/lies.ts';
import { joinRequest, readJoinToken } from '../../src/node/join-token.ts';
import type { Command } from '../../src/state/commands.ts';
import { encodeSessionCommand } from '../../src/wire/commands.ts';
import { encodeFrame } from '../../src/wire/frames.ts';
import { inProcess, json, post, until } from '../end-to-end/dev-cluster.ts';
import { AttackedCluster } from './attacked-cluster.ts';
import { Attacker } from './attacker.ts';

describe('attacks: a learner with a join token', function () {
  this.timeout(120_000);
  let cluster: AttackedCluster;
  let learner: Attacker;

  before(async () => {
    // The tests take any new term for the learner's work, so a stall of the leader must not begin one.
    cluster = await AttackedCluster.up([1, 2, 3, 4], '--election-timeout', '2500ms');
    learner = await Attacker.join(cluster.nodes, 'mallory');
    await until('the attacker to hear the leader', () => learner.term > 0 || undefined);
  });

  // The attacker answers no heartbeat, so the leader sends it no entries. Its lies must fit the log all the same.
  beforeEach(async () => {
    const statuses = await cluster.goOn();
    learner.end = { index: Math.max(...statuses.map((status) => Number(status['commitIndex']))), term: learner.term };
  });

  after(async () => {
    await learner.stop();
    await cluster.nodes.down();
  });

  it('ends no elections by a term that nobody can follow', async () => {
    learner.tell(lastTerms);

    for (const status of await cluster.goOn()) expect(status['term']).to.be.lessThan(1000);
  });

  it('does not lead, so its entries get into no log', async () => {
    const { term } = learner;

    learner.raft(heartbeat(term + 1), entryOf(learner, term + 1));

    for (const status of await cluster.goOn()) expect(status['term']).to.equal(term);
  });

  it('ends the term of no leader', async () => {
    const { term } = learner;

    learner.raft(laterAnswer(term + 1));

    for (const status of await cluster.goOn()) expect(status['term']).to.equal(term);
  });

  it('replaces no state by a snapshot', async () => {
    const { index } = learner.end;

    learner.raft(...[[learner.id], learner.others.slice(0, 1)].map((voters) => snapshotOf(learner, learner.term + 1, voters)));

    for (const status of await cluster.goOn()) expect(status['appliedIndex']).to.be.lessThan(index + 1000);
  });

  it('does not administer the cluster', async () => {
    const [victim] = learner.others;
    if (victim === undefined) throw new Error('there is a victim');
    const { term } = learner;
    const commands: Command[] = [
      {
        op: 'PutMember',
        member: {
          nodeId: victim,
          name: 'elsewhere',
          http: 'http://127.0.0.1:1',
          peer: '127.0.0.1:1',
          promote: false,
          labels: undefined,
          spare: undefined,
        },
      },
      {
        op: 'CreateToken',
        token: 'mine',
        hash: 'a'.repeat(64),
        scopes: ['admin'],
        agents: undefined,
        swarm: undefined,
        keys: undefined,
        ttlMs: undefined,
      },
      { op: 'PutKey', key: 'heard', value: '1', ifVersion: undefined },
    ];
    const questions = learner.others.map((from, id) => ({ id, question: { kind: 'transfer', from, to: undefined } as const }));
    const [{ appliedIndex } = {}] = await cluster.goOn();
    // The id of a session is the index of its opening, so one of these is the session of the write above.
    const forwarded = Array.from({ length: Number(appliedIndex) }, (_, before) =>
      commands.map((command, i) =>
        encodeSessionCommand({ session: before + 1, seq: 1000 + i, acked: 999 + i, idempotencyKey: undefined, command }),
      ),
    );

    learner.send(encodeFrame(learner.clusterTag, { kind: 'forward', commands: forwarded.flat() }));
    learner.send(encodeFrame(learner.clusterTag, { kind: 'ask', questions }));

    await until('its write', async () => (await json(`${cluster.urls()[0]}/v1/kv/heard`))?.['value']);
    expect(JSON.stringify(await json(`${cluster.urls()[0]}/v1/tokens`))).not.to.contain('mine');
    expect(JSON.stringify(await cluster.goOn())).not.to.contain('elsewhere');
    expect(learner.term).to.equal(term);
  });

  it('does not take over the addresses of a member', async () => {
    const [url = ''] = cluster.urls();
    const token = readJoinToken((await inProcess('--endpoints', url, 'member', 'token')).stdout.trim());
    const [victim] = learner.others;
    if (token === undefined || victim === undefined) throw new Error('there is a token, and a victim');

    const mine = joinRequest(token, learner.identity, { name: 'node-1', http: 'http://127.0.0.1:1', peer: '127.0.0.1:1', role: 'voter' });
    const answer = await post(`${url}/v1/members/join`, { ...mine, nodeId: victim });

    expect(answer).to.include({ status: 403 });
    expect(JSON.stringify(await cluster.goOn())).not.to.contain('127.0.0.1:1"');
  });

  it('stops no node by all lies and floods together', () => cluster.endureAll(learner));
});
