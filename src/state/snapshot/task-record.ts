import { agentId, nodeId, taskId } from '../../core/ids.ts';
import { mayShare } from '../../tasks/runs.ts';
import { signatureOf } from '../../tasks/signature.ts';
import { sharedFields, StoredTask } from '../../tasks/stored-task.ts';
import { optionFacts, optionNames, pickOptions, type TaskOptions } from '../../tasks/task-options.ts';
import type { Orphan } from '../../tasks/task-table.ts';
import { defaultQueue, dismissals, historyItem, maxTasksPerCommand, type TaskExtras } from '../../tasks/task.ts';
import { json } from '../json-field.ts';
import { orderedSource } from '../source-fields.ts';
import { optionsShape } from '../work-fields.ts';
import { logbookRecords } from './logbook-records.ts';
import { asAgent, asAmounts, asNumber, asText, RecordFields, type SnapshotRecord, trimmed } from './snapshot-fields.ts';

const optionsField = json(Infinity, optionsShape);

/**
 * The records of tasks, in order of creation. A task that is like the one before has a record `sibling`, with its own
 * fields only. That depends on values alone, so that all nodes write the same.
 */
export function* writeRuns(tasks: Iterable<StoredTask>): Generator<SnapshotRecord, void, undefined> {
  let before: StoredTask | undefined;
  for (const task of tasks) {
    const record = before !== undefined && isSibling(before, task) ? writeSibling(before, task) : writeTask(task);
    // A copy, because the task may change before the next record is read.
    before = new StoredTask(task, task.shared);
    if (before.extras?.logbook !== undefined) yield* logbookRecords(before.extras.logbook);
    yield record;
  }
}

function isSibling(before: StoredTask, task: StoredTask): boolean {
  if (task.place !== before.place + 1) return false;
  if (task.shared === before.shared) return true;
  if (task.createdIndex !== before.createdIndex || task.history.at(-1)?.index !== before.history.at(-1)?.index) return false;
  return mayShare(before.extras, task.extras) && sharedText(before) === sharedText(task);
}

export const noOwnFields = { id: taskId('none'), place: 0, payload: '', digest: '', extras: undefined, fence: 0, result: undefined };
const sharedText = ({ shared }: StoredTask): string => JSON.stringify(writeTask(new StoredTask(noOwnFields, shared)));

/** The options are null if they are those of the task before. */
function writeSibling(before: StoredTask, { id, payload, digest, fence, result, extras }: StoredTask): SnapshotRecord {
  const options = extras === before.extras ? null : optionsText(extras);
  return [
    'sibling',
    id,
    payload,
    digest,
    fence,
    result ?? null,
    options === null || options === optionsText(before.extras) ? null : options,
  ];
}

/** @throws RangeError if the task can't be a sibling of the one before. */
export function readSibling(fields: RecordFields, before: StoredTask | undefined): StoredTask {
  if (before === undefined || before.place + 1 >= maxTasksPerCommand) throw new RangeError('a sibling has no place');
  const own = {
    id: taskId(fields.text()),
    place: before.place + 1,
    payload: fields.text(),
    digest: fields.text(),
    fence: fields.number(),
    result: fields.maybe(asText),
    extras: fields.maybe(() => ({ ...readOptions(fields), rowOffset: before.extras?.rowOffset })) ?? before.extras,
  };
  if (!mayShare(before.extras, own.extras)) throw new RangeError('a sibling has rules of its own');
  return new StoredTask(own, before.shared);
}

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
      task.extras === undefined && task.place === 0 ? null : writeExtras(task.extras ?? {}, task.place),
    ]),
  ];
}

function writeStep({ index, state, agent, reason, by, note }: StoredTask['history'][number]): SnapshotRecord {
  const step = [index, state, agent ?? null, reason ?? null];
  return by === undefined && note === undefined ? step : [...step, ...trimmed([by ?? null, note ?? null])];
}

function readStep(fields: RecordFields): StoredTask['history'][number] {
  const index = fields.number();
  const state = fields.taskState();
  const who = fields.maybe(asAgent);
  const reason = fields.maybe(asText);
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
    signature: '',
  };
  const { extras, place = 0 } = fields.within(readExtras) ?? {};
  const { id, payload, digest, fence, result, queue, type, requires, swarm } = task;
  task.signature = signatureOf({ queue, type, requires, swarm, extras });
  return new StoredTask({ id, place, payload, digest, extras, fence, result }, sharedFields(task));
}

const snapshotOrder = optionNames.toSorted((a, b) => optionFacts[a].snapshotPlace - optionFacts[b].snapshotPlace);

/** In a fixed order, because the text enters the hash of the state. */
function optionsText(options: TaskOptions | undefined): string {
  const ordered = pickOptions(options, snapshotOrder);
  if (ordered.source !== undefined) ordered.source = orderedSource(ordered.source);
  return JSON.stringify(ordered);
}

