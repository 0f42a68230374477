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
import { RowChecker } from '../invariants/tables/row-checker.ts';
import { hold } from '../violation.ts';
import { StateDriver } from './state-driver.ts';

const agent = agentId('clerk');
const table = taskId('table');
const list = taskId('list');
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
  const driver = new StateDriver(random, { maxTerminal: 1, maxPurgedIds: 1 });
  const { state } = driver;
  driver.send({ op: 'PutQueue', queue: 'default', patch: '{"dead":{"keep":1}}', paused: undefined, who: undefined, reason: undefined });
  const checkers = [new RowChecker(table), new RowChecker(list)];
  const failed: Failed = new Map();
  const repeatable: Command[] = [];
  driver.send({ ...registrationOf(agent), concurrency: 8, capabilities: ['job', ...instructionCapabilities] });
  driver.onAccepted = (command, events) => {
    if (command.op === 'PutBatchBudget') checkers.find(({ id }) => id === command.batch)?.onBudget(command.budget['usd'] ?? Infinity);
    for (const checker of checkers) checker.take(events, command.op === 'RetryTask' || command.op === 'ReviveRows', state);
    if (command.op === 'SubmitRows') checkers.find(({ id }) => id === table)?.onSubmitted(command, state);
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
    driver.ts += 1000;
    const command = driver.oneIn(6) ? driver.one(repeatable) : driver.oneIn(3) ? drawOrder(driver, failed) : drawWork(driver);
    if (command !== undefined) driver.send(command);
    if (step % 30 === 0) beginRoundTrip(state)();
  }
}

function drawOrder(driver: StateDriver, failed: Failed): Command {
  const { batches, tasks, index } = driver.state;
  const batch = driver.pick([table, list]);
  const { submitted = 0, closings = 0, revivals = 0, isPaused = false } = batches.get(batch) ?? {};
  const rows = [...failed.values()]
    .filter(({ task }) => task.startsWith(batch) && tasks.get(task) === undefined)
    .slice(0, 1 + driver.below(2));
  if (rows.length > 0 && driver.oneIn(2))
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
  if (limit === undefined ? driver.oneIn(4) : spent >= limit)
    return { op: 'PutBatchBudget', batch, budget: { usd: spent + 1 + driver.below(15) } };
  if (isPaused || driver.oneIn(6)) return { op: 'SteerBatch', batch, change: isPaused ? 'resume' : driver.pick(['pause', 'close']) };
  if (tasks.live > 3) return { op: driver.pick(['CancelTask', 'RetryTask']), task: driver.pick([...tasks]).id };
  if (batch === table) {
    const plain = rowsLike(job(table, { type: 'row', ...instructions }), submitted, 1 + driver.below(3), closings);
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
    options: { batch, title: driver.maybe(2, name) },
  });
  return { op: 'SubmitTasks', tasks: ['b', 'a'].map(whole) };
}

function drawWork(driver: StateDriver): Command {
  const { tasks, registry } = driver.state;
  const one = driver.one(tasks.held());
  if (one === undefined) {
    const generation = registry.get(agent)?.generation ?? 0;
    return { op: 'AssignTasks', assignments: Array.from(tasks, ({ id }) => ({ task: id, agent, generation })) };
  }
  const report = { task: one.id, fence: one.fence, usage: { usd: 1 + driver.below(5) } };
  if (driver.oneIn(6)) return { op: 'ReportUsage', ...report };
  return driver.oneIn(3)
    ? { op: 'FailTask', ...report, error: 'broken', retryable: false }
    : { op: 'CompleteTask', ...report, result: '1', model: modelOf('1') };
}
