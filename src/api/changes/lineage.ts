import * as z from 'zod';
import { type Revision, revisionSchema } from '../../contract/change.ts';
import type { LandingNote } from '../../contract/landing.ts';
import { requestParts } from '../../contract/requests/parts.ts';
import type { ChangeAnswer } from '../../contract/reviews.ts';
import { changeVoteSubject } from '../../core/change-vote.ts';
import { jsonIn } from '../../core/parse-json.ts';
import type { NodeService } from '../../node/service.ts';
import { isTerminal, type Task } from '../../tasks/task.ts';
import { findTask, unlessUnknown } from '../find-task.ts';
import { type ReadBounds, TaskRecords } from '../past/task-records.ts';
import { changeOf, type FoundChange } from './find-change.ts';

/** A change with its revisions. Only reviews link them, so no task joins a lineage by what its payload claims. */
export interface Lineage {
  /** The oldest first. */
  readonly versions: readonly FoundChange[];
  /** The last of them, which counts. */
  readonly newest: FoundChange;
  /** A revision of that one which is unfinished, or has ended without a change. */
  readonly next: Task | undefined;
}

export async function lineageOf(node: NodeService, first: FoundChange, bounds: ReadBounds): Promise<Lineage> {
  const { request, reviews } = first;
  const alone = { versions: [first], newest: first, next: undefined };
  const task = request?.revision === undefined ? undefined : (await findTask(node, request.revision, bounds).catch(unlessUnknown))?.task;
  // Its id may have been used again since.
  if (task === undefined || task.createdTs !== request?.ts || task.createdIndex <= first.task.createdIndex) return alone;
  // A later verdict on the earlier version sets a revision aside, unless the revision has been accepted.
  const verdict = reviews.at(-1)?.verdict;
  const revised = isTerminal(task.state) ? await changeOf(task, new TaskRecords(node, bounds)) : undefined;
  if (revised === undefined) return verdict === 'changes_requested' ? { ...alone, next: task } : alone;
  const later = await lineageOf(node, revised, bounds);
  const isAccepted = mergeOf(later.newest) !== undefined || (verdict === 'approved' && verdictOf(node, later.newest) === 'approved');
  const counts = mergeOf(first) === undefined && (verdict === 'changes_requested' || isAccepted);
  return counts ? { ...later, versions: [first, ...later.versions] } : alone;
}

/** The change with which the lineage of this one begins. */
export async function firstVersionOf(node: NodeService, found: FoundChange, bounds: ReadBounds): Promise<FoundChange> {
  const { id, createdIndex } = found.task;
  const of = revisionOfTask(found.task)?.of;
  const task = of === undefined || !isTaskName(of) ? undefined : (await findTask(node, of, bounds).catch(unlessUnknown))?.task;
  const earlier = task && task.createdIndex < createdIndex ? await changeOf(task, new TaskRecords(node, bounds)) : undefined;
  return earlier?.reviews.some(({ revision }) => revision === id) === true ? await firstVersionOf(node, earlier, bounds) : found;
}

const isTaskName = (text: string): boolean => requestParts.taskName.safeParse(text).success;

const revisingPayload = z.object({ revision: revisionSchema });

export const revisionOfTask = ({ payload }: Task): Revision | undefined => revisingPayload.safeParse(jsonIn(payload)).data?.revision;

/** The note of the landing that has merged this commit into some target. */
export const mergeOf = ({ landings }: FoundChange): LandingNote | undefined => landings.find(({ state }) => state === 'merged');

/** A decided vote comes first, because no review takes back its certificate. */
export function verdictOf({ votes }: NodeService, { task, facts, reviews }: FoundChange): ChangeAnswer['verdict'] {
  const reviewed = reviews.at(-1)?.verdict;
  if (facts.vote === undefined) return reviewed ?? 'unreviewed';
  const vote = votes?.view(facts.vote);
  if (vote?.subject !== changeVoteSubject(task.id, facts.commit)) return reviewed ?? 'unknown';
  if (vote.state === 'decided') return vote.outcome === 'approve' ? 'approved' : 'rejected';
  return reviewed ?? (vote.state === 'open' ? 'voting' : 'no_consensus');
}
