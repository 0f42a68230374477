import { expect } from 'chai';
import { Bill } from '../../src/models/bill.ts';
import { chatReplyOf } from '../../src/models/chat-reply.ts';

const reply = (status: number, body: unknown, headers = {}) =>
  chatReplyOf({ url: 'URL', sent: 'x'.repeat(40), status, headers, body: JSON.stringify(body) });
const choices = (message: object, reason: string | null = 'stop') => [{ message, finish_reason: reason }];

describe('model: the reply of a server', () => {
  for (const [status, message, fault] of [
    [401, 'the input is too long', 'setup'],
    [403, 'no access', 'setup'],
    [403, 'your input was flagged', 'task'],
    [404, 'model "x" not found', 'setup'],
    [400, 'Invalid model: x', 'setup'],
    [307, '', 'setup'],
    [429, 'slow down', 'limit'],
    [429, 'insufficient_quota', 'limit'],
    [403, 'insufficient_quota', 'setup'],
    [429, 'Insufficient balance', 'setup'],
    [429, 'Request too large for the model on tokens per min', 'task'],
    [400, "This model's maximum context length is 8192 tokens", 'task'],
    [413, '', 'task'],
    [400, 'This response_format type is unavailable now', 'format'],
    [400, 'anything else', 'task'],
    [500, 'oops', 'glitch'],
    [500, 'Context size has been exceeded.', 'crowded'],
    [200, 'oops', 'glitch'],
    [503, 'Loading model', 'outage'],
  ] as const)
    it(`takes ${status} "${message}" for the fault ${fault}`, () => {
      expect(reply(status, { error: { message } }).is).to.equal(fault);
    });

  it('keeps the whole answer if the reasoning has come apart', () => {
    const content = 'The mark:\n</think>\nends it.';

    expect(reply(200, { choices: choices({ content, reasoning_content: 'Hm' }) })).to.include({ is: 'answer', text: content });
  });

  it("reads Retry-After as seconds, or as a date by the server's clock", () => {
    const date = 'Mon, 01 Jan 2001 00:00:00 GMT';
    const given = ['7', '0.5', '0', 'Mon, 01 Jan 2001 00:00:09 GMT', 'soon', undefined];

    const waits = given.map((after) => reply(429, {}, { date, 'retry-after': after }).retryAfterMs);

    expect(waits).to.deep.equal([7000, 500, 1, 9000, undefined, undefined]);
  });

  it('prefers the finer of two waits, and waits for credit that returns', () => {
    expect(reply(429, {}, { 'retry-after': '2', 'retry-after-ms': '1200' })).to.include({ retryAfterMs: 1200 });
    expect(reply(402, { error: 'Insufficient credits' }, { 'retry-after': '2' })).to.include({ is: 'limit', retryAfterMs: 2000 });
  });

  it('takes no cut, filtered, refused or unfinished answer', () => {
    const all = [...['length', 'content_filter', 'error', null].map((end) => choices({ content: '{}' }, end)), choices({ refusal: 'No.' })];

    expect(all.map((each) => reply(200, { choices: each }).is)).to.deep.equal(['task', 'task', 'glitch', 'answer', 'task']);
  });

  it('counts reasoning and cached tokens, and estimates missing usage', () => {
    const usage = { prompt_tokens: 10, completion_tokens: 2, total_tokens: 30, prompt_tokens_details: { cached_tokens: 4 } };
    const body = { choices: choices({ content: '<think>Hm</think> No' }) };

    expect(reply(200, { ...body, usage })).to.deep.equal({
      is: 'answer',
      text: 'No',
      model: undefined,
      tokens: { input: 10, cached: 4, cacheWritten: 0, output: 20 },
    });
    expect(reply(200, body).tokens).to.deep.equal({ input: 10, cached: 0, cacheWritten: 0, output: 5, areEstimated: true });
  });

  it('charges a quarter more for input that is written to the cache', () => {
    const bill = new Bill({ input: 2, cached: 0.2, output: 8 });
    const charge = (details: object) => {
      const usage = { prompt_tokens: 1000, completion_tokens: 0, prompt_tokens_details: details };
      return bill.charge(reply(200, { choices: choices({ content: 'No' }), usage }).tokens ?? expect.fail('no usage'));
    };

    expect(charge({ cache_write_tokens: 1000 })).to.deep.equal({ tokens: 1000, usd: 0.0025 });
    expect(charge({ cached_tokens: 500, cache_write_tokens: 400 })).to.deep.equal({ tokens: 1000, usd: 0.0013 });
  });

  it('loses no money to rounding', () => {
    const bill = new Bill({ input: 0.1, cached: 0.01, output: 0.2 });

    const charges = Array.from({ length: 1000 }, () =>
      Math.round(1e6 * (bill.charge({ input: 2, cached: 1, cacheWritten: 0, output: 1 })['usd'] ?? 0)),
    );

    expect(charges.reduce((a, b) => a + b)).to.equal(310);
  });
});
