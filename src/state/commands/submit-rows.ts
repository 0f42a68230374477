import { defined } from '../../core/assert.ts';
import type { AgentId } from '../../core/ids.ts';
import { instructionsIn } from '../../core/instructions.ts';
import { versionWith } from '../../core/state-rules.ts';
import { newBudget } from '../../tasks/batches.ts';
import { idOfRow } from '../../tasks/rows.ts';
import { maxTasksPerCommand } from '../../tasks/task.ts';
import { noteModel, purgeAfterEnds, succeedByReuse } from '../../tasks/transitions.ts';
import { admit, routeOf } from '../admission.ts';
import { inputBounds, maxAfterInCommand, maxCellsLength, maxModelLength, maxNameLength, maxResultLength, raceBounds } from '../bounds.ts';
import { command } from '../command.ts';
import { list, name, optional, since, text, texts, type ValuesOf, where, whole } from '../field.ts';
import { flawOfTasks } from '../input-rules.ts';
import { arrayOf, json, shape } from '../json-field.ts';
import { type CommandOutcome, done, type ApplyContext, refused } from '../apply-context.ts';
import { inputConflict, lackOfBatchRoom, unknownBatch, withCells } from '../row-rules.ts';
import { dateField } from '../schedules.ts';
import { needsSteps } from '../steps.ts';
import { type Submission, taskFields, usageField } from '../work-fields.ts';

const word = text(1, maxNameLength);
const agreementField = json(
  8192,
  shape({ agreed: arrayOf(1, raceBounds.maxRunners, shape({ capability: word, agent: name<AgentId>() })), pickedBy: optional(word) }),
);

/** `at`: the position among the rows of the command. */
const reusedFields = {
  at: whole(0, maxTasksPerCommand),
  from: taskFields.task,
  result: text(0, maxResultLength),
  agreement: optional(agreementField),
};
export type ReusedAnswer = ValuesOf<typeof reusedFields>;

const fields = {
  /** The one task of which each row is a copy. It has the id of the batch. */
  tasks: where(
    list(1, taskFields),
    ([model]) => model !== undefined && model.task.length <= inputBounds.idLength,
    `expected one task, with an id of at most ${inputBounds.idLength} characters`,
  ),
  columns: texts(inputBounds.columns, 0, inputBounds.columnText),
  total: whole(1, inputBounds.rows),
  startTs: optional(dateField),
  closings: whole(0),
  /** The number of rows before these. */
  after: whole(0, inputBounds.rows),
  rows: list(maxTasksPerCommand, { payload: taskFields.payload, digest: taskFields.digest }),
  /** Of the whole batch. Only its first rows set it. */
  budget: since(7, usageField),
  formats: since(7, texts(inputBounds.columns, 0, inputBounds.formatLength)),
  /** The rows that succeed at once. Their results are copied, because `apply` can't read the history. */
  reused: since(7, list(maxTasksPerCommand, reusedFields)),
  /** The model of each of those answers; empty if it has none. */
  reusedModels: since(versionWith.answeringModels, texts(maxTasksPerCommand, 0, maxModelLength)),
  /** The exact cells of each row; empty if its payload tells them. */
  cells: since(versionWith.exactTables, texts(maxTasksPerCommand, 0, maxCellsLength)),
  trialOf: since(versionWith.exactTables, whole(1, inputBounds.rows)),
};
type Rows = ValuesOf<typeof fields>;

const modelOf = ({ tasks }: Rows): Submission => defined(tasks[0], 'rows have a model');

/**
 * Adds the next rows to a batch: all of them, or none. They count only if they follow its last row. So no row runs
 * twice, even if the state has long forgotten its id.
 */
