import { agentId, taskId } from '../../src/core/ids.ts';
import { instructionCapabilities } from '../../src/core/instructions.ts';
import type { Random } from '../../src/core/random.ts';
import type { Command, CommandOf } from '../../src/state/commands.ts';
import { progressOfRow, type Revival, revivalOf } from '../../src/state/revival.ts';
import type { RowProgress } from '../../src/state/row-progress.ts';
import type { Submission } from '../../src/state/work-fields.ts';
import { textsOf } from '../../src/tasks/handed-texts.ts';
import { rowOf } from '../../src/tasks/rows.ts';
import { failedStates } from '../../src/tasks/task.ts';
import { registrationOf } from '../balance/bare-leader.ts';
import { job } from '../clients/work/tenants.ts';
import { beginRoundTrip } from '../invariants/tables/round-trip.ts';
import { RowBook } from '../invariants/tables/row-book.ts';
import { hold } from '../violation.ts';
import { Bench } from './bench.ts';

const agent = agentId('clerk');
const [table, list] = [taskId('table'), taskId('list')];
const instructions = { prompt: 'Rate {{n}}', answerSchema: '{}' };

const cellsOfRow = (row: number): string | undefined => (row % 2 === 0 ? `[{"at":0,"value":${row}.25}]` : undefined);
const modelOf = (result: string): string => `model-${result}`;

/** The failed rows as the history has them, by id. */
type Failed = Map<string, Revival & { readonly progress: RowProgress; readonly cells: string }>;

/** The command that adds so many rows to the batch with the model's id. */
export const rowsLike = (model: Submission, after: number, count: number, closings = 0): CommandOf<'SubmitRows'> => ({
  op: 'SubmitRows',
  tasks: [model],
  columns: ['n'],
  total: 1000,
  startTs: undefined,
  closings,
  after,
  rows: Array.from({ length: count }, (_, at) => ({ payload: `{"n":${after + at + 1}}`, digest: `${after + at + 1}` })),
});

/**
 * Works on a batch of payloads and on one of whole tasks, in a state that soon forgets ended tasks and their ids.
 * Submissions and revivals arrive again much later, as from a second client.
 */
export function drillRows(random: Random, steps: number): void {
  const bench = new Bench(random, { maxTerminal: 1, maxDead: 1, maxPurgedIds: 1 });
  const { state } = bench;
  const books = [new RowBook(table), new RowBook(list)];
  const failed: Failed = new Map();
  const repeatable: Command[] = [];
  bench.send({ ...registrationOf(agent), concurrency: 8, capabilities: ['job', ...instructionCapabilities] });
  bench.onAccepted = (command, events) => {
    if (command.op === 'PutBatchBudget') books.find(({ id }) => id === command.batch)?.onBudget(command.budget['usd'] ?? Infinity);
    for (const book of books) book.take(events, command.op === 'RetryTask' || command.op === 'ReviveRows', state);
    if (command.op === 'SubmitRows') books.find(({ id }) => id === table)?.onSubmitted(command, state);
    if (command.op === 'SubmitRows' || command.op === 'ReviveRows') repeatable.push(command);
    for (const task of state.tasks) {
      const { prompt, answerSchema } = textsOf(task, state);
      const isInstructed = prompt === instructions.prompt && answerSchema === instructions.answerSchema;
      hold(isInstructed === task.id.startsWith(table), 'batches-equal-their-rows', () => `${task.id} has the prompt ${prompt}`);
      const { cells, model } = task.extras ?? {};
      const given = task.id.startsWith(table) ? cellsOfRow(rowOf(task) ?? 0) : undefined;
      hold(cells === given, 'batches-equal-their-rows', () => `${task.id} has the cells ${cells}`);
      hold(model === (task.result && modelOf(task.result)), 'batches-equal-their-rows', () => `${task.id} has the model ${model}`);
      const was = failedStates.find((each) => each === task.state);
      if (was === undefined) failed.delete(task.id);
      else failed.set(task.id, { ...revivalOf(task, was), progress: progressOfRow(task), cells: task.extras?.cells ?? '' });
    }
  };
  for (let step = 1; step <= steps; step++) {
    bench.ts += 1000;
    const command = bench.oneIn(6) ? bench.one(repeatable) : bench.oneIn(3) ? drawOrder(bench, failed) : drawWork(bench);
    if (command !== undefined) bench.send(command);
    if (step % 30 === 0) beginRoundTrip(state)();
  }
}

function drawOrder(bench: Bench, failed: Failed): Command {
  const { batches, tasks, index } = bench.state;
  const batch = bench.pick([table, list]);
  const { submitted = 0, closings = 0, revivals = 0, isPaused = false } = batches.get(batch) ?? {};
  const rows = [...failed.values()]
    .filter(({ task }) => task.startsWith(batch) && tasks.get(task) === undefined)
    .slice(0, 1 + bench.below(2));
  if (rows.length > 0 && bench.oneIn(2))
    return {
      op: 'ReviveRows',
      batch,
      revivals,
      rows,
      progress: rows.map(({ progress }) => progress),
      cells: rows.map(({ cells }) => cells),
    };
  const spent = (batches.get(batch)?.usage.get('usd') ?? 0) / 1e6;
  const limit = batches.get(batch)?.budget?.limits['usd'];
  if (limit === undefined ? bench.oneIn(4) : spent >= limit)
    return { op: 'PutBatchBudget', batch, budget: { usd: spent + 1 + bench.below(15) } };
  if (isPaused || bench.oneIn(6)) return { op: 'SteerBatch', batch, change: isPaused ? 'resume' : bench.pick(['pause', 'close']) };
  if (tasks.live > 3) return { op: bench.pick(['CancelTask', 'RetryTask']), task: bench.pick([...tasks]).id };
  if (batch === table) {
    const plain = rowsLike(job(table, { type: 'row', ...instructions }), submitted, 1 + bench.below(3), closings);
    const command = { ...plain, cells: plain.rows.map((_, at) => cellsOfRow(submitted + at + 1) ?? ''), trialOf: 2000 };
    return command.rows.length === 3 && index % 2 === 0
      ? {
          ...command,
          formats: ['0'],
          reusedModels: [modelOf('7')],
          reused: [{ at: 1, from: taskId('earlier-7'), result: '7', agreement: undefined }],
        }
      : command;
  }
  const whole = (name: string) => ({
    ...job(taskId(`${list}.${index}${name}`), { type: 'row' }),
    options: { batch, title: bench.maybe(2, name) },
  });
  return { op: 'SubmitTasks', tasks: ['b', 'a'].map(whole) };
}

function drawWork(bench: Bench): Command {
  const { tasks, registry } = bench.state;
  const one = bench.one(tasks.held());
  if (one === undefined) {
    const generation = registry.get(agent)?.generation ?? 0;
    return { op: 'AssignTasks', assignments: Array.from(tasks, ({ id }) => ({ task: id, agent, generation })) };
  }
  const report = { task: one.id, fence: one.fence, usage: { usd: 1 + bench.below(5) } };
  if (bench.oneIn(6)) return { op: 'ReportUsage', ...report };
  return bench.oneIn(3)
    ? { op: 'FailTask', ...report, error: 'broken', retryable: false }
    : { op: 'CompleteTask', ...report, result: '1', model: modelOf('1') };
}
