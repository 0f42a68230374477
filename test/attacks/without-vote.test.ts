import { expect } from 'chai';
import { entryOf, heartbeat, lastTerms, laterAnswer, snapshotOf } from '../../sim/attacks/lies.ts';
import { joinRequest, readJoinToken } from '../../src/node/members/join-token.ts';
import type { Command } from '../../src/state/commands.ts';
import { encodeSessionCommand } from '../../src/wire/commands.ts';
import { encodeFrame } from '../../src/wire/frames.ts';
import { json, post, posting, served, until } from '../support/polling.ts';
import { servedCommand } from '../support/processes/executable.ts';
import { AttackedCluster } from '../support/attacks/attacked-cluster.ts';
import { Attacker } from '../support/attacks/attacker.ts';

describe('attacks without a vote', function () {
  this.timeout(120_000);
  let cluster: AttackedCluster;
  let url: string;

  before(async () => {
    // The tests take any new term for the learner's work, so a stall of the leader must not begin one.
    cluster = await AttackedCluster.up([1, 2, 3, 4], '--election-timeout', '2500ms', '--votes-auto-approve', 'decision');
    url = cluster.urls()[0] ?? '';
  });

  after(() => cluster.nodes.down());

  describe('a client', () => {
    it('opens no vote on a change of the members that can never be made', async () => {
      const { members } = (await json(`${url}/v1/status`)) as { members: readonly { nodeId: string }[] };
      const payloads = ['', '\uFEFF{}', JSON.stringify({ members: members.slice(1).map(({ nodeId }) => nodeId) })];

      const answers = await Promise.all(
        payloads.map((payload) => served(`${url}/v1/votes`, posting({ subject: 'epoch:1', kind: 'membership', payload }))),
      );

      expect(answers.map((answer) => answer['code'])).to.deep.equal(payloads.map(() => 'invalid_argument'));
      await cluster.goOn();
    });

    it('fills no log with a decision that nobody can carry out', async () => {
      const payload = 'remember';
      const { id } = await until('a quorum to be reachable', async () => {
        const answer = await post(`${url}/v1/votes`, { subject: 'x', kind: 'decision', payload });
        return answer?.['id'] === undefined ? undefined : answer;
      });
      const vote = await until('the decision', async () => {
        const told = await json(`${url}/v1/votes/${String(id)}?wait=5s`);
        return told?.['state'] === 'decided' ? told : undefined;
      });
      const enact = () => served(`${url}/v1/decisions`, posting({ payload, certificate: vote['certificate'] }));
      const before = (await cluster.goOn())[0]?.['commitIndex'];

      const answers = await Promise.all(Array.from({ length: 50 }, enact));

      for (const answer of answers) expect(answer).to.include({ code: 'invalid_argument' });
      // One write of each node, and what the nodes themselves do meanwhile.
      expect((await cluster.goOn())[0]?.['commitIndex']).to.be.lessThan(Number(before) + 20);
    });

    it('speaks through no web page', async () => {
      const headers = { origin: 'https://elsewhere.example', 'content-type': 'text/plain' };

      const answer = await json(`${url}/v1/tasks`, { method: 'POST', headers, body: '{"type":"foreign"}' });

      expect(answer?.['status']).to.be.oneOf([403, 415]);
      await cluster.goOn();
    });
  });

  describe('a learner with a join token', () => {
    let learner: Attacker;

    before(async () => {
      learner = await Attacker.join(cluster.nodes, 'mallory');
      await until('the attacker to hear the leader', () => learner.term > 0 || undefined);
    });

    // The attacker answers no heartbeat, so the leader sends it no entries. Its lies must fit the log all the same.
    beforeEach(async () => {
      const statuses = await cluster.goOn();
      learner.end = { index: Math.max(...statuses.map((status) => Number(status['commitIndex']))), term: learner.term };
    });

    after(() => learner.stop());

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
      const index = Number((await cluster.goOn())[0]?.['appliedIndex']);
      const opening = encodeSessionCommand({
        session: 0,
        seq: 0,
        acked: 0,
        idempotencyKey: undefined,
        command: { op: 'OpenSession', nonce: 'mine' },
      });
      learner.send(encodeFrame(learner.clusterTag, { kind: 'forward', commands: [opening] }));
      const [{ appliedIndex } = {}] = await cluster.goOn();
      // The id of a session is the index of its opening, so one of these is the learner's.
      const forwarded = Array.from({ length: Number(appliedIndex) - index }, (_, before) =>
        commands.map((command, i) =>
          encodeSessionCommand({ session: index + before + 1, seq: 1000 + i, acked: 999 + i, idempotencyKey: undefined, command }),
        ),
      );

      learner.send(encodeFrame(learner.clusterTag, { kind: 'forward', commands: forwarded.flat() }));
      learner.send(encodeFrame(learner.clusterTag, { kind: 'ask', questions }));

      await until('its write', async () => (await json(`${url}/v1/kv/heard`))?.['value']);
      expect(JSON.stringify(await json(`${url}/v1/tokens`))).not.to.contain('mine');
      expect(JSON.stringify(await cluster.goOn())).not.to.contain('elsewhere');
      expect(learner.term).to.equal(term);
    });

    it('does not take over the addresses of a member', async () => {
      const token = readJoinToken((await servedCommand('--endpoints', url, 'member', 'token')).stdout.trim());
      const [victim] = learner.others;
      if (token === undefined || victim === undefined) throw new Error('there is a token, and a victim');

      const mine = joinRequest(token, learner.identity, { name: 'node-1', http: 'http://127.0.0.1:1', peer: '127.0.0.1:1', role: 'voter' });
      const answer = await post(`${url}/v1/members/join`, { ...mine, nodeId: victim });

      expect(answer).to.include({ status: 403 });
      expect(JSON.stringify(await cluster.goOn())).not.to.contain('127.0.0.1:1"');
    });

    it('stops no node by all lies and floods together', () => cluster.endureAll(learner));
  });
});
