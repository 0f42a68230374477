import { type AgentId, agentId, taskId } from '../../src/core/ids.ts';
import type { Answer } from '../../src/core/errors.ts';
import type { HandedTask } from '../../src/replica/work/claims.ts';
import { ttlMs } from '../../src/state/bounds.ts';
import { AnswersAgree } from '../invariants/agreement.ts';
import { type ClientPorts, Connection, type WorkloadCounts } from './clients.ts';
import { Office } from './work/office.ts';
import { job } from './work/tenants.ts';

const batch = taskId('ratings');
const capabilities = ['m1', 'm2', 'm3', 'm4'];
/** Only the first agent has m1, and it has m2 too. So it often gets two runners of one race. */
const abilities = [['m1', 'm2'], ['m3', 'm4'], ['m4'], ['m2', 'm3']];

/** Starts agents that answer like models, and a person who asks them for agreement. Returns what stops them. */
export function startModels(ports: ClientPorts, counts: WorkloadCounts, count: number): () => void {
  const office = new Office(new Connection(ports), ports.observer);
  ports.observer.add(new AnswersAgree(batch));
  for (let number = 0; number < count; number++)
    register(office, counts, agentId(`model-${number}`), abilities[number % abilities.length] ?? []);
  office.every(120, () => submit(office));
  office.every(80, () => intervene(office));
  return () => {
    office.isOpen = false;
  };
}

function submit(office: Office): void {
  const race = capabilities.slice(office.below(3));
  const row = job(taskId(`${batch}-${office.tasks.length + 1}`), {
    type: 'rate',
    race,
    agree: race.length > 2 && office.oneIn(4) ? 3 : 2,
    agreeOn: office.oneIn(3) ? undefined : ['score', 'range'],
    maxAttempts: 1 + office.below(2),
    deadlineMs: office.oneIn(10) ? 500 : undefined,
    budget: office.oneIn(2) ? { usd: office.pick([2, 50]) } : undefined,
  });
  office.tasks.push(row.task);
  office.send({ ...row, options: { ...row.options, batch } });
}

/** Acts on what some node shows, however stale that is. Two people may pick at once, and either may be too early. */
function intervene(office: Office): void {
  const [failed, race] = [office.recent('dead', 'cancelled', 'expired'), office.recent('blocked', 'pending')];
  if (failed !== undefined && office.oneIn(4)) office.send({ op: 'RetryTask', task: failed.id });
  if (race?.extras?.runners === undefined) return;
  const { runners, budget } = race.extras;
  if (office.oneIn(8)) office.send({ op: 'CancelTask', task: office.pick([race.id, ...runners]) });
  else if (budget !== undefined && office.oneIn(2)) office.send({ op: 'PutTaskBudget', task: race.id, budget: { usd: 50 } });
  else for (const who of ['first', 'second']) office.send({ op: 'PickAnswer', task: race.id, runner: office.pick(runners), who });
}

function register(office: Office, counts: WorkloadCounts, agent: AgentId, own: readonly string[]): void {
  const terms = { capabilities: ['job', ...own], swarms: [], concurrency: 8, weight: 1, labels: {}, role: undefined, group: undefined };
  office.send({ op: 'RegisterAgent', agent, ...terms, ttlMs: ttlMs.max, node: 'n1' }, (result) => {
    if (result?.ok === true && result.value.kind === 'agent') claim(office, counts, agent, result.value.generation);
    else if (office.isOpen) office.within(200, () => register(office, counts, agent, own));
  });
}

function claim(office: Office, counts: WorkloadCounts, agent: AgentId, generation: number): void {
  if (!office.isOpen) return;
  office.within(300, () => claim(office, counts, agent, generation));
  const replica = office.connection.anyReplica();
  if (replica === undefined) return;
  const ask = (done: (answer: Answer<readonly HandedTask[]>) => void): void =>
    void replica.requests.claim({ agent, generation, max: 4, waitMs: 200, types: ['rate'] }, done);
  office.connection.ask(replica, ask, (answer) => {
    for (const task of answer.ok ? answer.value : []) office.within(100, () => report(office, counts, task));
  });
}

function report(office: Office, counts: WorkloadCounts, { taskId: task, fence }: HandedTask): void {
  const end = { task, fence, usage: { usd: 1 } };
  if (office.oneIn(8)) office.send({ op: 'FailTask', ...end, error: 'refused', retryable: office.oneIn(3) });
  else
    office.send({ op: 'CompleteTask', ...end, result: JSON.stringify(drawAnswer(office)) }, (result) => {
      if (result?.ok === true) counts.completions++;
    });
}

/** Equal answers may differ in the order of their keys, at both levels. */
function drawAnswer(office: Office): unknown {
  const [score, why] = [office.pick([1, 1, 1, 2, '1']), office.pick(['rates', 'rates', 'debt'])];
  if (office.oneIn(5)) return office.pick([null, { why }, { why }]);
  return office.oneIn(2) ? { score, range: { from: 0, to: 5 }, why } : { why, range: { to: 5, from: 0 }, score };
}
