import { expect } from 'chai';
import { queueAnswer } from '../../src/contract/answers/queues.ts';
import { taskAnswer } from '../../src/contract/answers/tasks.ts';
import { pageWith, pickFields } from '../../src/contract/lenient.ts';

describe('contract: reading the answers of other releases', () => {
  it('needs only the named fields, and drops the others', () => {
    expect(pickFields(taskAnswer, 'id', 'agent').parse({ id: 't', novel: 1 })).to.deep.equal({ id: 't' });
  });

  it('takes unknown states, any number and any form of a date, at any depth', () => {
    const task = { state: 'paused', createdAt: 'today', history: [{ index: -0.5, state: 'paused' }] };

    expect(pickFields(taskAnswer, 'state', 'createdAt', 'history').parse(task)).to.deep.equal(task);
  });

  it("reads null as absent, except in a user's JSON", () => {
    const page = pageWith(pickFields(taskAnswer, 'agent', 'result')).parse({ items: [{ agent: null, result: null }], cursor: null });

    expect(page).to.deep.equal({ items: [{ agent: undefined, result: null }], cursor: undefined });
  });

  it('keeps fields whose names are data', () => {
    const queue = { budget: { perMs: 1000, usd: { limit: 5, reserve: 1 } }, spent: { usd: 2 } };

    expect(pickFields(queueAnswer, 'budget', 'spent').parse(queue)).to.deep.equal(queue);
  });

  it('refuses a field that is missing or of another kind', () => {
    const answers = [{}, { attempt: '1' }, { attempt: 1, agent: 5 }];

    expect(answers.filter((answer) => pickFields(taskAnswer, 'attempt', 'agent').safeParse(answer).success)).to.deep.equal([]);
  });
});
