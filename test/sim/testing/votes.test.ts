import { expect } from 'chai';
import { simulate, type SimulateOptions, type Simulation } from '../../../sim/testing/index.ts';
import { FatalTaskError, type TaskContext } from '../../../src/client/index.ts';
import { maxVotesInAgreement } from '../../../src/voting/logged-proposals.ts';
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

describe('testing: ctx.vote @slow', () => {
  const question = { kind: 'roll-back', subject: 'cart', payload: { service: 'cart' } };

  /** Runs a task whose handler is `run`, and returns the task after its end. */
  async function ended({ client, worker, settle }: Simulation, run: (ctx: TaskContext) => Promise<unknown>) {
    worker().onTask('plan', (_, ctx) => run(ctx));
    await client.tasks.submit({ id: 'plan', type: 'plan' });
    await settle();
    return await client.tasks.get('plan');
  }

  async function blocked({ client, worker, until }: Simulation, run: (ctx: TaskContext) => Promise<unknown>): Promise<string> {
    worker().onTask('plan', (_, ctx) => run(ctx));
    await client.tasks.submit({ id: 'plan', type: 'plan' });
    return await until(async () => (await client.tasks.steps('plan')).waits?.find(({ kind }) => kind === 'vote')?.names[0]);
  }

  it('asks the members once under random faults, and tells them the task and the question', () =>
    simulate({ nodes: 4, seeds: 2, pictures: false }, async (simulation) => {
      const { ballots, genesis } = simulation;
      const asked = new Map<string, string>();
      ballots(({ id, task, step }) => (task && asked.set(id, `${task}: ${step}`), 'approve'));

      const task = await ended(simulation, async (ctx) => {
        const { id, outcome, certificate } = await ctx.vote('roll back?', { ...question, genesis });
        await ctx.sleep('beyond the time to act', '3d');
        return [id, outcome, certificate.ballots.length >= 3];
      });

      expect([...asked.values()]).to.deep.equal(['plan: roll back?']);
      expect(task?.result).to.deep.equal([[...asked.keys()][0], 'approve', true]);
    }));

  it('ends with any outcome, beside other waits', () =>
    simulate(four, async (simulation) => {
      const choices: Record<string, readonly (string | undefined)[]> = {
        a: ['reject', 'reject', 'reject'],
        b: ['approve', 'approve', 'reject', 'reject'],
      };
      simulation.ballots(({ subject }, node) => choices[subject]?.[Number(node.slice(1)) - 1]);

      const task = await ended(simulation, async (ctx) => {
        const votes = ['a', 'b', 'c'].map((subject) => ctx.vote(subject, { subject, openFor: '10s' }));
        const first = await Promise.race([Promise.all(votes), ctx.sleep('too late', '1h')]);
        return first?.map(({ outcome }) => outcome);
      });

      expect(task?.result).to.deep.equal(['reject', 'split', 'expired']);
    }));

  it('is open for a day, in which all nodes may restart', () =>
    simulate(four, async (simulation) => {
      const { client, ballots, fault, skip, run, settle, until } = simulation;
      await blocked(simulation, (ctx) =>
        Promise.all(['early', 'late'].map(async (name) => (await ctx.vote(name, { subject: name })).outcome)),
      );
      ballots(({ subject }, node) => (subject === 'early' && node <= 'n2' ? 'approve' : undefined));

      await skip('23 h');
      fault('for 2s crash all');
      await run('10 s');
      ballots(({ subject }, node) => (subject === 'early' && node === 'n3' ? 'approve' : undefined));
      await until(async () => (await client.tasks.steps('plan')).items.length === 1);
      await skip('59 min');
      expect((await client.tasks.get('plan'))?.state).to.equal('blocked');
      await skip('2 min');
      await settle();

      expect((await client.tasks.get('plan'))?.result).to.deep.equal(['approve', 'expired']);
    }));

  it('ends with its task, and is asked again after a retry, but not once it is decided', () =>
    simulate(four, async (simulation) => {
      const { client, ballots, settle, run } = simulation;
      const got: string[] = [];
      const first = await blocked(simulation, async (ctx) => {
        got.push((await ctx.vote('roll back?', question)).id);
        throw new FatalTaskError('after the vote');
      });
      const asked = new Set<string>();

      await client.tasks.cancel('plan');
      await run('1 s');
      ballots(({ id }) => asked.add(id) && 'approve');
      for (const options of [{}, {}, { from: 'roll back?' }]) {
        await client.tasks.retry('plan', options);
        await settle();
      }

      expect(asked).not.to.include(first);
      const [second, third] = asked;
      expect(got).to.deep.equal([second, second, third]);
    }));

  it('expires when more votes are due than end at a time', () =>
    simulate(four, async (simulation) => {
      const names = Array.from({ length: maxVotesInAgreement + 6 }, (_, at) => `v${at}`);

      const task = await ended(simulation, async (ctx) => {
        const decisions = await Promise.all(names.map((subject) => ctx.vote(subject, { subject, openFor: '1s' })));
        return decisions.filter(({ outcome }) => outcome === 'expired').length;
      });

      expect(task?.result).to.equal(names.length);
    }));

  const mistakes: readonly (readonly [object, string, SimulateOptions?])[] = [
    [{ kind: 'force' }, 'the cluster itself carries out votes of the kind force'],
    [{ openFor: '8d' }, 'give from 100 ms to 7 days'],
    [{ minSupport: 2 }, 'among 4 voters it must be from 3 to 4'],
    [{ subject: 'ü'.repeat(200) }, 'subject: expected at most 256 bytes'],
    [{ subjcet: 'cart' }, 'subjcet'],
    [{ genesis: '{}' }, 'pass the text of genesis.json'],
    [{}, 'a vote needs at least 4 voters; this cluster has 1', small],
  ];
  for (const [fields, words, options = four] of mistakes)
    it(`kills its task with "${words}"`, () =>
      simulate(options, async (simulation) => {
        const task = await ended(simulation, (ctx) => ctx.vote('v', { ...question, ...fields }).catch(() => 'caught'));

        expect(task).to.include({ state: 'dead', attempt: 1 });
        expect(task?.error).to.contain(words);
      }));

  it('gives the handler no decision of other members, or on another payload', () =>
    simulate(four, async (simulation) => {
      const { client, ballots, genesis, settle } = simulation;
      let fields: object = { genesis: genesis.replace('simulated', 'another') };
      ballots('approve');
      const errorAfterRetry = async (next: object): Promise<unknown> => {
        fields = next;
        await client.tasks.retry('plan');
        await settle();
        return (await client.tasks.get('plan'))?.error;
      };

      const task = await ended(simulation, (ctx) => ctx.vote('v', { ...question, ...fields }).catch(() => 'caught'));

      expect(task?.error).to.contain('the certificate for cart is not valid');
      expect(await errorAfterRetry({ payload: 'all services' })).to.contain('another kind, subject or payload');
      expect(await errorAfterRetry({ genesis })).to.equal(undefined);
    }));
});
