import { expect } from 'chai';
import * as z from 'zod';
import { route } from '../../src/api/route.ts';
import { agentBody } from '../../src/contract/requests/agents.ts';
import { noQuery } from '../../src/contract/requests/general.ts';
import { taskBody } from '../../src/contract/requests/tasks.ts';
import { QuorateError } from '../../src/core/errors.ts';

/** Passes a body to a route with this schema, and returns why it was rejected. */
function refusal(schema: z.ZodType, body: unknown): string {
  const asked = route({
    method: 'POST',
    path: '/',
    cell: 'own',
    needs: 'nothing',
    summary: '',
    query: noQuery,
    body: schema,
    answers: { 200: z.object({}) },
    handle: () => ({ body: {} }),
  });
  const rest = {
    header: () => undefined,
    idempotencyKey: undefined,
    by: undefined,
    submit: () => expect.fail('nothing is submitted'),
    check: () => {},
    refusal: () => undefined,
    turn: async () => {},
    reserve: () => true,
    keep: () => {},
    read: () => Promise.resolve(),
    signal: new AbortController().signal,
    reply: () => expect.fail('no reply is needed'),
  };
  try {
    void asked.handle({ params: {}, query: {}, body }, rest);
  } catch (error) {
    if (error instanceof QuorateError) return error.failure.detail;
    throw error;
  }
  return 'none';
}

describe('api: routes', () => {
  it('check a body only up to its first flaw', () => {
    let checked = 0;
    const item = z.string().refine(() => ++checked < 3, { error: 'is wrong', abort: true });
    expect(refusal(z.array(item), Array(1000).fill('a'))).to.equal('body 2: is wrong');
    expect(checked).to.equal(3);
  });

  it('check tags only up to the first wrong one', () => {
    const read: string[] = [];
    const requires = new Proxy(['a', '', 'b'], {
      get: (tags, name) => {
        if (typeof name === 'string') read.push(name);
        const value: unknown = Reflect.get(tags, name);
        return value;
      },
    });
    expect(refusal(taskBody, { type: 'count', requires })).to.match(/^body requires\.1: must be 1 to 128 characters/);
    expect(read).to.include('1').and.not.include('2');
  });

  it('count labels before they look at each', () => {
    const labels = Object.fromEntries(Array.from({ length: 65 }, (_, i) => [`label-${i}`, i]));
    expect(refusal(agentBody, { capabilities: [], labels })).to.equal('body labels: at most 64 labels');
    expect(refusal(agentBody, { capabilities: [], labels: { zone: 1 } })).to.match(/^body labels\.zone: .*expected string/);
  });
});
