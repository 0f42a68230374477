import { agentId } from '../../../src/core/ids.ts';
import { stepLimits, stepsCapability } from '../../../src/core/steps.ts';
import type { Command, CommandOf } from '../../../src/state/commands.ts';
import { batchOfCalls, joinedCalls } from '../../../src/state/joining.ts';
import { closedGates } from '../../../src/tasks/gates/all.ts';
import { isHeld, logbookOf, type Task } from '../../../src/tasks/task.ts';
import { registrationOf } from '../../balance/bare-leader.ts';
import { isWrite } from '../../model/step-model.ts';
import type { Shares } from '../state-driver.ts';
import { endAgent } from '../work-steps.ts';
import { type Mix, tools } from './mix.ts';
import { drawWrite, failInParallel, writeShares } from './writes.ts';

const agents = 3;
/** Answers that are equal, equal in one field, different, and empty. */
const answers = [
  '{"verdict":1,"why":"a"}',
  '{"why":"a","verdict":1}',
  '{"verdict":1,"why":"b"}',
  '{"verdict":2}',
  '{"why":"a"}',
  'null',
  '""',
];
const filler = 'x'.repeat(stepLimits.valueLength - 20);

/** Registers the agents. Returns what they and their leader do. */
export function holderShares(mix: Mix): Shares {
  for (let number = 0; number < agents; number++) register(mix, number);
  const sent: Command[] = [];
  const send = (command: Command): void => {
    sent.push(command);
    mix.send(command);
  };
  const withHeld = (step: (task: Task) => void) => (): void => {
    if (mix.one(mix.state.tasks.held()) === undefined) offer(mix);
    const task = mix.one(mix.state.tasks.held());
    if (task !== undefined) step(task);
    else if (mix.oneIn(2)) mix.passTime();
  };
  // The answer was lost, or the worker was frozen.
  const repeat = (): void => {
    const command = mix.one(sent.slice(-4));
    if (command !== undefined) mix.send(command);
  };
  const writes = writeShares(mix);
  const act = (task: Task): void => {
    const isWriter =
      writes.length > 0 && !task.requires.includes('person') && mix.below(3 + mix.flatness * (task.extras?.parent?.level ?? 0)) < 2;
    if (isWriter)
      for (let left = 1 + mix.below(3); left > 0 && isHeld(task.state); left--) send(drawWrite(mix, task.id, task.fence, writes));
    if (!isWriter || mix.oneIn(isHeld(task.state) ? 4 : 16)) send(drawReport(mix, task));
  };
  return [
    [20, withHeld(act)],
    [6, () => offer(mix)],
    [2, repeat],
    [
      1,
      () =>
        sendTogether(mix, (task) =>
          writes.length > 0 && mix.oneIn(2) ? drawWrite(mix, task.id, task.fence, writes) : drawReport(mix, task),
        ),
    ],
    [1 + mix.share('timeouts', 4), withHeld(({ id, fence }) => mix.send({ op: 'StartTask', task: id, fence }))],
    [mix.share('steps', 1), withHeld((task) => failInParallel(mix, task))],
    [mix.share('losses', 3), withHeld((task) => lose(mix, task))],
    [mix.share('losses', 1) + mix.share('seats', 1), () => endAgent(mix, agents)],
    [mix.share('losses', 2) + mix.share('seats', 2) + mix.share('handovers', 1), () => register(mix, mix.below(agents))],
    [mix.share('rests', 2), () => mix.send({ op: 'WakeAgent', agent: agentId(`hand-${mix.below(agents)}`) })],
    [mix.share('large results', 3), () => finishChildren(mix)],
    [mix.share('handovers', 1), withHeld((task) => returnOften(mix, task))],
  ];
}

function register(mix: Mix, number: number): void {
  // An agent of a release without steps may get a task that is handed over.
  const steps = mix.option('handovers', [], 6) ?? [stepsCapability];
  mix.send({
    ...registrationOf(agentId(`hand-${number}`)),
    capabilities: ['job', 'person', ...steps, ...tools.filter((_, at) => at === number || mix.oneIn(2))],
    swarms: ['crew'],
    concurrency: 1 + mix.below(3),
    ahead: mix.maybe(2, 2),
    account: mix.option('rests', 'team', 2),
    ...mix.option('seats', { group: 'db', role: mix.pick(['primary', 'backup']) }, 1 + number),
  });
}

