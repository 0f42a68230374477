import type { submittedRowsAnswer } from '../../contract/answers/batches.ts';
import type { RowsRequest } from '../../contract/requests/batches.ts';
import { checkTemplate, columnsOfPayload } from '../../contract/template.ts';
import type { ViewOf } from '../../contract/view.ts';
import { failure, QuorateError } from '../../core/errors.ts';
import { taskId } from '../../core/ids.ts';
import type { NodeService } from '../../node/service.ts';
import { lackInQueue } from '../../state/admission.ts';
import { maxRowsLike, queueOfRows } from '../../state/commands/submit-rows.ts';
import type { CommandOutcome } from '../../state/apply-context.ts';
import { inputConflict } from '../../state/row-rules.ts';
import { submissionOf } from '../../state/submission.ts';
import type { Submission } from '../../state/work-fields.ts';
import type { StoredBatch } from '../../tasks/batches.ts';
import { burstOf, tokensIn } from '../../tasks/bucket.ts';
import { checkPayload, sha256, submissionFor, type Submitter, withContext } from '../submitting.ts';
import { batchNamed, batchView, checkBatchId } from './batch-view.ts';
import { EarlierAnswers } from './reuse-rows.ts';

// A client always sends its list from the beginning, and keeps nothing but the cursor. The digest of each row covers
// all rows before it. So the batch's last digest shows whether the list begins with exactly the rows that it has.

interface Cursor {
  /** The rows that the client has sent, and the digest of the last. */
  readonly sent: number;
  readonly digest: string;
  /** `closings` of the batch when the client began. */
  readonly closings: number;
}

interface Row {
  readonly payload: string;
  readonly digest: string;
  /** Empty if it has none. The digest leaves them out, so that a batch of release 1.2.0 can go on. */
  readonly cells: string;
}

/** A field with a text for each row is left out of its command if all texts are empty. */
export const unlessBlank = (texts: readonly string[] = []): readonly string[] | undefined =>
  texts.some((text) => text !== '') ? texts : undefined;

/** Passes over the payloads that the batch has, and submits as many of the others as its queue has room for. */
export async function submitRows(
  submitter: Submitter & { readonly node: NodeService },
  id: string,
  body: RowsRequest,
): Promise<ViewOf<typeof submittedRowsAnswer>> {
  const { node, submit } = submitter;
  const { task, columns, total, budget, reuse } = body;
  checkBatchId(node, id);
  if (task.prompt !== undefined && body.cursor === undefined)
    checkTemplate(task.prompt, columns.length > 0 ? columns : [...new Set(body.payloads.flatMap(columnsOfPayload))]);
  const batch = body.cursor === undefined ? node.state().batches.get(id) : batchNamed(node, id);
  const model = withBudget(withContext(submitter.header, submissionOf(taskId(id), { ...task, payload: null }, sha256)), budget);
  const cursor = body.cursor === undefined ? { sent: 0, digest: model.digest, closings: batch?.closings ?? 0 } : cursorIn(body.cursor);
  const earlier = reuse && new EarlierAnswers(node, reuse.batch, model, submitter);
  const { sent, closings } = cursor;
  const rows = chained(body, cursor);
  const trialOf = (body.trialOf ?? 0) > total ? body.trialOf : undefined;
  if (batch !== undefined) throwIfRefused(inputConflict(batch, model.digest, total, closings));
  const existed = batch === undefined ? 0 : knownCount(batch, cursor, rows);
  const answer = (created: number) => ({
    created,
    existed,
    cursor: [sent + existed + created, closings, (rows[existed + created - 1] ?? cursor).digest].join('.'),
    batch: batchView(node, batchNamed(node, id)),
  });
  const after = sent + existed;
  // A list may have lost all rows that were still expected. Then only its total is new.
  if (existed === rows.length && (after < total || (batch?.input?.total === total && batch.input.trialOf === trialOf))) return answer(0);
  const startTs = batch === undefined ? firstStartTs(node, id, task) : batch.input?.startTs;
  if (sent === 0) await earlier?.checkFirstRow();
  const fitting = rows.slice(existed, existed + (await roomFor(submitter, model, rows.length - existed)));
  const { count, reused, models } = (await earlier?.take(fitting, reuse?.rows.slice(existed) ?? [])) ?? {};
  const added = fitting.slice(0, count);
  const result = await submit({
    op: 'SubmitRows',
    tasks: [model],
    columns,
    total,
    startTs,
    closings,
    after,
    rows: added.map(({ payload, digest }) => ({ payload, digest })),
    budget,
    formats: body.formats,
    reused,
    reusedModels: unlessBlank(models),
    cells: unlessBlank(added.map(({ cells }) => cells)),
    trialOf,
  });
  // Another copy of the request was faster. The next request compares the rows.
  if (!result.ok && result.failure.code === 'version_mismatch') return answer(0);
  throwIfRefused(result);
  return answer(added.length);
}

