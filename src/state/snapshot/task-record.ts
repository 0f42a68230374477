import { agentId, nodeId, taskId } from '../../core/ids.ts';
import { historyItem, signatureOf, type StoredTask } from '../../tasks/task.ts';
import type { Orphan } from '../../tasks/task-table.ts';
import { asAgent, asNumber, asText, RecordFields, type SnapshotRecord } from './snapshot-fields.ts';

export function writeTask(task: StoredTask): SnapshotRecord {
  const { backoff, checkpoint } = task;
  return [
    'task',
    task.id,
    task.type,
    task.payload,
    task.digest,
    task.requires,
    task.swarm ?? null,
    task.priority,
    task.maxAttempts,
    task.leaseMs,
    task.deadlineTs ?? null,
    [backoff.baseMs, backoff.factor, backoff.maxMs],
    task.state,
    task.attempt,
    task.releases,
    task.fence,
    task.agent ?? null,
    task.generation,
    checkpoint === undefined ? null : [checkpoint.seq, checkpoint.digest, checkpoint.ref],
    task.result ?? null,
    task.error ?? null,
    task.createdIndex,
    task.createdTs,
    task.notBeforeTs,
    task.endedTs ?? null,
    task.cancelReason ?? null,
    task.excluded,
    task.history.map(writeStep),
    task.deadlineMs ?? null,
    task.exclusionEndsTs,
    ...(task.via === undefined ? [] : [task.via]),
  ];
}

const writeStep = (step: StoredTask['history'][number]): SnapshotRecord => [
  step.index,
  step.state,
  step.agent ?? null,
  step.reason ?? null,
  ...(step.by === undefined ? [] : [step.by]),
];

function readStep(fields: RecordFields): StoredTask['history'][number] {
  const [index, state, who, reason] = [fields.number(), fields.taskState(), fields.maybe(asAgent), fields.maybe(asText)];
  return historyItem({ index, by: fields.maybe(asText) }, state, who, reason);
}

export function readTask(fields: RecordFields): StoredTask {
  const task = {
    id: taskId(fields.text()),
    type: fields.text(),
    payload: fields.text(),
    digest: fields.text(),
    requires: fields.texts(),
    swarm: fields.maybe(asText),
    priority: fields.number(),
    maxAttempts: fields.number(),
    leaseMs: fields.number(),
    deadlineTs: fields.maybe(asNumber),
    backoff: readBackoff(new RecordFields(fields.list())),
    state: fields.taskState(),
    attempt: fields.number(),
    releases: fields.number(),
    fence: fields.number(),
    agent: fields.maybe(asAgent),
    generation: fields.number(),
    checkpoint: fields.maybe(readCheckpoint),
    result: fields.maybe(asText),
    error: fields.maybe(asText),
    createdIndex: fields.number(),
    createdTs: fields.number(),
    notBeforeTs: fields.number(),
    endedTs: fields.maybe(asNumber),
    cancelReason: fields.maybe((each) => each.word(['client', 'deadline'] as const)),
    excluded: fields.texts().map(agentId),
    history: fields.each(readStep),
    deadlineMs: fields.maybe(asNumber),
    exclusionEndsTs: fields.number(),
    via: fields.maybe((each) => nodeId(each.text())),
  };
  return { ...task, signature: signatureOf(task) };
}

const readBackoff = (fields: RecordFields): StoredTask['backoff'] => ({
  baseMs: fields.number(),
  factor: fields.number(),
  maxMs: fields.number(),
});

function readCheckpoint(fields: RecordFields): StoredTask['checkpoint'] {
  const inner = new RecordFields(fields.list());
  return { seq: inner.number(), digest: inner.text(), ref: inner.text() };
}

export const readOrphan = (fields: RecordFields): Orphan => ({
  task: taskId(fields.text()),
  fence: fields.number(),
  index: fields.number(),
  ts: fields.number(),
  result: fields.text(),
});
