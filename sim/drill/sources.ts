import { agentId, taskId } from '../../src/core/ids.ts';
import { repositoryAmong, repositoryCapability, type TaskSource } from '../../src/core/source.ts';
import { stepsCapability } from '../../src/core/steps.ts';
import type { Command } from '../../src/state/commands.ts';
import { registrationOf } from '../balance/bare-leader.ts';
import { job } from '../clients/work/tenants.ts';
import { checkIndexes } from '../invariants/tables/indexes.ts';
import { beginRoundTrip } from '../invariants/tables/round-trip.ts';
import { SourceBook } from '../invariants/tables/source-book.ts';
import type { Bench } from './bench.ts';
import { rowsLike } from './rows.ts';

const batch = taskId('night');
/** Each has one worker, whose id is the repository's. */
const repositories = ['shop', 'blog'];

/** The `HEAD` of a checkout is another one at each look. */
const headOf = (bench: Bench, repository: string): TaskSource => ({
  repository,
  name: repository,
  commit: `${bench.state.index}`.padStart(40, '0'),
});

const registration = (repository: string): Command => ({
  ...registrationOf(agentId(repository)),
  concurrency: 8,
  capabilities: ['job', stepsCapability, repositoryCapability({ repository })],
});

/** Workers of two repositories come and go, and take the rows of a batch from one of them, a third, or none. */
export function drillSources(bench: Bench, steps: number): void {
  const { state } = bench;
  const source = bench.oneIn(4) ? undefined : { ...headOf(bench, bench.pick([...repositories, 'scripts'])), hadWorkers: bench.oneIn(4) };
  for (const repository of repositories) bench.send(registration(repository));
  bench.send(rowsLike({ ...job(batch, { type: 'fix' }), options: source && { source } }, 0, 12));
  const book = new SourceBook(batch, source);
  bench.onAccepted = (command) => book.take(command, state);
  for (let step = 0; step < steps; step++) bench.send(bench.oneIn(6) ? drawOrder(bench) : drawWork(bench));
  checkIndexes(state, bench.random);
  beginRoundTrip(state)();
}

function drawOrder(bench: Bench): Command {
  const repository = bench.pick(repositories);
  const agent = bench.state.registry.get(agentId(repository));
  if (agent === undefined) return registration(repository);
  if (bench.oneIn(3)) return { op: 'DeregisterAgent', agent: agent.id, generation: agent.generation };
  if (bench.oneIn(3)) return { op: 'SteerBatch', batch, change: 'resume' };
  return { op: 'MoveSource', of: 'batch', id: batch, to: bench.maybe(2, headOf(bench, repository)) };
}

function drawWork(bench: Bench): Command {
  const { tasks, registry, batches } = bench.state;
  const task = bench.one(tasks.held());
  if (task?.agent === undefined || bench.oneIn(5)) {
    const agent = agentId(bench.pick(repositories));
    return {
      op: 'AssignTasks',
      assignments: [{ task: bench.pick([...tasks]).id, agent, generation: registry.get(agent)?.generation ?? 0 }],
    };
  }
  const [held, offer] = [{ task: task.id, fence: task.fence }, headOf(bench, task.agent)];
  const bound = repositoryAmong(task.requires);
  if (bound === undefined || bench.oneIn(4)) return { op: 'BindTask', ...held, offer, adopt: bench.oneIn(2) };
  if (bound !== offer.repository || bench.oneIn(2)) return { op: 'ReleaseTask', ...held };
  return { op: 'ReportBaseFailure', ...held, commit: bench.maybe(4, offer.commit) ?? batches.get(batch)?.source?.commit ?? offer.commit };
}
