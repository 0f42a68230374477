import { expect } from 'chai';
import { type ChatReply, chatReplyOf } from '../../src/models/chat-reply.ts';
import { QuotaRefusals } from '../../src/models/model-driver.ts';

const replyOf = (status: number, body: unknown): ChatReply =>
  chatReplyOf({ url: 'URL', sent: '', status, headers: {}, body: JSON.stringify(body) });
const refusal = replyOf(429, { error: { message: 'You exceeded your current quota.', code: 'insufficient_quota' } });
const answer = replyOf(200, { choices: [{ message: { content: 'Yes' } }] });

const faultsAt = (refusals: QuotaRefusals, seconds: readonly number[], reply = refusal): string[] =>
  seconds.map((second) => refusals.judged(reply, 1000 * second).is);

describe('model: 429 insufficient_quota', () => {
  it('is a limit until it has persisted for two minutes', () => {
    expect(faultsAt(new QuotaRefusals(), [0, 5, 15, 35, 75, 155])).to.deep.equal(['limit', 'limit', 'limit', 'limit', 'limit', 'setup']);
  });

  it('begins anew after an answer', () => {
    const refusals = new QuotaRefusals();
    faultsAt(refusals, [0, 5, 15, 35]);

    refusals.judged(answer, 75_000);

    expect(faultsAt(refusals, [155, 160])).to.deep.equal(['limit', 'limit']);
  });

  it("doesn't persist through an idle time, however many requests are refused at once", () => {
    expect(faultsAt(new QuotaRefusals(), [0, 0, 0, 0, 3600, 3600])).to.not.include('setup');
  });

  it('is the only 429 that can stop a worker by persisting', () => {
    expect(faultsAt(new QuotaRefusals(), [0, 100, 200, 300, 400], replyOf(429, { error: 'slow down' }))).to.not.include('setup');
  });
});
