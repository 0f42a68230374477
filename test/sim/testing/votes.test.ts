import { expect } from 'chai';
import { simulate, type SimulateOptions } from '../../../sim/testing/index.ts';
import { errorOf, failureOf, small } from './support.ts';

const four: SimulateOptions = { ...small, nodes: 4 };
const deploy = { kind: 'deploy', subject: 'web', payload: { version: 7 }, timeoutMs: 60_000 };

describe('testing: votes of a client @slow', () => {
  it('end as the members vote, with a certificate that the genesis verifies', () =>
    simulate(four, async ({ client, ballots, genesis }) => {
      const outcomeOf = async (subject: string) => (await client.votes.decide({ ...deploy, subject }, { genesis })).outcome;

      ballots('approve');
      expect(await outcomeOf('a')).to.equal('approve');
      ballots(['approve', 'approve', 'reject', 'reject']);
      expect(await outcomeOf('b')).to.equal('split');
      ballots(({ payload }, node) => (node === 'n4' || payload !== '{"version":7}' ? undefined : 'reject'));
      expect(await outcomeOf('c')).to.equal('reject');
    }));

  it('are one vote for one idempotency key, while its caller and the nodes crash', async () => {
    const faults = ['at 0s on proposal for 1s crash leader', 'at 0s on certificate for 1s crash all', 'at 0.2s for 1s kill caller'];

    await simulate({ ...four, faults }, async ({ client, program, ballots, genesis, until }) => {
      const asked = new Set<string>();
      const decided: string[] = [];
      ballots(({ id }) => asked.add(id) && 'approve');
      program('caller', async (own) => decided.push((await own.votes.decide(deploy, { genesis, idempotencyKey: 'k' })).id));

      await until(() => decided.length > 0);
      const { id } = await client.votes.decide(deploy, { genesis, idempotencyKey: 'k' });

      expect([[...asked], decided]).to.deep.equal([[id], [id]]);
      expect(await errorOf(client.votes.decide({ ...deploy, subject: 'api' }, { genesis, idempotencyKey: 'k' }))).to.include({
        code: 'idempotency_conflict',
      });
    });
  });

  it('tell a test what it lacks', async () => {
    const tooFew = await failureOf({}, ({ ballots }) => ballots('approve'));
    const misspelt = await failureOf(four, ({ client, ballots, genesis }) => {
      ballots('aprove');
      return client.votes.decide(deploy, { genesis });
    });

    expect(tooFew.message).to.contain('votes need at least 4 nodes');
    expect(misspelt.message).to.contain("ballots names 'aprove', and the vote on web has the options approve, reject");
  });
});
