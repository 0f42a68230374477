import { readNode } from '../../daemon/node/new-cluster.ts';
import { registrationOf } from '../../sim/balance/bare-leader.ts';
import { defined } from '../../src/core/assert.ts';
import { agentId, taskId } from '../../src/core/ids.ts';
import { dayMs } from '../../src/core/time.ts';
import { Drafts } from '../../src/history/drafts.ts';
import { usualHistoryLimits } from '../../src/history/limits.ts';
import { onStoredHistory, writeDrafts } from '../../src/node/disk/founding-history.ts';
import { foundStore } from '../../src/node/disk/new-cluster.ts';
import type { Command } from '../../src/state/commands.ts';
import { ClusterState } from '../../src/state/state.ts';
import { submissionOf } from '../../src/state/submission.ts';
import type { HistoryRecord } from '../../src/tasks/history-records.ts';
import { StoredTask } from '../../src/tasks/stored-task.ts';
import { fenceOf } from '../../src/tasks/task.ts';

export interface HistoryShape {
  /** Tasks that end together. */
  readonly run: number;
  /** Tasks in one write. */
  readonly flush: number;
  /** One of so many is dead. */
  readonly failEvery: number;
  /** They ended evenly within so many days. */
  readonly days: number;
  readonly valueBytes: number;
}

export const benchedId = (number: number): string => `customer-${number}`;

/** A task as `apply` ends it. */
function endedAs(end: 'succeeded' | 'dead'): StoredTask {
  const state = new ClusterState();
  const task = taskId('model');
  const agent = agentId('worker-1');
  const held = { task, fence: fenceOf(3, 0) };
  const commands: readonly Command[] = [
    registrationOf(agent),
    submissionOf(task, { type: 'look', payload: null }, () => ''),
    { op: 'AssignTasks', assignments: [{ task, agent, generation: 1 }], nodes: ['node-1'] },
    end === 'dead'
      ? { op: 'FailTask', ...held, error: 'no such customer', retryable: false }
      : { op: 'CompleteTask', ...held, result: '{"ok":true}' },
  ];
  for (const command of commands) state.apply(state.index + 1, 1, { session: 0, seq: 0, acked: 0, idempotencyKey: undefined, command }, []);
  return defined(
    [...state.tasks].find((each) => each.state === end),
    'the task has ended',
  );
}

/** Gives a node that has never run a history of so many tasks, through the production store, and an empty state. */
export async function fillHistory(
  dataDir: string,
  tasks: number,
  { run, flush, failEvery, days, valueBytes }: HistoryShape,
): Promise<void> {
  const { genesis, nodeId } = await readNode(dataDir);
  const state = new ClusterState();
  const drafts = new Drafts(usualHistoryLimits);
  const nowTs = Date.now();
  const success = endedAs('succeeded');
  const failure = endedAs('dead');
  const payload = JSON.stringify('x'.repeat(valueBytes));
  let model = success;
  const recordOf = (number: number): HistoryRecord => {
    const place = number % run;
    const id = taskId(benchedId(number));
    const ts = Math.round(nowTs - days * dayMs * (1 - (number - place) / tasks));
    const timed = (task: StoredTask): StoredTask =>
      task.with({ createdTs: ts - 900, notBeforeTs: ts - 900, assignedTs: ts - 500, endedTs: ts });
    if (place === 0) model = timed(success);
    const { shared, result, createdIndex, queue } = (number + 1) % failEvery === 0 ? timed(failure) : model;
    const task = new StoredTask(
      { id, place, payload, digest: '', extras: undefined, fence: fenceOf(number - place, place), result },
      shared,
    );
    return { position: state.history.count(ts), ts, id, createdIndex, queue, kind: 'end', task };
  };
  await onStoredHistory({ dataDir, clusterId: genesis.clusterId }, async (store) => {
    for (let first = 0; first < tasks; first += flush) {
      drafts.add(Array.from({ length: Math.min(flush, tasks - first) }, (_, at) => recordOf(first + at)));
      await writeDrafts(store, drafts);
    }
  });
  await foundStore({ dataDir, genesis, nodeId }, { state, index: 0 });
}
