import { expect } from 'chai';
import { BareLeader } from '../../sim/balance/bare-leader.ts';
import { job } from '../../sim/clients/work/tenants.ts';
import { rowsLike } from '../../sim/drill/rows.ts';
import { beginRoundTrip } from '../../sim/invariants/tables/round-trip.ts';
import { schemaOfFields } from '../../src/contract/answer-fields.ts';
import { defined } from '../../src/core/assert.ts';
import { taskId } from '../../src/core/ids.ts';
import { waitingIn } from '../../src/node/work/waiting.ts';
import { notYetKnown } from '../../src/state/commands.ts';
import { flawOfTasks } from '../../src/state/input-rules.ts';

type Fields = Partial<Parameters<typeof job>[1]>;

const row = taskId('row');
const asked = (fields: Fields = {}) => job(row, { type: 'rate', race: ['a', 'b', 'c'], agree: 2, maxAttempts: 1, ...fields });

/** Each agent has the letters of its name as capabilities. */
class Panel extends BareLeader {
  constructor(fields?: Fields, agents = ['a', 'b', 'c']) {
    super();
    for (const agent of agents) this.register(agent, { capabilities: ['job', ...agent.split('')], concurrency: 4 });
    this.apply(asked(fields));
  }

  task(id: string = row) {
    return defined(this.state.tasks.get(taskId(id)), `there is a task ${id}`);
  }

  /** Lets the leader work, and returns the tasks that start. */
  go(): readonly string[] {
    this.apply({ op: 'Tick' });
    return this.assign().map(({ task }) => task);
  }

  /** Each runner in turn starts if it is due, and completes with its text. */
  answer(results: Readonly<Record<string, string>>, race: string = row): this {
    for (const [capability, result] of Object.entries(results)) {
      this.go();
      const { id: task, fence } = this.task(`${race}.${capability}`);
      this.apply({ op: 'CompleteTask', task, fence, result, usage: { usd: 1 } });
    }
    return this;
  }

  pick(runner: string): string {
    const { result } = this.offer({ op: 'PickAnswer', task: row, runner: taskId(runner), who: 'kim' });
    return result.ok ? 'ok' : result.failure.code;
  }

  get agreed(): readonly string[] | undefined {
    return this.task().extras?.agreed?.map(({ agent }) => agent);
  }
}

