import { failedWith } from '../../client/answers.ts';
import { FatalTaskError } from '../../client/index.ts';
import { familyOf, isSamePlace } from '../../contract/coding/repository.ts';
import { messageOf } from '../../core/errors.ts';
import type { Execution } from '../../executor/execution/execution.ts';
import { unavailable } from '../../executor/execution/unavailable.ts';
import type { Repository } from '../git/repository.ts';
import { unlessPaused } from './run-step.ts';

export interface BoundTask {
  /** The commit of the task's source. */
  readonly commit: string;
  readonly race?: string | undefined;
}

/**
 * Has the cluster bind the task to a repository. If that is another repository than this one, the execution ends with
 * a wait, after which a worker of that repository gets the task.
 */
export async function bindToRepository(execution: Execution, repository: Repository): Promise<BoundTask> {
  const { task, context, host, note, ended: signal } = execution;
  const offer = await repository.head();
  const bind = (id: string) =>
    host.client.sources.bind(task.id, { fence: context.fence, offer: { ...offer, repository: id } }, { signal }).catch((error: unknown) => {
      throw failedWith(error, 'invalid_argument') ? new FatalTaskError(messageOf(error)) : error;
    });
  let binding = await bind(offer.repository);
  if (binding.outcome !== 'here' && repository.ids.includes(binding.source.repository)) {
    const { repository: id, name } = binding.source;
    // The id of a family brings its tasks to the workers of all forks.
    if (id === familyOf(id) && !isSamePlace(name, offer.name))
      throw unavailable(task, `the task is for ${name}, and this is ${offer.name}`);
    binding = await bind(id);
  }
  if (binding.outcome === 'unserved') throw unavailable(task, `the task is for ${binding.source.name}, and this is ${offer.name}`);
  if (binding.outcome === 'elsewhere') {
    note(`it is left to the workers of ${binding.source.name}`);
    await unlessPaused(execution, () => context.sleep(`to-repository-${context.fence}`, 1));
  }
  return { commit: binding.source.commit ?? offer.commit, race: binding.race };
}
