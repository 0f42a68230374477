import { expect } from 'chai';
import { BareLeader } from '../../sim/balance/bare-leader.ts';
import { agentId, type TaskId } from '../../src/core/ids.ts';
import { stepsCapability } from '../../src/core/steps.ts';
import { waitingIn } from '../../src/node/work/waiting.ts';
import { ClusterState } from '../../src/state/state.ts';
import { restAt, type RestRequest } from '../../src/tasks/resting.ts';

const hourMs = 3_600_000;
const capabilities = [stepsCapability];
const team = { account: 'team', capabilities };

const held = ({ state }: BareLeader, task: TaskId) => ({ task, fence: state.tasks.get(task)?.fence ?? 0 });
const rest = (leader: BareLeader, task: TaskId, request: Partial<RestRequest> = { forMs: hourMs }) =>
  leader.apply({ op: 'ReleaseTask', ...held(leader, task), rest: { reason: 'usage limit', ...request } });
const takers = (leader: BareLeader) => leader.choose().map(({ agent }) => agent);
const restsMs = (state: ClusterState) =>
  [...state.registry.all()].map((agent) => (restAt(state, agent, state.ts)?.untilTs ?? state.ts) - state.ts);

/** Agent `a` of the account holds a task, and these others of the account are free. */
function atWork(...others: string[]) {
  const leader = new BareLeader();
  leader.register('a', team);
  const task = leader.submit();
  leader.assign();
  for (const name of others) leader.register(name, team);
  return { leader, task };
}

describe('tasks: the usage limit of an account', () => {
  it('rests its agents, also those that come or restart later, and no others', () => {
    const { leader, task } = atWork('b');

    rest(leader, task);
    for (const name of ['a', 'b']) leader.apply({ op: 'DeregisterAgent', agent: agentId(name) });
    for (const name of ['a', 'c']) leader.register(name, team);
    leader.register('other', { account: 'other' });
    leader.submit();

    expect(takers(leader)).to.deep.equal(['other']);
    expect(restsMs(ClusterState.restore(leader.state.snapshot()))).to.deep.equal(restsMs(leader.state));
    expect(waitingIn(leader.state, leader.ts).items.at(-1)?.detail).to.contain('agent c rests with account team until');
  });

  for (const [forMs, fromMs, spreadMs] of [
    [undefined, 5000, 2500],
    [10_000, 10_000, 5000],
    [5 * hourMs, 5 * hourMs, 300_000],
    [30 * 24 * hourMs, 7 * 24 * hourMs, 300_000],
  ] as const)
    it(`of ${forMs ?? 'unknown'} ms lets them start after ${fromMs} ms, spread over ${spreadMs} ms`, () => {
      const { leader, task } = atWork('b', 'c', 'd', 'e', 'f', 'g', 'h');

      rest(leader, task, { forMs });

      const times = restsMs(leader.state);
      for (const ms of times) expect(ms).to.be.within(fromMs, fromMs + spreadMs);
      expect(Math.max(...times) - Math.min(...times)).to.be.above(spreadMs / 3);
    });

  it('is not the fault of one machine', () => {
    const { leader, task } = atWork('b');

    rest(leader, task, { forMs: hourMs, scope: 'agent' });

    expect(restsMs(leader.state)).to.deep.equal([hourMs, 0]);
  });

  it('ends for all when a person wakes one', () => {
    const { leader, task } = atWork('b');
    rest(leader, task);

    leader.apply({ op: 'WakeAgent', agent: agentId('b') });

    expect(restsMs(leader.state)).to.deep.equal([0, 0]);
  });

  it('fails the attempt after 50 waits, and rests all the same', () => {
    const { leader, task } = atWork();
    for (let waits = 0; waits < 50; waits++) {
      rest(leader, task);
      leader.ts += 2 * hourMs;
      leader.assign();
    }

    rest(leader, task);

    const error = 'the task has waited for 50 usage limits: usage limit';
    expect(leader.state.tasks.get(task)).to.include({ state: 'retry_wait', attempt: 1, error });
    expect(restsMs(leader.state)[0]).to.be.at.least(hourMs);
  });
});

function staying(...others: string[]) {
  const { leader, task } = atWork(...others);
  leader.apply({ op: 'SaveCheckpoint', ...held(leader, task), usage: undefined, value: '1', seq: 1, stay: true });
  return { leader, task };
}

describe('tasks: a checkpoint with stay', () => {
  it('waits for its agent after a limit, although others of the account wake earlier', () => {
    const { leader, task } = staying('b', 'c', 'd', 'e', 'f', 'g', 'h');
    rest(leader, task);
    const [ownMs = 0, ...othersMs] = restsMs(leader.state);

    leader.ts += ownMs - 1;
    const early = takers(leader);
    leader.ts += 1;

    expect(Math.min(...othersMs)).to.be.below(ownMs);
    expect([early, takers(leader)]).to.deep.equal([[], ['a']]);
  });

  it('goes to another provider during the limit', () => {
    const { leader, task } = staying('b');
    leader.register('other', { capabilities });

    rest(leader, task);

    expect(leader.assign().map(({ agent }) => agent)).to.deep.equal(['other']);
  });

  it('goes on for its last attempt during the limit, if it has failed at both agents', () => {
    const leader = new BareLeader();
    leader.register('other', { capabilities });
    const task = leader.submit();
    const failAt = (name: string): void => {
      leader.assign([{ task, agent: agentId(name), generation: leader.state.registry.get(agentId(name))?.generation ?? 0 }]);
      leader.apply({ op: 'SaveCheckpoint', ...held(leader, task), usage: undefined, value: '1', seq: 1, stay: name === 'a' });
      leader.fail(task);
      leader.ts += 60_000;
      leader.apply({ op: 'Tick' });
    };
    leader.register('a', team);
    for (const name of ['other', 'a']) failAt(name);
    expect(leader.assign().map(({ agent }) => agent)).to.deep.equal(['a']);

    rest(leader, task, { forMs: 5 * hourMs });

    expect([leader.state.tasks.get(task)?.attempt, takers(leader)]).to.deep.equal([2, ['other']]);
  });

  it('returns to a worker that has stopped and started again', () => {
    const { leader, task } = staying('b');

    leader.apply({ op: 'DrainAgent', agent: agentId('a') });
    leader.apply({ op: 'ReleaseTask', ...held(leader, task) });
    leader.register('a', team);

    expect(takers(leader)).to.deep.equal(['a']);
  });

  it('stays after one failure, and moves on after the second', () => {
    const { leader, task } = staying('b');

    const agents = [1, 2].map(() => {
      leader.fail(task);
      leader.ts = leader.state.tasks.get(task)?.notBeforeTs ?? 0;
      leader.apply({ op: 'Tick' });
      return leader.assign()[0]?.agent;
    });

    expect(agents).to.deep.equal(['a', 'b']);
  });
});
