import { agentId, nodeId, taskId } from '../../core/ids.ts';
import { signatureOf } from '../../tasks/signature.ts';
import { defaultQueue, historyItem, type StoredTask, type TaskExtras } from '../../tasks/task.ts';
import type { Orphan } from '../../tasks/task-table.ts';
import { json } from '../json-field.ts';
import { optionsShape } from '../work-fields.ts';
import { asAgent, asAmounts, asNumber, asText, RecordFields, type SnapshotRecord, trimmed } from './snapshot-fields.ts';

const optionsField = json(Infinity, optionsShape);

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
    ...trimmed([
      task.via ?? null,
      task.queue === defaultQueue ? null : task.queue,
      task.assignedTs ?? null,
      task.extras === undefined ? null : writeExtras(task.extras),
    ]),
  ];
}

function writeStep({ index, state, agent, reason, by, note }: StoredTask['history'][number]): SnapshotRecord {
  const step = [index, state, agent ?? null, reason ?? null];
  return by === undefined && note === undefined ? step : [...step, ...trimmed([by ?? null, note ?? null])];
}

function readStep(fields: RecordFields): StoredTask['history'][number] {
  const [index, state, who, reason] = [fields.number(), fields.taskState(), fields.maybe(asAgent), fields.maybe(asText)];
  return historyItem({ index, by: fields.maybe(asText) }, state, who, reason, fields.maybe(asText));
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
    queue: fields.maybe(asText) ?? defaultQueue,
    assignedTs: fields.maybe(asNumber),
    extras: fields.within(readExtras),
    signature: '',
  };
  // A spread would give each task a hidden class of its own, which takes 900 bytes.
  task.signature = signatureOf(task);
  return task;
}

function writeExtras(extras: TaskExtras): SnapshotRecord {
  // In a fixed order, because the text enters the hash of the state.
  const { title, labels, after, afterFailure, approval, key, inOrder, correlation, traceparent, baggage, attemptTimeoutMs } = extras;
  const { place = 0, waitsFor = [], asked, usage, losses = 0, passedTo, retriedIndex, trials, stack } = extras;
  return [
    JSON.stringify({ title, labels, after, afterFailure, approval, key, inOrder, correlation, traceparent, baggage, attemptTimeoutMs }),
    place,
    waitsFor,
    asked === undefined ? null : [asked.index, asked.ts],
    usage === undefined ? null : [[...usage.amounts], usage.isLast],
    losses,
    passedTo === undefined ? null : Object.entries(passedTo).flat(),
    ...trimmed([retriedIndex ?? null, trials ?? null, stack ?? null]),
  ];
}

const readExtras = (fields: RecordFields): TaskExtras => ({
  ...fields.field(optionsField),
  place: fields.number(),
  waitsFor: fields.texts().map(taskId),
  asked: fields.within((asked) => ({ index: asked.number(), ts: asked.number() })),
  usage: fields.within((usage) => ({ amounts: asAmounts(usage), isLast: usage.boolean() })),
  losses: fields.number(),
  passedTo: fields.within((to) => (to.word(['agent', 'capability']) === 'agent' ? { agent: to.text() } : { capability: to.text() })),
  retriedIndex: fields.maybe(asNumber),
  trials: fields.maybe(asNumber),
  stack: fields.maybe(asText),
});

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
