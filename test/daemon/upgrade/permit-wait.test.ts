import { expect } from 'chai';
import { ApiError } from '../../../daemon/cli/http.ts';
import type { Session } from '../../../daemon/cli/session.ts';
import { untilPermitted } from '../../../daemon/upgrade/permit-wait.ts';

/** Waits at a node whose refusals have these codes, a quarter of a minute apart, and that then grants the permit. */
async function outcomeOf(voters: number, ...codes: string[]): Promise<unknown> {
  const members = Array.from({ length: voters }, (_, i) => ({ nodeId: `n${i}`, name: `n${i}`, http: '', peer: '', voter: true }));
  const notes: string[] = [];
  const http = { request: () => Promise.resolve({ members }) };
  // An aborted signal ends each pause at once.
  const session = { http, printer: { note: (text: string) => void notes.push(text) }, context: { interrupt: AbortSignal.abort() } };
  let nowMs = 0;
  performance.now = () => nowMs;
  const request = (): Promise<unknown> => {
    const code = codes.shift();
    nowMs += 15_000;
    return code === undefined ? Promise.resolve('permitted') : Promise.reject(new ApiError(code, code, 503));
  };
  const answer = await untilPermitted(session as unknown as Session, 600_000, request).finally(() =>
    Reflect.deleteProperty(performance, 'now'),
  );
  return answer ?? notes.at(-1);
}

describe('member drain: the wait for the permit', () => {
  it('outlasts the slow restart of another node, also with elections in between', async () => {
    const slow = Array.from({ length: 10 }, () => ['change_pending', 'no_leader', 'would_lose_quorum']).flat();

    expect(await outcomeOf(3, ...slow)).to.equal('permitted');
  });

  it('ends after half a minute without a majority', async () => {
    expect(await outcomeOf(3, 'no_quorum', 'no_quorum')).to.contain('no permit could be given for 30 s');
  });

  for (const voters of [1, 2])
    it(`ends at once in a cluster of ${voters}, where no permit can come`, async () => {
      expect(await outcomeOf(voters, 'would_lose_quorum')).to.contain('never gets the permit');
    });
});