/** The budget belongs to the terms of a batch. So a repeat with another budget is refused, and not silently ignored. */
function withBudget(model: Submission, budget: RowsRequest['budget']): Submission {
  if (budget === undefined) return model;
  return { ...model, digest: sha256(model.digest + JSON.stringify(budget, Object.keys(budget).toSorted())) };
}

function throwIfRefused(outcome: CommandOutcome | undefined): void {
  if (outcome?.ok === false) throw new QuorateError(outcome.failure);
}

function cursorIn(text: string): Cursor {
  const [sent, closings, digest = ''] = text.split('.');
  return { sent: Number(sent), closings: Number(closings), digest };
}

function chained({ payloads, cells, total }: RowsRequest, cursor: Cursor): readonly Row[] {
  if (cursor.sent + payloads.length > total)
    throw new QuorateError(failure('invalid_argument', `the list has more rows than its total of ${total}`));
  let { digest } = cursor;
  return payloads.map((value, at) => {
    checkPayload(value, `payloads.${at}`);
    const payload = JSON.stringify(value);
    digest = sha256(digest + payload);
    return { payload, digest, cells: cells?.[at] ? JSON.stringify(cells[at]) : '' };
  });
}

/** How many of the rows the batch has. @throws QuorateError if they reach its last one, and the list is another. */
function knownCount({ id, submitted, input }: StoredBatch, cursor: Cursor, rows: readonly Row[]): number {
  const known = submitted - cursor.sent;
  if (known > rows.length) return rows.length;
  if (known >= 0 && (rows[known - 1] ?? cursor).digest === input?.digest) return known;
  throw new QuorateError(failure('id_conflict', `the first ${submitted} rows of this list differ from those that batch ${id} has`));
}

/** Only the first submission sets the start, because a command with `--at 22:00` means another date on the next day. */
function firstStartTs(node: Submitter['node'], id: string, task: RowsRequest['task']): number | undefined {
  if (task.startAt === undefined) return undefined;
  // Throws if no task may start then.
  submissionFor(node, { ...task, id, payload: null, prompt: undefined }, undefined);
  return Date.parse(task.startAt);
}

/** How many rows fit. It waits for room for many, so that they form a run. @throws QuorateError if none. */
async function roomFor({ node, by, waitMs, signal }: Submitter, model: Submission, offered: number): Promise<number> {
  const wanted = Math.min(offered, maxRowsLike(model));
  const queue = node.state().queues.get(queueOfRows(node.state(), model));
  if (queue === undefined || wanted === 0) return wanted;
  const { maxWaiting, intake } = queue.settings;
  const room = (): number =>
    Math.min(maxWaiting - node.state().tasks.of(queue.name).waiting, intake ? tokensIn(intake, queue.intakeUs, node.logTs()) : Infinity);
  const count = Math.min(wanted, Math.ceil(maxWaiting / 2), intake ? burstOf(intake) : Infinity);
  if (room() < count && waitMs > 0) await node.waitForRoom({ queue: queue.name, count, by, waitMs, signal });
  throwIfRefused(lackInQueue({ tasks: node.state().tasks, ts: node.logTs() }, queue, 1));
  return Math.min(wanted, room());
}
