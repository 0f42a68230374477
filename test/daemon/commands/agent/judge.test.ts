import { expect } from 'chai';
import { ApiError } from '../../../../daemon/cli/http.ts';
import { Judge } from '../../../../daemon/commands/agent/worker.ts';

/** How often a judge takes up a vote that two heartbeats ask about, if its node refuses the ballot. */
async function timesJudged(kind: string, refusal: ApiError): Promise<number> {
  let [times, ended] = [0, (): void => {}];
  const request = async (method: string): Promise<object> => {
    if (method === 'POST') throw refusal;
    times++;
    return {};
  };
  const judge = new Judge({ exec: 'echo approve', http: { request } as never, env: process.env, log: () => ended() });
  for (const beat of [1, 2]) {
    const end = new Promise<void>((resolve) => (ended = resolve));
    judge.hear([{ type: 'vote', id: 'v', kind, subject: 'task:t' }]);
    if (times === beat) await end;
  }
  return times;
}

describe('agent run --judge: a ballot that the node refuses', () => {
  const wrongState = new ApiError('wrong_state', 'refused', 409);

  it('ends the judging of a vote whose task no longer waits', async () => {
    expect(await timesJudged('task-approve', wrongState)).to.equal(1);
  });

  it('is tried again if the refusal may end', async () => {
    expect(await timesJudged('task-approve', new ApiError('no_quorum', 'refused', 503))).to.equal(2);
    expect(await timesJudged('membership', wrongState)).to.equal(2);
  });
});
