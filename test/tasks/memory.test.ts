import { expect } from 'chai';
import { taskId } from '../../src/core/ids.ts';
import { TaskMaker } from '../../src/state/task-maker.ts';
import { PendingTasks } from '../../src/tasks/pending-tasks.ts';
import { newQueue } from '../../src/tasks/queues.ts';
import type { StoredTask } from '../../src/tasks/stored-task.ts';
import { collectGarbage } from '../support/garbage.ts';
import { startTs, submission } from '../support/state/log.ts';

const times = 200_000;
const taskOf = (type: string): StoredTask =>
  new TaskMaker({ index: 1, ts: startTs }).make(submission({ task: taskId(type), type }), newQueue('default'));

function usedBytes(): number {
  collectGarbage();
  return process.memoryUsage().heapUsed;
}

/** The bytes that each step leaves in the heap. */
function keptBy(step: () => void): number {
  const before = usedBytes();
  for (let i = 0; i < times; i++) step();
  return (usedBytes() - before) / times;
}

describe('tasks: memory of the queue @slow', () => {
  it('keeps nothing of tasks that come and go while no scheduler looks, as on a follower', () => {
    const queue = new PendingTasks();
    const task = taskOf('build');

    const kept = keptBy(() => {
      queue.add([task], startTs);
      queue.remove([task]);
    });

    expect(kept).to.be.lessThan(10);
    expect([...queue.groups()]).to.deep.equal([]);
  });

  it('keeps nothing of assignments after hundreds of kinds of tasks were assigned', () => {
    const queue = new PendingTasks();
    const task = taskOf('build');
    for (let i = 0; i < 300; i++) queue.onAssigned(taskOf(`type-${i}`));

    const kept = keptBy(() => queue.onAssigned(task));

    expect(kept).to.be.lessThan(10);
    expect(queue.served()).to.deep.equal([]);
  });
});
