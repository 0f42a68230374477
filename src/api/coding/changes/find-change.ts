import * as z from 'zod';
import { type Change, changeFiles, changeSchema, type Revision, revisionSchema } from '../../../contract/coding/change.ts';
import { isBranchName, type LandingNote, landingNoteSchema } from '../../../contract/coding/landing.ts';
import { requestParts } from '../../../contract/request-parts.ts';
import { failure, QuorateError } from '../../../core/errors.ts';
import { jsonIn } from '../../../core/parse-json.ts';
import type { NodeService } from '../../../node/service.ts';
import type { RecordOf, RecordPosition } from '../../../tasks/history-records.ts';
import { historyModeOf } from '../../../tasks/keeping.ts';
import { isTerminal, type Task } from '../../../tasks/task.ts';
import { readFile } from '../../past/read-file.ts';
import { type ReadBounds, TaskRecords } from '../../past/task-records.ts';
import { findWork, keptRunner, refuseRace } from '../../races.ts';

/** The change with which a task has ended. */
export interface FoundChange {
  readonly task: Task;
  /** As the task's holder has written them. Only `resolution` is checked here; a landing compares the rest with git. */
  readonly facts: Change;
  /** Set only if a review has submitted the task. Any submitter can write a payload that looks like a revision. */
  readonly revises: Revised | undefined;
  /** The bytes of each file of the task's last run. */
  readonly sizes: ReadonlyMap<string, number>;
  /** Of this commit, the oldest first. */
  readonly reviews: readonly RecordOf<'review'>[];
  /** The newest review that has submitted a revision. */
  readonly request: RecordOf<'review'> | undefined;
  /** The newest note on this commit for each target, the newest first. */
  readonly landings: readonly LandingNote[];
  /** Whether any note on this commit has ever said `merged`. */
  readonly hasLanded: boolean;
  readonly gaps: TaskRecords['gaps'];
}

interface Revised {
  /** The task of the version before. */
  readonly task: Task;
  readonly revision: Revision;
  /** Whether that version was approved when the revision was asked for. */
  readonly wasApproved: boolean;
}

const maxReviews = 100;
/** Any command may attach a file with this name. A larger one is not that of a change. */
const maxFactsBytes = 64 * 1024;

/** @throws QuorateError that says why the task has no change. */
export async function findChange(node: NodeService, id: string, bounds: ReadBounds): Promise<FoundChange> {
  const { task } = await findWork(node, id, bounds);
  const { state, queue } = task;
  if (!isTerminal(state)) throw new QuorateError(failure('wrong_state', `task ${id} has not ended yet: it is ${state}`, { state }));
  refuseRace(task);
  const records = new TaskRecords(node, bounds);
  const found = await changeOf(node, task, bounds, records);
  if (found !== undefined) return found;
  const why =
    historyModeOf(node.state(), task) !== 'all'
      ? `queue ${queue} keeps no files`
      : records.gaps !== undefined
        ? 'it may lie in a gap of the history'
        : state === 'succeeded'
          ? 'its worker ran without --worktree'
          : `it is ${state}, and its last attempt left none`;
  throw new QuorateError(failure('not_found', `no change of task ${id} is kept: ${why}`, { gaps: records.gaps }));
}

/** Only the last run counts, so that an earlier attempt's files and approvals never pass for the outcome. */
export async function changeOf(
  node: NodeService,
  task: Task,
  bounds: ReadBounds,
  records = new TaskRecords(node, bounds),
): Promise<FoundChange | undefined> {
  const sizes = new Map<string, number>();
  let handedIn: RecordPosition = 0;
  await records.of(task, { full: false, where: (each) => each.kind === 'file' && each.fence === task.fence }, (piece) => {
    if (piece.kind === 'file' && piece.sha256 !== undefined && !sizes.has(piece.name)) sizes.set(piece.name, piece.offset + piece.length);
    handedIn = Math.max(handedIn, piece.position);
    return 'next';
  });
  if ((sizes.get(changeFiles.facts) ?? Infinity) > maxFactsBytes) return undefined;
  const claimed = factsIn(await readFile(records, task, changeFiles.facts, task.fence));
  if (claimed === undefined) return undefined;
  const revises = await revisedBy(node, task, bounds, records);
  const facts = { ...claimed, resolution: resolutionOf(claimed, revises) };
  // A part of a diff may stand for the whole only if the rest is approved.
  if (facts.resolution === undefined || revises?.wasApproved !== true) sizes.delete(changeFiles.resolution);
  return { task, facts, revises, sizes, ...(await reviewsOf(task, facts.commit, records, handedIn)), gaps: records.gaps };
}

