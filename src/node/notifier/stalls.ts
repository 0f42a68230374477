import { taskId } from '../../core/ids.ts';
import type { ClusterState } from '../../state/state.ts';
import { stateOfBatch, type StoredBatch } from '../../tasks/batches.ts';
import { isAble } from '../../tasks/gates/agent.ts';
import { agentReasonOf, missingRepositoryOf } from '../../tasks/gates/explain.ts';
import type { GateReason } from '../../tasks/gates/gate.ts';
import { restAt } from '../../tasks/resting.ts';
import { isWaiting, type Task } from '../../tasks/task.ts';
import { waitingAtBatch, waitingAtPayer, waitingAtQueue, waitingAtTask } from '../work/waiting.ts';

/** The waiting rows of a batch that are examined. */
const maxRows = 20;

/**
 * The reason why a batch can't go on now. Undefined if a row runs, if a person has paused the batch, or if its rows
 * only wait for their time or for busy workers.
 */
export function stallOf(state: ClusterState, batch: StoredBatch, ts: number): GateReason | undefined {
  const { running, waiting } = batch.counts;
  if (running > 0 || stateOfBatch(batch) === 'ended' || state.tasks.heldOf(batch, 'children') > 0) return undefined;
  const [whole] = waitingAtBatch(batch);
  if (whole !== undefined || batch.isPaused) return whole;
  if (waiting === 0) return { detail: `only ${batch.submitted} of its rows have arrived; repeat the command that submits them` };
  let left = Math.min(waiting, maxRows);
  for (const row of state.tasks.rowsFrom(batch, 1)) {
    if (!isWaiting(row.state)) continue;
    const reason = obstacleOf(state, row, ts);
    if (reason !== undefined) return { ...reason, detail: `${row.id}: ${reason.detail}` };
    if (--left === 0) break;
  }
  return undefined;
}

function obstacleOf(state: ClusterState, task: Task, ts: number): GateReason | undefined {
  if (task.notBeforeTs > ts) return undefined;
  const [need] = [
    ...waitingAtQueue(state, state.queues.of(task), ts),
    ...waitingAtPayer(state, task, ts),
    ...waitingAtTask(state, task, ts),
  ];
  if (need !== undefined) return need;
  if (task.state === 'pending' && task.extras?.race === undefined)
    return hasWorker(state, task, ts) ? undefined : agentReasonOf(state, task, ts)[0];
  const ids = task.extras?.runners ?? task.extras?.logbook?.children.map(({ id }) => id) ?? [];
  const children = ids
    .flatMap((id) => state.tasks.get(taskId(id)) ?? [])
    .filter((child) => isWaiting(child.state) && child.extras?.parent?.id === task.id);
  const obstacles = children.slice(0, maxRows).map((child) => obstacleOf(state, child, ts));
  return obstacles.includes(undefined) ? undefined : obstacles[0];
}

function hasWorker(state: ClusterState, task: Task, ts: number): boolean {
  if (missingRepositoryOf(state, task) !== undefined) return false;
  for (const id of state.registry.able(task.requires, task.swarm)) {
    const agent = state.registry.get(id);
    if (agent !== undefined && isAble(state, task, agent) && restAt(state, agent, ts) === undefined) return true;
  }
  return false;
}
