import { taskId } from '../../core/ids.ts';
import type { BatchBudget, BatchInput, RowCounts, StoredBatch } from '../../tasks/batches.ts';
import { asAmounts, asNumber, asText, RecordFields, type SnapshotRecord, trimmed } from './snapshot-fields.ts';
import { orderedSource, storedSourceField } from '../source-fields.ts';

export const writeBatch = ({ input, counts, budget, failures, ...batch }: StoredBatch): SnapshotRecord => [
  'batch',
  batch.id,
  batch.type,
  batch.queue,
  batch.swarm ?? null,
  input === undefined ? null : writeInput(input),
  batch.submitted,
  [counts.waiting, counts.running, counts.succeeded, counts.dead, counts.cancelled, counts.expired],
  [...batch.usage],
  batch.isPaused,
  batch.closings,
  batch.revivals,
  batch.createdIndex,
  batch.createdTs,
  batch.changedTs,
  ...trimmed([
    budget === undefined ? null : writeBudget(budget),
    failures === undefined ? null : [failures.attempts, failures.lastTasks],
    batch.source === undefined ? null : JSON.stringify(orderedSource(batch.source)),
    batch.notified ?? null,
    batch.hasAgreements || null,
    batch.models ?? null,
  ]),
];

export const readBatch = (fields: RecordFields): StoredBatch => ({
  id: fields.text(),
  type: fields.text(),
  queue: fields.text(),
  swarm: fields.maybe(asText),
  input: fields.within(readInput),
  submitted: fields.number(),
  counts: readCounts(new RecordFields(fields.list())),
  usage: asAmounts(fields),
  isPaused: fields.boolean(),
  closings: fields.number(),
  revivals: fields.number(),
  createdIndex: fields.number(),
  createdTs: fields.number(),
  changedTs: fields.number(),
  budget: fields.within((budget) => ({
    limits: Object.fromEntries(asAmounts(budget)),
    peak: budget.maybe(asAmounts),
    pricedKinds: budget.texts(),
    unreported: budget.maybe(asText),
  })),
  failures: fields.within((failures) => ({ attempts: failures.number(), lastTasks: failures.texts().map(taskId) })),
  source: fields.maybe((source) => source.field(storedSourceField)),
  notified: fields.maybe(asText),
  hasAgreements: fields.maybe(() => fields.boolean()) ?? false,
  models: fields.maybe(() => fields.texts()),
});

const writeBudget = ({ limits, peak, pricedKinds, unreported }: BatchBudget): SnapshotRecord => [
  Object.entries(limits),
  peak === undefined ? null : [...peak],
  pricedKinds,
  ...trimmed([unreported ?? null]),
];

const writeInput = ({ instructions, ...input }: BatchInput): SnapshotRecord => [
  input.terms,
  input.digest,
  input.columns,
  input.total,
  input.startTs ?? null,
  input.closings,
  ...trimmed([
    instructions === undefined ? null : [instructions.prompt ?? null, instructions.answerSchema ?? null],
    input.formats ?? null,
    input.reused ?? null,
    input.trialOf ?? null,
  ]),
];

const readInput = (fields: RecordFields): BatchInput => ({
  terms: fields.text(),
  digest: fields.text(),
  columns: fields.texts(),
  total: fields.number(),
  startTs: fields.maybe(asNumber),
  closings: fields.number(),
  instructions: fields.within((given) => ({ prompt: given.maybe(asText), answerSchema: given.maybe(asText) })),
  formats: fields.maybe(() => fields.texts()),
  reused: fields.maybe(asNumber),
  trialOf: fields.maybe(asNumber),
});

const readCounts = (fields: RecordFields): RowCounts => ({
  waiting: fields.number(),
  running: fields.number(),
  succeeded: fields.number(),
  dead: fields.number(),
  cancelled: fields.number(),
  expired: fields.number(),
});