describe('tasks: answers by agreement', () => {
  it('asks only the first two if they agree, and keeps the answer of the first', () => {
    const panel = new Panel({ agreeOn: ['score'] }).answer({ b: '{"score":1,"why":"b"}', a: '{"score":1,"why":"a"}' });

    expect(panel.go()).to.deep.equal([]);
    expect(panel.task()).to.include({ state: 'succeeded', result: '{"score":1,"why":"a"}' });
    expect(panel.task().extras).to.deep.include({ runners: ['row.a', 'row.b'], spent: new Map([['usd', 2e6]]) });
    expect(panel.agreed).to.deep.equal(['a', 'b']);
  });

  const deep = '['.repeat(50_000) + ']'.repeat(50_000);
  for (const [what, a, b, agreeOn, isEqual] of [
    ['keys in another order', '{"x":{"p":1,"q":2},"y":0}', '{ "y":0, "x":{"q":2,"p":1} }', undefined, true],
    ['other spellings of a number and a text', '[1.0,"é"]', '[1e0,"\\u00e9"]', undefined, true],
    ['a field that is null in both', '{"x":null}', '{"x":null}', ['x'], true],
    ['a number and its text', '{"x":1}', '{"x":"1"}', ['x'], false],
    ['lists in another order', '[1,2]', '[2,1]', undefined, false],
    ['a field that both lack', '{"y":1}', '{"y":1}', ['constructor'], false],
    ['empty answers', '""', '""', undefined, false],
    ['answers that are null', 'null', 'null', undefined, false],
    ['answers that are no JSON', '{', '{', undefined, false],
    ['answers that are nested too deeply', deep, deep, undefined, false],
  ] as const)
    it(`${isEqual ? 'agrees' : 'asks the third agent'} on ${what}`, () => {
      const panel = new Panel({ agreeOn }).answer({ a, b });
      panel.go();

      expect([panel.task().extras?.runners?.length, panel.task().state]).to.deep.equal(isEqual ? [2, 'succeeded'] : [3, 'blocked']);
    });

  it('asks the next agent as soon as one fails, and dies only without any answer', () => {
    const panel = new Panel();
    panel.go();

    panel.fail(taskId('row.a'));
    const next = panel.go();
    for (const runner of ['row.b', 'row.c']) panel.fail(taskId(runner));

    expect(next).to.deep.equal(['row.c']);
    expect(panel.task().state).to.equal('dead');
  });

  it('counts an agent with two of the capabilities once', () => {
    const panel = new Panel({}, ['ab', 'c']).answer({ a: '1', b: '1' });

    expect(panel.agreed).to.equal(undefined);
    expect(panel.answer({ c: '1' }).agreed).to.deep.equal(['ab', 'c']);
  });

  for (const agents of [
    ['ab', 'ba'],
    ['ab', 'b'],
    ['ab', 'az'],
  ])
    it(`gives the runners to different agents among ${agents.join(' and ')}, even if one has more to do`, () => {
      const panel = new Panel({}, agents);
      panel.register(agents[1] ?? '', { capabilities: ['job', 'busy', ...(agents[1] ?? '').split('')], concurrency: 4 });
      for (const id of ['x', 'y', 'z']) panel.apply(job(taskId(id), { type: 'rate', requires: ['busy'] }));
      panel.assign();

      expect(panel.answer({ a: '1', b: '1' }).agreed).to.have.members(agents);
    });

  it('waits for a person without agreement, also after a snapshot, and takes one pick', () => {
    const panel = new Panel().answer({ a: '1', b: '2' });
    const early = panel.pick('row.a');

    const restored = beginRoundTrip(panel.answer({ c: '3' }).state)();
    const picks = ['other', 'row.b', 'row.c'].map((runner) => panel.pick(runner));

    expect(waitingIn(restored, 0).items.map(({ gate, next }) => [gate, next])).to.deep.equal([['agreement', 'quorate answer row']]);
    expect([early, ...picks]).to.deep.equal(['wrong_state', 'invalid_argument', 'ok', 'wrong_state']);
    expect(panel.task().result).to.equal('2');
    expect(beginRoundTrip(panel.state)().tasks.get(row)?.extras).to.deep.include({
      agreed: [{ capability: 'b', agent: 'b' }],
      pickedBy: 'kim',
    });
  });

  it('asks no further agent beyond its budget, until that is raised', () => {
    const panel = new Panel({ budget: { usd: 2 } }).answer({ a: '1', b: '2' });

    const before = panel.go();
    panel.apply({ op: 'PutTaskBudget', task: row, budget: { usd: 3 } });

    expect(before).to.deep.equal([]);
    expect(panel.answer({ c: '2' }).agreed).to.deep.equal(['b', 'c']);
  });

  it('keeps its answers while the budget of its batch is used up', () => {
    const panel = new Panel().answer({ a: '1', b: '1' });
    const batch = taskId('sheet');
    panel.apply({ ...rowsLike({ ...asked(), task: batch }, 0, 1), budget: { usd: 2 } });

    const before = panel.answer({ a: '1', b: '2' }, 'sheet-1').go();
    panel.apply({ op: 'PutBatchBudget', batch, budget: { usd: 3 } });

    expect(before).to.deep.equal([]);
    expect(panel.answer({ c: '2' }, 'sheet-1').task('sheet-1').result).to.equal('2');
  });

  it('forgets its answers when it is cancelled and retried', () => {
    const panel = new Panel().answer({ a: '1', b: '2', c: '3' });

    panel.apply({ op: 'CancelTask', task: row });
    const { items } = waitingIn(panel.state, 0);
    panel.apply({ op: 'RetryTask', task: row });

    expect(items).to.deep.equal([]);
    expect(panel.go().join()).to.match(/^row\.a\.\d+,row\.b\.\d+$/);
    expect(panel.pick('row.a')).to.equal('wrong_state');
  });

  it('compares the fields of a schema that are not free text', () => {
    const answerSchema = schemaOfFields('score: int, risk: low|high, why: text');

    expect(asked({ answerSchema }).options?.agreeOn).to.deep.equal(['score', 'risk']);
    expect(asked({ answerSchema, agreeOn: ['why'] }).options?.agreeOn).to.deep.equal(['why']);
    expect(flawOfTasks([asked({ answerSchema, agreeOn: ['scor'] })])).to.include('did you mean score?');
  });

  for (const [what, fields, words] of [
    ['only fields of free text', { answerSchema: schemaOfFields('why: text') }, 'nothing to agree on'],
    ['an answer that is free text', { answerSchema: { type: 'string' } }, 'nothing to agree on'],
    ['too few capabilities', { agree: 4 }, 'it has 3'],
    ['no race', { race: undefined }, 'it has 0'],
    ['fields without a number', { agree: undefined, agreeOn: ['x'] }, 'needs agree'],
  ] as const)
    it(`is refused with ${what}`, () => {
      expect(new BareLeader().offer(asked(fields)).result)
        .to.have.nested.property('failure.detail')
        .that.includes(words);
    });

  it('is refused until an upgrade is finished', () => {
    expect(notYetKnown(asked(), 6)).to.include({ code: 'upgrade_unfinished' });
  });
});