/** Only a landing makes a resolution, and each takes at least one of the tool's rounds. */
function resolutionOf({ resolution }: Change, revises: Revised | undefined): Change['resolution'] {
  const cause = revises?.revision.landing?.cause;
  if (resolution === undefined || revises === undefined || cause === undefined || cause === 'feedback') return undefined;
  return { ...resolution, of: revises.task.id, rounds: Math.max(1, Math.ceil(resolution.rounds)) };
}

const revisingPayload = z.object({ revision: revisionSchema.extend({ of: requestParts.taskName }) });

/** The claim of the payload. It holds only for a task that a review names. */
export const revisionOfTask = ({ payload }: Task): Revision | undefined => revisingPayload.safeParse(jsonIn(payload)).data?.revision;

/** A review and its revision are one command. The times tell it from a later task that has taken the revision's id. */
export const hasSubmitted = (review: RecordOf<'review'>, task: Task): boolean =>
  review.revision === task.id && review.ts === task.createdTs;

async function revisedBy(node: NodeService, task: Task, bounds: ReadBounds, records: TaskRecords): Promise<Revised | undefined> {
  const revision = revisionOfTask(task);
  const earlier = await keptRunner(node, revision?.of, bounds);
  if (revision === undefined || earlier === undefined || earlier.createdIndex >= task.createdIndex) return undefined;
  const { reviews } = await reviewsOf(earlier, revision.commit, records, 0);
  const at = reviews.findLastIndex((review) => hasSubmitted(review, task));
  // A landing gives back a change with a vote only after the vote has approved it.
  return at < 0
    ? undefined
    : { task: earlier, revision, wasApproved: revision.landing?.vote === true || reviews[at - 1]?.verdict === 'approved' };
}

function factsIn(bytes: Uint8Array): Change | undefined {
  try {
    return changeSchema.parse(JSON.parse(new TextDecoder().decode(bytes)));
  } catch {
    return undefined;
  }
}

/** People are told to merge a note's branch, and release 1.3.0 has stored any text as its name. */
function noteIn(json: string): LandingNote | undefined {
  const note = landingNoteSchema.safeParse(jsonIn(json)).data;
  return note?.ownBranch === undefined || isBranchName(note.ownBranch) ? note : { ...note, ownBranch: undefined };
}

async function reviewsOf(
  task: Task,
  commit: string,
  records: TaskRecords,
  handedIn: RecordPosition,
): Promise<Pick<FoundChange, 'reviews' | 'request' | 'landings' | 'hasLanded'>> {
  const reviews: RecordOf<'review'>[] = [];
  const landings: LandingNote[] = [];
  let request: FoundChange['request'];
  let hasLanded = false;
  await records.of(task, { full: true, where: (each) => 'commit' in each && each.commit === commit }, (review) => {
    const note = review.kind === 'landing' ? noteIn(review.note) : undefined;
    if (note !== undefined && landings.every(({ onto }) => onto !== note.onto)) landings.push(note);
    hasLanded ||= note?.state === 'merged';
    if (review.kind !== 'review' || (review.verdict === 'approved' && review.position < handedIn)) return 'next';
    if (reviews.length < maxReviews) reviews.unshift(review);
    if (review.revision !== undefined) request ??= review;
    return 'next';
  });
  return { reviews, request, landings, hasLanded };
}