const readOptions = (fields: RecordFields): TaskOptions => fields.field(optionsField);

export function writeExtras(extras: TaskExtras, place: number): SnapshotRecord {
  const { waitsFor = [], asked, usage, losses = 0, passedTo, retriedIndex, trials, stack, spent } = extras;
  const files = extras.files?.map(({ name, size, sha256, received }) => [name, size, sha256, received]);
  return [
    optionsText(extras),
    place,
    waitsFor,
    asked === undefined ? null : [asked.index, asked.ts],
    usage === undefined ? null : [[...usage.amounts], usage.isLast],
    losses,
    passedTo === undefined ? null : Object.entries(passedTo).flat(),
    ...trimmed([
      retriedIndex ?? null,
      trials ?? null,
      stack ?? null,
      spent === undefined ? null : [...spent],
      files ?? null,
      extras.rowOffset ?? null,
      writeFamily(extras),
      extras.resets ?? null,
      extras.otherUsage === undefined ? null : [...extras.otherUsage],
      extras.firstIndex ?? null,
      extras.extendedTs ?? null,
      extras.model ?? null,
      extras.cells ?? null,
    ]),
  ];
}

/** The record keeps a task's place among its extras, also if it has no others. */
export function readExtras(fields: RecordFields): { readonly extras: TaskExtras | undefined; readonly place: number } {
  const options = readOptions(fields);
  const place = fields.number();
  // With all its absent fields, V8 would keep the object as a hash table.
  const present = [...Object.entries(options), ...Object.entries(readGained(fields))].filter(([, value]) => value !== undefined);
  const extras: TaskExtras = Object.fromEntries(present);
  return { place, extras: place > 0 && mayShare(extras, undefined) && optionsText(extras) === '{}' ? undefined : extras };
}

/** The extras that a task has gained since its submission. */
const readGained = (fields: RecordFields): TaskExtras => ({
  waitsFor: fields.texts().map(taskId),
  asked: fields.within((asked) => ({ index: asked.number(), ts: asked.number() })),
  usage: fields.within((usage) => ({ amounts: asAmounts(usage), isLast: usage.boolean() })),
  losses: fields.number(),
  passedTo: fields.within((to) => (to.word(['agent', 'capability']) === 'agent' ? { agent: to.text() } : { capability: to.text() })),
  retriedIndex: fields.maybe(asNumber),
  trials: fields.maybe(asNumber),
  stack: fields.maybe(asText),
  spent: fields.maybe(asAmounts),
  files: fields.maybe((all) =>
    all.each((file) => ({ name: file.text(), size: file.number(), sha256: file.text(), received: file.number() })),
  ),
  rowOffset: fields.maybe(asNumber),
  ...fields.within(readFamily),
  resets: fields.maybe(asNumber),
  otherUsage: fields.maybe(asAmounts),
  firstIndex: fields.maybe(asNumber),
  extendedTs: fields.maybe(asNumber),
  model: fields.maybe(asText),
  cells: fields.maybe(asText),
});

/** Null for a task without steps, parent, charges or runners. */
function writeFamily({
  attemptsBefore,
  wokenTs,
  parent,
  dismissal,
  charged,
  runners,
  winner,
  agreed,
  pickedBy,
  unreported,
}: TaskExtras): SnapshotRecord | null {
  const link =
    parent === undefined ? null : [parent.id, parent.level, parent.payer ?? null, parent.batch ?? null, ...trimmed([parent.call ?? null])];
  const fields = trimmed([
    attemptsBefore ?? null,
    wokenTs ?? null,
    link,
    dismissal ?? null,
    charged === undefined ? null : [...charged],
    runners ?? null,
    winner ?? null,
    agreed?.map(({ capability, agent }) => [capability, agent]) ?? null,
    pickedBy ?? null,
    unreported ?? null,
  ]);
  return fields.length === 0 ? null : fields;
}

const readFamily = (fields: RecordFields): TaskExtras => ({
  attemptsBefore: fields.maybe(asNumber),
  wokenTs: fields.maybe(asNumber),
  parent: fields.within((link) => ({
    id: taskId(link.text()),
    level: link.number(),
    payer: link.maybe(() => taskId(link.text())),
    batch: link.maybe(asText),
    call: link.maybe(asText),
  })),
  dismissal: fields.maybe(() => fields.word(dismissals)),
  charged: fields.maybe(asAmounts),
  runners: fields.maybe(() => fields.texts().map(taskId)),
  winner: fields.maybe(() => taskId(fields.text())),
  agreed: fields.maybe(() => fields.each((one) => ({ capability: one.text(), agent: asAgent(one) }))),
  pickedBy: fields.maybe(asText),
  unreported: fields.maybe(asText),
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
