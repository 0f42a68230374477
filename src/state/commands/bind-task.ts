import { claimsType, isSameRepository, repositoryCapability, type TaskSource } from '../../core/source.ts';
import { versionWith } from '../../core/state-rules.ts';
import { servesQueue } from '../../tasks/gates/agent.ts';
import { ownNeedsOf } from '../../tasks/passing.ts';
import { signatureOf } from '../../tasks/signature.ts';
import { type SourcePlace, sourcePlaceOf, wantedSourceOf } from '../../tasks/sources.ts';
import type { StoredTask } from '../../tasks/stored-task.ts';
import type { StoredSource } from '../../tasks/task-options.ts';
import { done, type ApplyContext } from '../apply-context.ts';
import { command } from '../command.ts';
import { flag } from '../field.ts';
import { holding, isRefusal } from '../holding.ts';
import { writableTask } from '../saving.ts';
import { sourceField } from '../source-fields.ts';

/**
 * A worker that is about to make a task a change offers its repository. Afterwards the task requires the workers of its
 * source, which may be others. A task without a source gets the offer, and so do all rows of its batch. Before
 * version 10, an offer with `adopt` replaces a source that no worker serves.
 */
export const bindTask = command({
  op: 'BindTask',
  number: 120,
  since: 7,
  fields: { ...holding, offer: sourceField, adopt: flag },
  growth: 'little',
  subject: (held) => ({ held: [held] }),
  cell: ({ task }) => ({ name: task }),
  sender: 'member',
  streamScope: 'never',
  steps: 'usual',
  check: 'none',
  apply(context, { offer, adopt, ...held }) {
    const task = writableTask(context, held);
    if (isRefusal(task)) return task;
    const place = sourcePlaceOf(context, task);
    const wanted = wantedSourceOf(context, task);
    const boundIndex = wanted?.boundIndex ?? context.index;
    if (wanted === undefined || isSameRepository(wanted, offer)) {
      keep(context, place, { ...wanted, ...offer, commit: wanted?.commit ?? offer.commit, boundIndex });
      bindToHolder(context, task, offer);
    } else if (context.version >= versionWith.changesStayInRepository || isSettled(place) || isServed(context, place.owner, wanted)) {
      keep(context, place, { ...wanted, boundIndex });
      addNeed(context, task, repositoryCapability(wanted));
    } else if (adopt) {
      keep(context, hasEqualRows(place) ? place : { ...place, batch: undefined }, { ...offer, boundIndex: context.index });
      bindToHolder(context, task, offer);
    }
    return done;
  },
});

/** The rows of a batch of whole tasks may each ask for other workers, and so for other repositories. */
const hasEqualRows = ({ batch }: SourcePlace): boolean => batch?.input !== undefined;

/** Once work has begun in a repository, the rest waits for that repository's workers, even if all of them have left. */
const isSettled = (place: SourcePlace): boolean =>
  place.source?.boundIndex !== undefined && (place.batch === undefined || hasEqualRows(place));

/** Whether an agent of the repository could take the task, now or once the agent is back. */
function isServed({ registry }: ApplyContext, task: StoredTask, source: StoredSource): boolean {
  const [registered] = registry.query({ all: [repositoryCapability(source)], any: [], none: [], swarm: undefined }, undefined);
  if (registered === undefined) return source.hadWorkers === true;
  const all = [...ownNeedsOf(task), repositoryCapability(source)];
  for (const agent of registry.query({ all, any: [], none: [], swarm: task.swarm }, undefined))
    if (servesQueue(agent, task.queue) && claimsType(agent.labels, task.type)) return true;
  return false;
}

function keep({ tasks, batches }: ApplyContext, { owner, batch }: SourcePlace, source: StoredSource): void {
  if (batch === undefined) tasks.move(owner, { extras: { ...owner.extras, source } });
  else batches.put({ ...batch, source });
}

function bindToHolder(context: ApplyContext, task: StoredTask, offer: TaskSource): void {
  const capability = repositoryCapability(offer);
  // An agent that hasn't registered its repository could never get the task again.
  if (task.agent !== undefined && context.registry.satisfies(task.agent, [capability], undefined)) addNeed(context, task, capability);
}

function addNeed({ tasks }: ApplyContext, task: StoredTask, capability: string): void {
  if (task.requires.includes(capability)) return;
  const requires = [...task.requires, capability];
  tasks.move(task, { requires, signature: signatureOf(task.with({ requires })) });
}
