import { expect } from 'chai';
import { agentId, nodeId, taskId } from '../../../src/core/ids.ts';
import { maxOwedMs, maxOwingAgents } from '../../../src/replica/work/delivery-window.ts';
import { Dispatch } from '../../../src/replica/work/dispatch.ts';
import type { Command } from '../../../src/state/commands.ts';
import { Log, registration, submission } from '../../support/state/log.ts';
import { dispatchParts } from '../support.ts';

const agents = 3 * maxOwingAgents;

/** A leader with many idle agents, and a task for each. */
function idleFleet(ahead: number | undefined) {
  const log = new Log();
  const dispatch = new Dispatch(dispatchParts());
  dispatch.begin(log.state, 0);
  for (let n = 0; n < agents; n++) {
    const agent = agentId(`a${n}`);
    log.must(submission({ task: taskId(`t${n}`) }));
    log.must(registration({ agent, concurrency: 1, ahead }));
    const claim = { agent, generation: log.index, slots: 1, types: undefined, waitMs: 60_000, applied: log.index };
    dispatch.answer({ kind: 'claim', ...claim }, nodeId('n2'), n + 1, log.state, 0, () => {});
  }
  const held = () => [...log.state.tasks.held()].map(({ id, fence }) => ({ task: id, fence }));
  const heldAfterTurn = (nowMs: number) => {
    const proposed: Command[] = [];
    dispatch.schedule(log.state, log.ts, nowMs, (command) => log.index + proposed.push(command));
    for (const command of proposed) log.must(command);
    return held().length;
  };
  const confirm = () =>
    dispatch.onProposed([{ index: log.index + 1, ts: log.ts, commands: [{ op: 'ReceiveTasks', tasks: held() }] }], log.state, 0);
  const heldAfterPatrol = (nowMs: number) => (dispatch.maintain(log.state, log.ts, nowMs, () => log.index + 1), heldAfterTurn(nowMs));
  return { heldAfterTurn, heldAfterPatrol, confirm };
}

describe('leader: many idle workers', () => {
  it('get their tasks as fast as they confirm them', () => {
    const { heldAfterTurn, heldAfterPatrol, confirm } = idleFleet(8);

    expect([heldAfterTurn(0), heldAfterPatrol(1)]).to.deep.equal([maxOwingAgents, maxOwingAgents]);
    confirm();
    expect(heldAfterTurn(2)).to.equal(2 * maxOwingAgents);
  });

  it('are not held up for long by frozen ones', () => {
    const { heldAfterPatrol } = idleFleet(8);

    expect([0, maxOwedMs - 1, maxOwedMs].map(heldAfterPatrol)).to.deep.equal([maxOwingAgents, maxOwingAgents, 2 * maxOwingAgents]);
  });

  it('all get their tasks at once if they send no receipts', () => {
    expect(idleFleet(undefined).heldAfterTurn(0)).to.equal(agents);
  });
});
