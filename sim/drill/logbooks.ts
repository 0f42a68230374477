import { taskId } from '../../src/core/ids.ts';
import { stepsCapability } from '../../src/core/steps.ts';
import type { CommandOf } from '../../src/state/commands.ts';
import { batchOfCalls, joinedCalls } from '../../src/state/joining.ts';
import { isTerminal, logbookOf, type Task } from '../../src/tasks/task.ts';
import { put } from '../clients/work/steering.ts';
import { queues } from '../clients/work/tenants.ts';
import type { Write } from '../invariants/steps/diaries.ts';
import type { Bench } from './bench.ts';
import { drawAgent, drawTask } from './work-steps.ts';

const signals = ['packed', 'lost'];
const agents = 4;
/** So rare are the options of tasks that most families come to an end. */
const rarity = 12;

/** Holders that save steps, wait and spawn, and the people who signal, pay and retry. Each kind has its share. */
export function logbookMix(bench: Bench): readonly (readonly [share: number, step: () => void])[] {
  const sent: Write[] = [];
  const write = (): void => {
    const task = bench.one(bench.state.tasks.held());
    if (task === undefined) return;
    if (task.extras?.parent !== undefined && bench.oneIn(2)) return finish(bench, task);
    for (let left = bench.below(3); left >= 0; left--) {
      const command = drawWrite(bench, task);
      sent.push(command);
      for (let copies = bench.oneIn(5) ? 2 : 1; copies > 0; copies--) bench.send(command);
    }
    if (logbookOf(task).children.length > 0 && bench.oneIn(3))
      bench.send({ op: 'FailTask', task: task.id, fence: task.fence, error: 'broken', retryable: false });
  };
  // The answer was lost, or the worker was frozen.
  const repeat = (): void => {
    const command = bench.one(sent.slice(-4));
    if (command !== undefined) bench.send(command);
  };
  return [
    [14, write],
    [3, repeat],
    [2, () => writeTogether(bench)],
    [3, () => signal(bench)],
    [2, () => submitRoot(bench)],
    [2, () => changeBudget(bench)],
    [2, () => retry(bench)],
    [1, () => cancel(bench)],
    [1, () => failInParallel(bench)],
    [2, () => register(bench)],
    [1, () => put(bench, bench.pick(queues), { maxWaiting: bench.pick([4, 40, 40]) })],
  ];
}

/** One agent of five is of a release without steps. */
function register(bench: Bench): void {
  const agent = drawAgent(bench, agents);
  bench.send(bench.oneIn(5) ? agent : { ...agent, capabilities: [...agent.capabilities, stepsCapability] });
}

function submitRoot(bench: Bench): void {
  const root = drawTask(bench, taskId(`root-${bench.state.index}`), rarity / 2);
  bench.send({ ...root, options: { ...root.options, budget: bench.maybe(2, { usd: (1 + bench.below(6)) / 4 }) } });
}

function finish(bench: Bench, { id: task, fence }: Task): void {
  // That requirement must stay once the task has steps, although others of a release don't.
  if (bench.oneIn(6)) bench.send({ op: 'ReleaseTask', task, fence, to: stepsCapability });
  else bench.send({ op: 'CompleteTask', task, fence, result: `"${task}"`, usage: bench.maybe(2, { usd: 0.25 }) });
}

function writeTogether(bench: Bench): void {
  const op = bench.pick(['SaveStep', 'WaitTask']);
  const commands = [...bench.state.tasks.held()].map((task) => drawWrite(bench, task)).filter((command) => command.op === op);
  for (const group of joinedCalls(commands.map((command) => ({ command, idempotencyKey: undefined }))))
    if (group.length > 1) bench.send(batchOfCalls(group));
}

