import { expect } from 'chai';
import { submitInBulk } from '../../../src/client/calls/bulk.ts';
import type { SubmittedTask, TaskSubmission } from '../../../src/client/types.ts';
import { failure, type FailureCode, QuorateError } from '../../../src/core/errors.ts';
import { MemoryCluster } from '../../support/api/memory-cluster.ts';

/** Submits the tasks to a cluster that refuses the one with the id `b` once. Returns the ids that it took, in order. */
async function takenOf(tasks: readonly TaskSubmission[], refusal: FailureCode): Promise<readonly string[]> {
  const cluster = new MemoryCluster();
  const taken: string[] = [];
  const refused = new Set(['b']);
  const submit = async ({ id = '' }: TaskSubmission): Promise<SubmittedTask> => {
    await new Promise<void>((resolve) => cluster.after(1, resolve));
    if (refused.delete(id)) throw new QuorateError(failure(refusal, 'not now'));
    return { id, state: 'pending', index: taken.push(id), created: true };
  };
  const all = submitInBulk(tasks, { timeoutMs: 10_000 }, { surroundings: cluster, isCrowded: () => false, submit });
  await cluster.outcome(Promise.allSettled([all]));
  return taken;
}

describe('client: a bulk submission', () => {
  it('ends with its client, also while it waits for room @slow', async () => {
    const cluster = new MemoryCluster();
    const client = cluster.client();
    for (const node of cluster.nodes) node.refusal = 'overloaded';
    const ends: string[] = [];
    client.tasks.submitAll([{ type: 't' }], { timeoutMs: 60_000 }).catch((error: unknown) => ends.push(String(error)));
    await cluster.run(10_000);

    client.close();
    await cluster.run(1);

    expect(ends.join()).to.include('the client is closed');
  });

  it('does not repeat a task for which there was no room once another has failed', async () => {
    const cluster = new MemoryCluster();
    const asked: string[] = [];
    const submit = ({ type }: TaskSubmission): Promise<SubmittedTask> => {
      asked.push(type);
      return Promise.reject(new QuorateError(failure(type === 'late' ? 'overloaded' : 'id_conflict', 'no')));
    };
    const parts = { surroundings: cluster, isCrowded: () => false, submit };

    await cluster.outcome(Promise.allSettled([submitInBulk([{ type: 'late' }, { type: 'wrong' }], { timeoutMs: 10_000 }, parts)]));

    expect(asked).to.deep.equal(['late', 'wrong']);
  });
});

describe('client: a bulk submission of tasks with a key', () => {
  const keyed = (id: string, inOrder = true): TaskSubmission => ({ id, type: 't', key: 'k', inOrder });

  it('keeps those with `inOrder` behind one for which there was no room, and no others', async () => {
    const tasks = [keyed('a'), keyed('b', false), keyed('c'), { ...keyed('other'), key: 'another' }];

    expect(await takenOf(tasks, 'overloaded')).to.deep.equal(['a', 'other', 'b', 'c']);
  });

  it('submits none behind one that failed, so that a repeat keeps their order too', async () => {
    expect(await takenOf([keyed('a'), keyed('b'), keyed('c')], 'no_quorum')).to.deep.equal(['a']);
  });

  it('leaves it to the cluster to judge a predecessor that comes later, or the task itself', async () => {
    for (const after of [['d'], ['c']])
      expect(await takenOf([keyed('a'), { ...keyed('c'), after }, keyed('d')], 'overloaded')).to.deep.equal(['a', 'c', 'd']);
  });

  it('lets them pass each other if none has `inOrder`', async () => {
    expect(await takenOf([keyed('b', false), keyed('c', false)], 'overloaded')).to.deep.equal(['c', 'b']);
  });
});