/** Offers the pending tasks to one agent after the other, so that `apply` has to choose. */
function offer(mix: Mix): void {
  const pending = [...mix.state.tasks].filter(
    ({ state, requires }) => state === 'pending' && (!requires.includes('person') || mix.oneIn(4)),
  );
  const all = [...mix.state.registry.all()];
  const first = mix.below(agents);
  const assignments = [...all.slice(first), ...all.slice(0, first)].flatMap(({ id: agent, generation }) =>
    pending.map(({ id: task }) => ({ task, agent, generation })),
  );
  // The model judges closed gates after every command, so most offers that would start nothing are left out.
  const mayStart = pending.some((task) => all.some((agent) => closedGates(mix.state, task, agent, mix.ts).length === 0));
  if (mayStart || (assignments.length > 0 && mix.oneIn(6))) mix.send({ op: 'AssignTasks', assignments, nodes: ['n1'] });
}

function drawReport(mix: Mix, task: Task): Command {
  const held = { task: task.id, fence: task.fence - Number(mix.oneIn(20)) };
  const report = { ...held, usage: mix.drawUsage() };
  const draw = mix.below(12);
  if (mix.oneIn(task.state === 'cancelling' ? 2 : 30)) return { op: 'CancelAck', ...held };
  if (draw < 3 + mix.share('retries', 1) + mix.share('revivals', 1))
    return { op: 'FailTask', ...report, error: `error ${mix.state.index}`, stack: mix.maybe(2, 'at work'), retryable: mix.oneIn(2) };
  if (draw === 11) return { op: 'ReportUsage', ...held, usage: report.usage ?? {} };
  if (draw < 10 - mix.share('rests', 1) - mix.share('handovers', 1)) return completion(mix, task, report);
  const rest = { reason: 'limit', forMs: mix.oneIn(4) ? undefined : mix.pick([0, 1500, 60_000]), scope: mix.maybe(3, 'agent' as const) };
  const to = mix.option('handovers', mix.pick([stepsCapability, 'codex', `agent:hand-${mix.below(agents)}`]), 2);
  return { op: 'ReleaseTask', ...report, to, begun: mix.maybe(6, false), rest: mix.option('rests', rest, 2) };
}

function completion(mix: Mix, task: Task, report: Pick<CommandOf<'CompleteTask'>, 'task' | 'fence' | 'usage'>): CommandOf<'CompleteTask'> {
  const parent = task.extras?.parent && mix.state.tasks.get(task.extras.parent.id);
  const isLarge = mix.has('large results') && parent !== undefined && parent.extras?.race === undefined;
  const length = isLarge ? mix.pick([0, filler.length / 2, filler.length, filler.length]) : 0;
  const text = `"${task.id}${filler.slice(0, logbookOf(parent ?? task).children.length > 8 && isLarge ? filler.length - 10 : length * 0.99)}"`;
  const result = parent?.extras?.agree === undefined ? text : mix.pick(mix.oneIn(2) ? answers : answers.slice(0, 3));
  return { op: 'CompleteTask', ...report, result, model: mix.maybe(4, mix.pick(['small', 'large'])) };
}

/** Completes all children that can start, so that joins of many come to an end. */
function finishChildren(mix: Mix): void {
  for (let rounds = 4; rounds > 0; rounds--) {
    offer(mix);
    const children = [...mix.state.tasks.held()].filter(({ extras }) => extras?.parent !== undefined);
    if (children.length === 0) return;
    for (const task of children) mix.send(completion(mix, task, { task: task.id, fence: task.fence }));
  }
}

/** Joins the commands of all holders, as a client does. */
function sendTogether(mix: Mix, draw: (task: Task) => Command): void {
  const commands = [...mix.state.tasks.held()].filter(({ requires }) => !requires.includes('person')).map(draw);
  const calls = commands.flatMap((command) =>
    command.op === 'CompleteTask' || command.op === 'ReleaseTask' || isWrite(command) ? { command, idempotencyKey: undefined } : [],
  );
  for (const group of joinedCalls(calls)) if (group.length > 1) mix.send(batchOfCalls(group));
}

function lose(mix: Mix, { id: task, fence }: Task): void {
  if (!mix.oneIn(4)) mix.send({ op: 'StartTask', task, fence });
  mix.send({ op: 'ExpireLeases', leases: [{ task, fence }] });
}

/** An agent begins a task and returns it, until returns are no longer free. */
function returnOften(mix: Mix, task: Task): void {
  const agent = task.agent && mix.state.registry.get(task.agent);
  if (agent === undefined) return;
  for (let left = 4; left > 0; left--) {
    const held = { task: task.id, fence: task.fence };
    if (!mix.oneIn(4)) mix.send({ op: 'StartTask', ...held });
    mix.send({ op: 'ReleaseTask', ...held });
    mix.send({ op: 'TakeTask', task: task.id, agent: agent.id, generation: agent.generation });
  }
}