/** At times its name is taken, or its fence is old. */
function drawWrite(bench: Bench, task: Task): Write {
  const { steps } = logbookOf(task);
  const { index } = bench.state;
  const usage = bench.maybe(3, { [bench.pick(['usd', 'USD'])]: bench.below(4) / 4 });
  const held = { task: task.id, fence: task.fence - Number(bench.oneIn(12)), usage };
  const name = bench.maybe(12, bench.one(steps)?.name) ?? `step ${steps.length}`;
  const spawns = steps.filter(({ kind }) => kind === 'spawn').map((step) => step.name);
  const wait = { op: 'WaitTask', ...held, name, ms: bench.maybe(2, bench.below(3) * 1000) } as const;
  const kind =
    steps.at(-1)?.kind === 'spawn' && !bench.oneIn(3)
      ? 'join'
      : bench.pick(['run', 'run', 'save', 'spawn', 'spawn', 'sleep', 'signal', 'join', 'fail', 'cleanup', 'cleanup']);
  switch (kind) {
    case 'run':
      return {
        op: 'SaveStep',
        ...held,
        name,
        value: `${index}`,
        error: bench.maybe(3, 'declined'),
        ms: 1,
        seen: bench.maybe(2, bench.below(steps.length + 1)),
      };
    case 'fail':
      return { op: 'FailStep', ...held, name, attempt: 1 + bench.below(3), error: 'busy' };
    case 'cleanup': {
      const withdrawn = bench.maybe(2, bench.one(logbookOf(task).cleanUps)?.step);
      const { op: _op, ...undo } = drawTask(bench, taskId(`undo-${index}-${task.fence}`), rarity);
      return { op: 'SaveCleanUp', ...held, name: withdrawn ?? name, tasks: withdrawn === undefined ? [undo] : [] };
    }
    case 'save':
      return { op: 'SaveCheckpoint', ...held, value: `${index}`, seq: bench.below(3), stay: bench.oneIn(3) };
    case 'spawn':
      return { op: 'SpawnTasks', ...held, name, detached: bench.oneIn(6), tasks: drawChildren(bench, task) };
    case 'sleep':
      return { ...wait, kind, names: [], ms: bench.below(3) * 700 };
    case 'signal':
      return { ...wait, kind, names: signals.slice(bench.below(2)) };
    case 'join':
      return { ...wait, kind: bench.pick(['join', 'race']), names: spawns.length === 0 ? ['none'] : spawns.slice(-1 - bench.below(2)) };
  }
}

function drawChildren(bench: Bench, { extras }: Task): CommandOf<'SpawnTasks'>['tasks'] {
  return Array.from({ length: bench.below(4) }, (_, at) => {
    const { op: _op, ...child } = drawTask(bench, taskId(`child-${bench.state.index}-${at}`), rarity);
    const key = bench.maybe(4, extras?.key);
    return key === undefined ? child : { ...child, options: { key, inOrder: bench.maybe(2, true) } };
  });
}

/** Signals come early, late, and just with the timeout. */
function signal(bench: Bench): void {
  const task = bench.one([...bench.state.tasks].filter((each) => logbookOf(each).wait?.kind === 'signal' || bench.oneIn(10)));
  if (task === undefined) return;
  bench.ts = Math.max(bench.ts, bench.maybe(2, logbookOf(task).wait?.untilTs) ?? 0);
  bench.send({ op: 'SignalTask', task: task.id, name: bench.pick(signals), value: `${bench.state.index}` });
}

/** Mostly raises it above what is spent. */
function changeBudget(bench: Bench): void {
  const payer = bench.one([...bench.state.tasks].filter(({ extras }) => extras?.charged !== undefined));
  const usd = (payer?.extras?.charged?.get('usd') ?? 0) / 1e6 + bench.below(6) / 2;
  if (payer !== undefined) bench.send({ op: 'PutTaskBudget', task: payer.id, budget: { usd } });
}

/** Three steps begin together. The task dies of those that fail, and a person retries it. */
function failInParallel(bench: Bench): void {
  const task = bench.one(bench.state.tasks.held());
  if (task === undefined) return;
  const [held, seen] = [{ task: task.id, fence: task.fence, usage: undefined }, logbookOf(task).steps.length];
  for (let left = 3; left > 0; left--)
    bench.send({
      op: 'SaveStep',
      ...held,
      name: `branch ${bench.state.index}`,
      value: 'null',
      error: bench.maybe(2, 'declined'),
      ms: 0,
      seen,
    });
  bench.send({ op: 'FailTask', ...held, error: 'declined', retryable: false });
  bench.send({ op: 'RetryTask', task: task.id });
}

function cancel(bench: Bench): void {
  const task = bench.one([...bench.state.tasks].filter((each) => !isTerminal(each.state) && logbookOf(each).cleanUps.length > 0));
  if (task !== undefined) bench.send({ op: 'CancelTask', task: task.id });
}

function retry(bench: Bench): void {
  const task = bench.oneIn(3) ? bench.recent('cancelled', 'expired') : bench.recent('dead');
  if (task !== undefined) bench.send({ op: 'RetryTask', task: task.id, from: bench.maybe(2, bench.one(logbookOf(task).steps)?.name) });
  const waiting = bench.recent('blocked', 'pending', 'retry_wait');
  const step = waiting && bench.one(logbookOf(waiting).steps);
  if (waiting !== undefined && step !== undefined) bench.send({ op: 'RewindTask', task: waiting.id, from: step.name });
}
