import type { Answer } from '../../src/core/errors.ts';
import { type AgentId, agentId, taskId } from '../../src/core/ids.ts';
import type { HandedTask } from '../../src/replica/work/claims.ts';
import { ttlMs } from '../../src/state/bounds.ts';
import { AnswersAgree } from '../invariants/agreement.ts';
import { type ClientPorts, Connection, type WorkloadCounts } from './clients.ts';
import { ClientContext } from './work/client-context.ts';
import { job } from './work/tenants.ts';

const batch = taskId('ratings');
const capabilities = ['m1', 'm2', 'm3', 'm4'];
/** Only the first agent has m1, and it has m2 too. So it often gets two runners of one race. */
const abilities = [['m1', 'm2'], ['m3', 'm4'], ['m4'], ['m2', 'm3']];

/** Starts agents that answer like models, and a person who asks them for agreement. Returns what stops them. */
export function startModels(ports: ClientPorts, counts: WorkloadCounts, count: number): () => void {
  const context = new ClientContext(new Connection(ports), ports.observer);
  ports.observer.add(new AnswersAgree(batch));
  for (let number = 0; number < count; number++)
    register(context, counts, agentId(`model-${number}`), abilities[number % abilities.length] ?? []);
  context.every(120, () => submit(context));
  context.every(80, () => intervene(context));
  return () => {
    context.isOpen = false;
  };
}

function submit(context: ClientContext): void {
  const race = capabilities.slice(context.below(3));
  const row = job(taskId(`${batch}-${context.tasks.length + 1}`), {
    type: 'rate',
    race,
    agree: race.length > 2 && context.oneIn(4) ? 3 : 2,
    agreeOn: context.oneIn(3) ? undefined : ['score', 'range'],
    maxAttempts: 1 + context.below(2),
    deadlineMs: context.oneIn(10) ? 500 : undefined,
    budget: context.oneIn(2) ? { usd: context.pick([2, 50]) } : undefined,
  });
  context.tasks.push(row.task);
  context.send({ ...row, options: { ...row.options, batch } });
}

/** Acts on what some node shows, however stale that is. Two people may pick at once, and either may be too early. */
function intervene(context: ClientContext): void {
  const failed = context.recent('dead', 'cancelled', 'expired');
  const race = context.recent('blocked', 'pending');
  if (failed !== undefined && context.oneIn(4)) context.send({ op: 'RetryTask', task: failed.id });
  if (race?.extras?.runners === undefined) return;
  const { runners, budget } = race.extras;
  if (context.oneIn(8)) context.send({ op: 'CancelTask', task: context.pick([race.id, ...runners]) });
  else if (budget !== undefined && context.oneIn(2)) context.send({ op: 'PutTaskBudget', task: race.id, budget: { usd: 50 } });
  else for (const who of ['first', 'second']) context.send({ op: 'PickAnswer', task: race.id, runner: context.pick(runners), who });
}

function register(context: ClientContext, counts: WorkloadCounts, agent: AgentId, own: readonly string[]): void {
  const terms = { capabilities: ['job', ...own], swarms: [], concurrency: 8, weight: 1, labels: {}, role: undefined, group: undefined };
  context.send({ op: 'RegisterAgent', agent, ...terms, ttlMs: ttlMs.max, node: 'n1' }, (result) => {
    if (result?.ok === true && result.value.kind === 'agent') claim(context, counts, agent, result.value.generation);
    else if (context.isOpen) context.within(200, () => register(context, counts, agent, own));
  });
}

function claim(context: ClientContext, counts: WorkloadCounts, agent: AgentId, generation: number): void {
  if (!context.isOpen) return;
  context.within(300, () => claim(context, counts, agent, generation));
  const replica = context.connection.anyReplica();
  if (replica === undefined) return;
  const ask = (done: (answer: Answer<readonly HandedTask[]>) => void): void =>
    void replica.requests.claim({ agent, generation, max: 4, waitMs: 200, types: ['rate'] }, done);
  context.connection.ask(replica, ask, (answer) => {
    for (const task of answer.ok ? answer.value : []) context.within(100, () => report(context, counts, task));
  });
}

function report(context: ClientContext, counts: WorkloadCounts, { taskId: task, fence }: HandedTask): void {
  const end = { task, fence, usage: { usd: 1 } };
  if (context.oneIn(8)) context.send({ op: 'FailTask', ...end, error: 'refused', retryable: context.oneIn(3) });
  else
    context.send({ op: 'CompleteTask', ...end, result: JSON.stringify(drawAnswer(context)) }, (result) => {
      if (result?.ok === true) counts.completions++;
    });
}

/** Equal answers may differ in the order of their keys, at both levels. */
function drawAnswer(context: ClientContext): unknown {
  const score = context.pick([1, 1, 1, 2, '1']);
  const why = context.pick(['rates', 'rates', 'debt']);
  if (context.oneIn(5)) return context.pick([null, { why }, { why }]);
  return context.oneIn(2) ? { score, range: { from: 0, to: 5 }, why } : { why, range: { to: 5, from: 0 }, score };
}
