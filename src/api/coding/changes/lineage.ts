import type { LandingNote } from '../../../contract/coding/landing.ts';
import type { NodeService } from '../../../node/service.ts';
import { isTerminal, type Task } from '../../../tasks/task.ts';
import { findTask, unlessUnknown } from '../../find-task.ts';
import type { ReadBounds } from '../../past/task-records.ts';
import { changeOf, type FoundChange, hasSubmitted } from './find-change.ts';
import { verdictOf } from './verdict.ts';

/** A change with its revisions. Only reviews link them, so no task joins a lineage by what its payload claims. */
export interface Lineage {
  /** The oldest first. */
  readonly versions: readonly FoundChange[];
  readonly first: FoundChange;
  /** The last of them, which counts. */
  readonly newest: FoundChange;
  /** A revision of that one which is unfinished, or has ended without a change. */
  readonly next: Task | undefined;
}

export async function lineageOf(node: NodeService, first: FoundChange, bounds: ReadBounds): Promise<Lineage> {
  const { request, reviews } = first;
  const alone = { versions: [first], first, newest: first, next: undefined };
  const task = request?.revision === undefined ? undefined : (await findTask(node, request.revision, bounds).catch(unlessUnknown))?.task;
  if (request === undefined || task === undefined || !hasSubmitted(request, task) || task.createdIndex <= first.task.createdIndex)
    return alone;
  // A later verdict on the earlier version sets a revision aside, unless the revision has been accepted.
  const verdict = reviews.at(-1)?.verdict;
  const revised = isTerminal(task.state) ? await changeOf(node, task, bounds) : undefined;
  if (revised === undefined) return verdict === 'changes_requested' ? { ...alone, next: task } : alone;
  const later = await lineageOf(node, revised, bounds);
  const isAccepted = mergeOf(later.newest) !== undefined || (verdict === 'approved' && verdictOf(node, later.newest) === 'approved');
  const counts = mergeOf(first) === undefined && (verdict === 'changes_requested' || isAccepted);
  return counts ? { ...later, first, versions: [first, ...later.versions] } : alone;
}

/** The change with which the lineage of this one begins. */
export async function firstVersionOf(node: NodeService, found: FoundChange, bounds: ReadBounds): Promise<FoundChange> {
  const earlier = found.revises && (await changeOf(node, found.revises.task, bounds));
  return earlier === undefined || earlier.facts.commit !== found.revises?.revision.commit
    ? found
    : await firstVersionOf(node, earlier, bounds);
}

/** The lineage from its first version. It lacks this change if a later verdict has set the change aside. */
export const wholeLineageOf = async (node: NodeService, found: FoundChange, bounds: ReadBounds): Promise<Lineage> =>
  await lineageOf(node, await firstVersionOf(node, found, bounds), bounds);

/** The note of the landing that has merged this commit into some target. */
export const mergeOf = ({ landings }: FoundChange): LandingNote | undefined => landings.find(({ state }) => state === 'merged');

/** The ids of the landings that have noted a version, or have asked for one. Some may have ended. */
export const landingsOf = ({ versions }: Lineage): ReadonlySet<string> =>
  new Set(versions.flatMap(({ revises, landings }) => [revises?.revision.landing, ...landings].flatMap((each) => each?.id ?? [])));
