import { agentId, taskId } from '../../src/core/ids.ts';
import { repositoryAmong, repositoryCapability, type TaskSource } from '../../src/core/source.ts';
import { stepsCapability } from '../../src/core/steps.ts';
import type { Command } from '../../src/state/commands.ts';
import { registrationOf } from '../balance/bare-leader.ts';
import { job } from '../clients/work/tenants.ts';
import { checkIndexes } from '../invariants/tables/indexes.ts';
import { beginRoundTrip } from '../invariants/tables/round-trip.ts';
import { SourceChecker } from '../invariants/tables/source-checker.ts';
import { rowsLike } from './rows.ts';
import type { StateDriver } from './state-driver.ts';

const batch = taskId('night');
/** Each has one worker, whose id is the repository's. */
const repositories = ['shop', 'blog'];

/** The `HEAD` of a checkout is another one at each look. */
const headOf = (driver: StateDriver, repository: string): TaskSource => ({
  repository,
  name: repository,
  commit: `${driver.state.index}`.padStart(40, '0'),
});

const registration = (repository: string): Command => ({
  ...registrationOf(agentId(repository)),
  concurrency: 8,
  capabilities: ['job', stepsCapability, repositoryCapability({ repository })],
});

/** Workers of two repositories come and go, and take the rows of a batch from one of them, a third, or none. */
export function drillSources(driver: StateDriver, steps: number): void {
  const { state } = driver;
  const source = driver.oneIn(4)
    ? undefined
    : { ...headOf(driver, driver.pick([...repositories, 'scripts'])), hadWorkers: driver.oneIn(4) };
  for (const repository of repositories) driver.send(registration(repository));
  driver.send(rowsLike({ ...job(batch, { type: 'fix' }), options: source && { source } }, 0, 12));
  const checker = new SourceChecker(batch, source);
  driver.onAccepted = (command) => checker.take(command, state);
  for (let step = 0; step < steps; step++) driver.send(driver.oneIn(6) ? drawOrder(driver) : drawWork(driver));
  checkIndexes(state, driver.random);
  beginRoundTrip(state)();
}

function drawOrder(driver: StateDriver): Command {
  const repository = driver.pick(repositories);
  const agent = driver.state.registry.get(agentId(repository));
  if (agent === undefined) return registration(repository);
  if (driver.oneIn(3)) return { op: 'DeregisterAgent', agent: agent.id, generation: agent.generation };
  if (driver.oneIn(3)) return { op: 'SteerBatch', batch, change: 'resume' };
  return { op: 'MoveSource', of: 'batch', id: batch, to: driver.maybe(2, headOf(driver, repository)) };
}

function drawWork(driver: StateDriver): Command {
  const { tasks, registry, batches } = driver.state;
  const task = driver.one(tasks.held());
  if (task?.agent === undefined || driver.oneIn(5)) {
    const agent = agentId(driver.pick(repositories));
    return {
      op: 'AssignTasks',
      assignments: [{ task: driver.pick([...tasks]).id, agent, generation: registry.get(agent)?.generation ?? 0 }],
    };
  }
  const held = { task: task.id, fence: task.fence };
  const offer = headOf(driver, task.agent);
  const bound = repositoryAmong(task.requires);
  if (bound === undefined || driver.oneIn(4)) return { op: 'BindTask', ...held, offer, adopt: driver.oneIn(2) };
  if (bound !== offer.repository || driver.oneIn(2)) return { op: 'ReleaseTask', ...held };
  return { op: 'ReportBaseFailure', ...held, commit: driver.maybe(4, offer.commit) ?? batches.get(batch)?.source?.commit ?? offer.commit };
}
