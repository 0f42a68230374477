import { taskId } from '../../src/core/ids.ts';
import { defaultQueue, namedAgentOf } from '../../src/tasks/task.ts';
import { put } from '../clients/work/queue-operator.ts';
import { job } from '../clients/work/tenants.ts';
import { beginRoundTrip } from '../invariants/tables/round-trip.ts';
import { hold } from '../violation.ts';
import type { StateDriver } from './state-driver.ts';

/**
 * Requests for changes are repeated, meet a full queue, and arrive after their task was erased. Each revision must have
 * one review, and wait for the author of the change.
 */
export function drillReviews(driver: StateDriver): void {
  const { state, kept } = driver;
  const task = taskId('change');
  const author = 'author';
  put(driver, defaultQueue, { keepMs: 0, maxWaiting: 3 });
  driver.send(job(task, { type: 'job-a' }));
  const change = { task, createdIndex: state.index, queue: defaultQueue, swarm: undefined, commit: 'c', author };
  const review = { op: 'ReviewChange', ...change, who: undefined, reason: 'why' } as const;
  driver.send({ op: 'CancelTask', task });
  for (let click = 0; click < 8; click++) {
    if (driver.oneIn(3)) driver.send({ op: 'Tick' });
    const revision = job(taskId(`revision-${driver.below(5)}`), { type: driver.pick(['job-a', 'job-a', 'job-b']) });
    driver.send({ ...review, verdict: 'changes_requested', revisions: [revision] });
    const asked = kept.flatMap((record) => (record.kind === 'review' ? [`${record.revision} for ${author}`] : [])).join();
    const waiting = [...state.tasks].flatMap((each) => (each.id === task ? [] : [`${each.id} for ${namedAgentOf(each)}`])).join();
    hold(asked === waiting, 'revisions-match-reviews', () => `the reviews name ${asked}, and the queue has ${waiting}`);
  }
  beginRoundTrip(state)();
  driver.send({ op: 'EraseTasks', ids: [{ task }] });
  const before = kept.length;
  driver.send({ ...review, verdict: 'approved', revisions: [] });
  hold(kept.length === before, 'erased-stays-erased', () => 'a review was kept after the erasure');
}
