import { expect } from 'chai';
import { WorkerSeat } from '../../../src/client/worker/worker-seat.ts';
import { failure, type FailureCode, QuorateError } from '../../../src/core/errors.ts';
import { MemoryCluster } from '../../support/api/memory-cluster.ts';

/** Sends one change to a node that refuses it so many times. */
async function sent(refusals: number, code: FailureCode, ttlMs = 60_000) {
  const cluster = new MemoryCluster();
  const client = cluster.client();
  const seat = new WorkerSeat(client.surroundings, () => {});
  seat.hear({ holder: 'w', fence: 5, isHolder: true }, client.surroundings.now(), ttlMs);
  let tries = 0;
  const send = () => (++tries > refusals ? Promise.resolve() : Promise.reject(new QuorateError(failure(code, 'refused'))));
  const outcome = await cluster.outcome(
    seat.sendPaced(send).then(
      () => 'sent',
      (error: QuorateError) => error.code,
    ),
  );
  client.close();
  return { outcome, tries };
}

describe("client: a change of a group's state", () => {
  it('waits for a node that has spent its budget', async () => {
    expect(await sent(3, 'overloaded')).to.deep.equal({ outcome: 'sent', tries: 4 });
  });

  it('fails if the node stays overloaded', async () => {
    expect((await sent(Infinity, 'overloaded')).outcome).to.equal('overloaded');
  });

  it('is not retried without the seat', async () => {
    expect(await sent(3, 'overloaded', 10)).to.deep.equal({ outcome: 'overloaded', tries: 1 });
  });

  it('is not retried after other failures', async () => {
    expect(await sent(3, 'stale_fence')).to.deep.equal({ outcome: 'stale_fence', tries: 1 });
  });
});
