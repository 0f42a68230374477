import { expect } from 'chai';
import { ApiError } from '../../../../daemon/cli/http.ts';
import { Judge } from '../../../../daemon/commands/agent/judge.ts';
import { SecretValues } from '../../../../src/process/secret-values.ts';

/** How often a judge takes up a vote that two heartbeats ask about, if its node refuses the ballot. */
async function timesJudged(kind: string, refusal: ApiError): Promise<number> {
  let times = 0;
  let ended = (): void => {};
  const request = async (method: string): Promise<object> => {
    if (method === 'POST') throw refusal;
    times++;
    return { kind, subject: 'task:t' };
  };
  const judge = new Judge({
    exec: 'echo approve',
    capabilities: [`opinion:${kind}`],
    http: { request } as never,
    env: process.env,
    secrets: new SecretValues({}),
    log: () => ended(),
  });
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

describe('agent run --judge: a question of a heartbeat', () => {
  const deploy = { kind: 'deploy', subject: 'web' };
  const evict = { kind: 'evict', subject: 'web' };

  /** Whether a judge of deployments casts a ballot on its node's `vote`. */
  async function casts(question: object, vote: object): Promise<boolean> {
    const methods: string[] = [];
    const request = async (method: string): Promise<object> => {
      methods.push(method);
      return vote;
    };
    await new Promise((resolve) => {
      const options = {
        exec: 'echo approve',
        capabilities: ['opinion:deploy'],
        env: process.env,
        secrets: new SecretValues({}),
        log: resolve,
      };
      new Judge({ ...options, http: { request } as never }).hear([{ type: 'vote', id: 'v', ...question }]);
    });
    return methods.includes('POST');
  }

  it('gets a ballot only if the operator has named its kind', async () => {
    expect(await casts(deploy, deploy)).to.equal(true);
    expect(await casts(evict, evict)).to.equal(false);
  });

  it('gets no ballot if the vote has another kind or subject', async () => {
    expect(await casts(deploy, evict)).to.equal(false);
    expect(await casts(deploy, { ...deploy, subject: 'database' })).to.equal(false);
  });
});
