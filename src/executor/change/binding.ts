import { familyOf, isSamePlace } from '../../contract/repository.ts';
import type { Execution } from '../execution/execution.ts';
import { unavailable } from '../execution/unavailable.ts';
import type { Repository } from '../git/repository.ts';
import { unlessPaused } from './run-step.ts';

/** Time for a worker that was started together with the submission to register. */
const registrationMs = 5000;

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
  const bind = (adopt: boolean, id = offer.repository) =>
    host.client.sources.bind(task.id, { fence: context.fence, offer: { ...offer, repository: id }, adopt }, { signal });
  const wait = (name: string, ms: number): Promise<void> => unlessPaused(execution, () => context.sleep(name, ms));
  let binding = await bind(false);
  if (binding !== undefined && binding.outcome !== 'here' && repository.ids.includes(binding.source.repository)) {
    const { repository: id, name } = binding.source;
    // The id of a family brings its tasks to the workers of all forks.
    if (id === familyOf(id) && !isSamePlace(name, offer.name))
      throw unavailable(task, `the task is for ${name}, and this is ${offer.name}`);
    binding = await bind(false, id);
  }
  if (binding?.outcome === 'unserved') {
    await wait('find-repository', registrationMs);
    const submittedIn = binding.source.name;
    binding = await bind(true);
    if (binding?.outcome === 'here')
      note(`warning: it was submitted in ${submittedIn}, where no worker takes it, so it changes ${offer.name}`);
  }
  if (binding?.outcome === 'elsewhere') {
    note(`it is left to the workers of ${binding.source.name}`);
    await wait(`to-repository-${context.fence}`, 1);
  }
  return { commit: binding?.source.commit ?? offer.commit, race: binding?.race };
}
