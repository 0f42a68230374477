import { type Change, changeFiles, changeSchema } from '../../contract/change.ts';
import { type LandingNote, landingNoteSchema } from '../../contract/landing.ts';
import { failure, QuorateError } from '../../core/errors.ts';
import { jsonIn } from '../../core/parse-json.ts';
import type { NodeService } from '../../node/service.ts';
import type { RecordOf } from '../../tasks/history-records.ts';
import { historyModeOf } from '../../tasks/keeping.ts';
import { isTerminal, type Task } from '../../tasks/task.ts';
import { readFile } from '../past/read-file.ts';
import { type ReadBounds, TaskRecords } from '../past/task-records.ts';
import { findWork, refuseRace } from '../races.ts';

/** The change with which a task has ended. */
export interface FoundChange {
  readonly task: Task;
  readonly facts: Change;
  /** The bytes of each file of the task's last run. */
  readonly sizes: ReadonlyMap<string, number>;
  /** Of this commit, the oldest first. */
  readonly reviews: readonly RecordOf<'review'>[];
  /** The newest review that has submitted a revision. */
  readonly request: RecordOf<'review'> | undefined;
  /** The newest note on this commit for each target, the newest first. */
  readonly landings: readonly LandingNote[];
  readonly gaps: TaskRecords['gaps'];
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
  const found = await changeOf(task, records);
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

/** Only the last run counts, so that an earlier attempt's files never pass for the outcome. */
export async function changeOf(task: Task, records: TaskRecords): Promise<FoundChange | undefined> {
  const sizes = new Map<string, number>();
  await records.of(task, { full: false, where: (each) => each.kind === 'file' && each.fence === task.fence }, (piece) => {
    if (piece.kind === 'file' && piece.sha256 !== undefined && !sizes.has(piece.name)) sizes.set(piece.name, piece.offset + piece.length);
    return 'next';
  });
  if ((sizes.get(changeFiles.facts) ?? Infinity) > maxFactsBytes) return undefined;
  const facts = factsIn(await readFile(records, task, changeFiles.facts, task.fence));
  return facts && { task, facts, sizes, ...(await reviewsOf(task, facts.commit, records)), gaps: records.gaps };
}

function factsIn(bytes: Uint8Array): Change | undefined {
  try {
    return changeSchema.parse(JSON.parse(new TextDecoder().decode(bytes)));
  } catch {
    return undefined;
  }
}

async function reviewsOf(task: Task, commit: string, records: TaskRecords): Promise<Pick<FoundChange, 'reviews' | 'request' | 'landings'>> {
  const reviews: RecordOf<'review'>[] = [];
  const landings: LandingNote[] = [];
  let request: FoundChange['request'];
  await records.of(task, { full: true, where: (each) => 'commit' in each && each.commit === commit }, (review) => {
    const note = review.kind === 'landing' ? landingNoteSchema.safeParse(jsonIn(review.note)).data : undefined;
    if (note !== undefined && landings.every(({ onto }) => onto !== note.onto)) landings.push(note);
    if (review.kind !== 'review') return 'next';
    if (reviews.length < maxReviews) reviews.unshift(review);
    if (review.revision !== undefined) request ??= review;
    return 'next';
  });
  return { reviews, request, landings };
}