export const submitRows = command({
  op: 'SubmitRows',
  number: 84,
  since: 6,
  fields,
  growth: 'data',
  subject: (rows) => {
    const { swarm, queue, options } = modelOf(rows);
    return { swarms: [swarm], queues: [queue], tasks: options?.after ?? [] };
  },
  cell: ({ tasks }) => ({ tasks: tasks.flatMap(({ task, options }) => [task, idOfRow(task, 1), ...(options?.after ?? [])]) }),
  sender: 'member',
  streamScope: 'never',
  steps: (given, { rules }) => rules.stepsForOne(modelOf(given)) + given.rows.length * needsSteps,
  check: ({ tasks }) => flawOfTasks(tasks),
  submissions: (rows) => submissionsOf(rows, modelOf(rows)),
  audited: (rows) => ({ taskIds: submissionsOf(rows, modelOf(rows)).map(({ task }) => task) }),
  apply(context, given) {
    const { batches, ts } = context;
    const { columns, formats, total, trialOf, startTs, closings, rows, reused: answers = [] } = given;
    const model = modelOf(given);
    const delayMs = startTs === undefined ? model.delayMs : Math.max(0, startTs - ts);
    const added =
      obstacleOf(context, given) ?? admit(context, submissionsOf(given, { ...model, queue: queueOfRows(context, model), delayMs }));
    if ('ok' in added) return added;
    for (const [k, { at, from, result, agreement }] of answers.entries()) {
      const row = defined(added[at], 'a reused row is new');
      const answeredBy = given.reusedModels?.[k] ?? '';
      if (answeredBy !== '') noteModel(context, row, answeredBy);
      succeedByReuse(context, row, from, result, agreement);
    }
    purgeAfterEnds(context, answers.length);
    const batch = batches.get(model.task);
    if (batch === undefined) return unknownBatch(model.task);
    const digest = rows.at(-1)?.digest ?? batch.input?.digest ?? '';
    const budget = given.after === 0 ? given.budget && newBudget(given.budget) : batch.budget;
    const instructions = instructionsIn(model.options);
    const reused = (batch.input?.reused ?? 0) + answers.length || undefined;
    batches.put({
      ...batch,
      budget,
      input: { terms: model.digest, digest, columns, formats, reused, total, trialOf, startTs, closings, instructions },
    });
    return done;
  },
});

/** The rules are asked once for a batch. */
export const queueOfRows = (tables: Pick<ApplyContext, 'batches' | 'queues' | 'rules' | 'tasks'>, model: Submission): string =>
  tables.batches.get(model.task)?.queue ?? model.queue ?? routeOf(tables, model).queue;

/** How many copies of this task one command may have. */
export const maxRowsLike = ({ options }: Submission): number =>
  Math.min(maxTasksPerCommand, Math.floor(maxAfterInCommand / (options?.after?.length ?? 1)));

function submissionsOf({ after, rows, cells }: Rows, model: Submission) {
  const shared = { ...model, options: { ...model.options, prompt: undefined, answerSchema: undefined, batch: model.task }, row: 0 };
  return rows.map(({ payload, digest }, at) =>
    withCells({ ...shared, task: idOfRow(model.task, after + at + 1), payload, digest, row: after + at + 1 }, cells?.[at]),
  );
}

function obstacleOf(context: ApplyContext, given: Rows): CommandOutcome | undefined {
  const { tasks, batches } = context;
  const { total, closings, after, rows, reused = [] } = given;
  const model = modelOf(given);
  const batch = batches.get(model.task);
  const conflict = batch === undefined ? lackOfBatchRoom(context, 1) : inputConflict(batch, model.digest, total, closings);
  if (conflict !== undefined) return conflict;
  if (after !== (batch?.submitted ?? 0)) return refused('version_mismatch', `row ${after + 1} is not the next one of the batch`);
  const most = Math.min(maxRowsLike(model), total - after);
  if (rows.length > most) return refused('too_large', `${rows.length} rows; the limit is ${most}`);
  if (reused.some(({ at }, k) => at >= rows.length || at <= (reused[k - 1]?.at ?? -1)))
    return refused('invalid_argument', 'reused answers must name rows of the command, in their order');
  if (reused.length > 0 && (model.options?.after ?? model.options?.approval) !== undefined)
    return refused('invalid_argument', "a row that waits for a task or an approval can't reuse an answer");
  const taken = rows.map((_, at) => idOfRow(model.task, after + at + 1)).find((id) => (tasks.get(id) ?? tasks.purged(id)) !== undefined);
  return taken && refused('id_conflict', `the task id ${taken} stands for another task`);
}
