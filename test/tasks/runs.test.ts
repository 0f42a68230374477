import { expect } from 'chai';
import { drillRuns } from '../../sim/drill/runs.ts';
import { streaksOf } from '../../src/core/collections.ts';
import { type AgentId, taskId } from '../../src/core/ids.ts';
import { SeededRandom } from '../../src/core/random.ts';
import type { Command, CommandOf } from '../../src/state/commands.ts';
import { ClusterState } from '../../src/state/state.ts';
import type { Assignment } from '../../src/tasks/choices.ts';
import { areSiblings } from '../../src/tasks/runs.ts';
import { schedule } from '../../src/tasks/scheduler.ts';
import { a1, a2, Log, registration, submission } from '../support/state/log.ts';
import { settings } from '../support/state/work-log.ts';

type Terms = Partial<CommandOf<'SubmitTask'>>;

const batchOf = (prefix: string, length: number, termsOf: (k: number) => Terms = () => ({})): Command => ({
  op: 'Batch',
  commands: Array.from({ length }, (_, k) =>
    submission({ task: taskId(`${(7 * k) % 10}-${prefix}-${k}`), payload: `${k}`, ...termsOf(k) }),
  ),
});
const runsIn = ({ tasks }: ClusterState): number[] => streaksOf(tasks, areSiblings).map(({ length }) => length);

function roundOf({ state, ts }: Log, slots: Readonly<Record<AgentId, number>>): readonly Assignment[] {
  const asking = [a1, a2].filter((agent) => agent in slots);
  return schedule(state, new Map(asking.map((agent) => [agent, { slots: slots[agent] ?? 0, types: undefined }])), ts, new Map(), 512);
}

describe('tasks: runs', () => {
  it('give the same choices, results, events and state as their tasks one by one, also after a snapshot @slow', () => {
    const states = Array.from({ length: 20 }, (_, seed) => drillRuns(new SeededRandom(seed), 8));

    const runs = states.flatMap(({ tasks }) => streaksOf(tasks, areSiblings));
    expect(runs.filter((run) => run.length > 1 && run[0].state === 'succeeded')).to.have.length.above(10);
  });

  it('keep tasks with their own ids, labels, a requirement and a queue together, to their end and through a snapshot', () => {
    const log = new Log();
    for (const command of [registration({ agent: a2, ahead: 8, capabilities: ['gpu'] }), settings('small', {})]) log.must(command);
    log.must(batchOf('row', 10, (k) => ({ queue: 'small', requires: ['gpu'], options: { labels: { row: `${k}` } } })));
    log.must({ op: 'AssignTasks', assignments: roundOf(log, { [a2]: 7 }) });
    const held = [...log.state.tasks.held()].map(({ id, fence }) => ({ task: id, fence }));
    log.must({ op: 'ReceiveTasks', tasks: held });
    log.must({ op: 'Batch', commands: held.map((each, k) => ({ op: 'CompleteTask', ...each, result: `${k}` })) });

    const restored = ClusterState.restore(log.state.snapshot());

    expect([runsIn(log.state), runsIn(restored)]).to.deep.equal([
      [7, 3],
      [7, 3],
    ]);
    const sixth = JSON.parse(JSON.stringify([...restored.tasks][5]));
    expect(sixth).to.deep.include({ state: 'succeeded', payload: '5', result: '5', extras: { labels: { row: '5' } } });
  });

  it('are delivered by the last node that their assignment names, from state version 6 on', () => {
    const nodesAt = (version: number) => {
      const log = new Log({}, version);
      for (const command of [registration(), ...['x', 'y', 'z'].map((id) => submission({ task: taskId(id) }))]) log.must(command);
      log.must({ op: 'AssignTasks', assignments: roundOf(log, { [a1]: 3 }), nodes: ['n1', 'n2'] });
      return Array.from(log.state.tasks, ({ via }) => via);
    };

    expect(nodesAt(5)).to.deep.equal(['n1', 'n2', undefined]);
    expect(nodesAt(6)).to.deep.equal(['n1', 'n2', 'n2']);
  });

  it('let no task move up past one that needs a free slot, which the state would then refuse', () => {
    const log = new Log();
    for (const command of [registration({ concurrency: 2, ahead: 8 }), settings('limited', { maxRunning: 5 })]) log.must(command);
    log.must(batchOf('plain', 2));
    log.must(batchOf('limited', 1, () => ({ queue: 'limited' })));
    const assignments = roundOf(log, { [a1]: 9 });

    log.must({ op: 'AssignTasks', assignments });

    expect(assignments.map(({ task }) => log.task(task).state)).to.deep.equal(['assigned', 'assigned', 'assigned']);
  });

  it('leave two queues their shares of every 32 tasks that an agent gets', () => {
    const log = new Log();
    for (const command of [registration({ ahead: 200 }), settings('heavy', { weight: 3 })]) log.must(command);
    log.must(batchOf('heavy', 200, () => ({ queue: 'heavy' })));
    log.must(batchOf('light', 200));

    const queues = roundOf(log, { [a1]: 128 }).map(({ task }) => log.task(task).queue);

    for (let at = 0; at < 128; at += 32) expect(queues.slice(at, at + 32).filter((queue) => queue === 'heavy')).to.have.length(24);
    expect(streaksOf(queues, (a, b) => a === b)).to.have.length.of.at.most(8);
  });
});
