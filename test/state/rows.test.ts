import { expect } from 'chai';
import { registrationOf } from '../../sim/balance/bare-leader.ts';
import { rowsLike } from '../../sim/drill/rows.ts';
import { StateDriver } from '../../sim/drill/state-driver.ts';
import { agentId, taskId } from '../../src/core/ids.ts';
import { SeededRandom } from '../../src/core/random.ts';
import { stepsCapability } from '../../src/core/steps.ts';
import type { Command } from '../../src/state/commands.ts';
import { progressOfRow, revivalOf } from '../../src/state/revival.ts';
import { ClusterState } from '../../src/state/state.ts';
import { rowOf } from '../../src/tasks/rows.ts';
import { fenceOf } from '../../src/tasks/task.ts';
import { Log, revival, submission } from '../support/state/log.ts';

const rows = (after: number, count: number, batch = 'b', closings = 0) =>
  rowsLike(submission({ task: taskId(batch) }), after, count, closings);
const cancel = (id: string): Command => ({ op: 'CancelTask', task: taskId(id) });

function codeOf(log: Log, command: Command): string {
  const result = log.apply(command);
  return result.ok ? 'ok' : result.failure.code;
}

/** Four cancelled rows, of which the state knows only the last. */
function forgetful(): Log {
  const log = new Log({ maxTerminal: 1, maxPurgedIds: 0 });
  log.must(rows(0, 4));
  for (const row of [1, 2, 3, 4]) log.must(cancel(`b-${row}`));
  return log;
}

describe('state: the rows of a batch', () => {
  it('form one run, also after a snapshot', () => {
    const log = new Log();

    log.must(rows(0, 3));

    for (const { tasks } of [log.state, ClusterState.restore(log.state.snapshot())]) {
      expect(Array.from(tasks, rowOf)).to.deep.equal([1, 2, 3]);
      expect(new Set([...tasks].flatMap(({ shared, extras }) => [shared, extras])).size).to.equal(2);
    }
  });

  it('count only after the last one, although its id is forgotten', () => {
    const log = forgetful();

    expect([0, 5, 4].map((after) => codeOf(log, rows(after, 1)))).to.deep.equal(['version_mismatch', 'version_mismatch', 'ok']);
    expect(log.state.batches.get('b')?.counts).to.include({ cancelled: 4, waiting: 1 });
  });

  it("are all refused if one has another task's id", () => {
    const log = new Log();
    log.must(submission({ task: taskId('b-2'), digest: '2' }));

    expect([codeOf(log, rows(0, 3)), log.state.batches.size]).to.deep.equal(['id_conflict', 0]);
  });

  it('come back once for each reading of the history, and only if they had failed so', () => {
    const log = forgetful();
    const commands = [revival('b', 1, 'dead'), revival('b', 4, 'cancelled'), revival('b', 1, 'cancelled'), revival('b', 2, 'cancelled')];

    expect(commands.map((command) => codeOf(log, command))).to.deep.equal(['wrong_state', 'id_conflict', 'ok', 'version_mismatch']);
    expect(log.state.batches.get('b')).to.nested.include({ submitted: 4, 'counts.cancelled': 3, 'counts.waiting': 1 });
  });

  it('come back without the wait in which they were cancelled', () => {
    const driver = new StateDriver(new SeededRandom(1), { maxTerminal: 1 });
    const { state, kept } = driver;
    const task = taskId('b-1');
    const agent = agentId('a1');
    driver.send({ ...registrationOf(agent), capabilities: [stepsCapability] });
    const take = { op: 'TakeTask', task, agent, generation: state.index } as const;
    for (const command of [rows(0, 2), take]) driver.send(command);
    driver.send({
      op: 'WaitTask',
      task,
      fence: fenceOf(state.index, 0),
      name: 'nap',
      kind: 'sleep',
      names: [],
      ms: 1000,
      usage: undefined,
    });
    for (const id of ['b-1', 'b-2']) driver.send(cancel(id));
    const ended = kept.flatMap((record) => (record.kind === 'end' && record.id === task ? record.task : []));

    const revivals = ended.map((each) => revivalOf(each, 'cancelled'));
    driver.send({ op: 'ReviveRows', batch: taskId('b'), revivals: 0, rows: revivals, progress: ended.map(progressOfRow) });
    driver.send(take);

    expect(state.tasks.get(task)?.state).to.equal('assigned');
  });

  it('stop coming from a submission that began before a cancel', () => {
    const log = forgetful();

    log.must({ op: 'SteerBatch', batch: taskId('b'), change: 'close' });

    expect([0, 1].map((closings) => codeOf(log, rows(4, 1, 'b', closings)))).to.deep.equal(['wrong_state', 'ok']);
  });

  it('keep their batch while they are unfinished; then it yields to a new one, or expires', () => {
    const log = new Log({ maxBatches: 1 });
    const keptAfter = (days: number): readonly string[] => {
      log.ts += days * 86_400_000;
      log.must({ op: 'Tick' });
      return Array.from(log.state.batches.all(), ({ id }) => id);
    };
    log.must(rows(0, 1));

    expect([keptAfter(40), codeOf(log, rows(0, 1, 'c'))]).to.deep.equal([['b'], 'overloaded']);
    for (const command of [cancel('b-1'), rows(0, 1, 'c'), cancel('c-1')]) log.must(command);
    expect([0, 29, 1].map(keptAfter)).to.deep.equal([['c'], ['c'], []]);
  });

  it('need state version 6', () => {
    for (const command of [rows(0, 1), submission({ options: { batch: 'b' } })])
      expect(codeOf(new Log({}, 5), command)).to.equal('upgrade_unfinished');
  });
});
