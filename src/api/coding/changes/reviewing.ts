import * as z from 'zod';
import type { Revision } from '../../../contract/coding/change.ts';
import type { ReviewRequest } from '../../../contract/coding/reviews.ts';
import { inAnyCase, splitPayload } from '../../../contract/prompt.ts';
import { taskBody } from '../../../contract/requests/tasks.ts';
import { rerunOf } from '../../../contract/rerun.ts';
import { renderTemplate } from '../../../contract/template.ts';
import { defined } from '../../../core/assert.ts';
import { drawnId } from '../../../core/cell.ts';
import { failure, QuorateError } from '../../../core/errors.ts';
import { isInstructionCapability } from '../../../core/instructions.ts';
import { landingCapabilities } from '../../../core/landing.ts';
import type { NodeService, TokenBounds } from '../../../node/service.ts';
import type { Submission } from '../../../state/work-fields.ts';
import { instructionsOf } from '../../../tasks/instructions.ts';
import { ownNeedsOf } from '../../../tasks/passing.ts';
import { isTerminal } from '../../../tasks/task.ts';
import { findTask, unlessUnknown } from '../../find-task.ts';
import type { ReadBounds } from '../../past/task-records.ts';
import { parsePart, resultOf, type RouteContext } from '../../route.ts';
import { sha256, submissionFor } from '../../submitting.ts';
import { taskView } from '../../views.ts';
import { changeOf, type FoundChange } from './find-change.ts';
import { lineageOf, mergeOf } from './lineage.ts';
import { verdictOf } from './verdict.ts';

const conflict = (detail: string): QuorateError => new QuorateError(failure('wrong_state', detail));

/** Records a review, unless it repeats the newest. @throws QuorateError if the change can't have this one. */
export async function review(
  node: NodeService,
  found: FoundChange,
  asked: ReviewRequest & Pick<Revision, 'landing'>,
  context: RouteContext,
): Promise<void> {
  const { submit, by } = context;
  const { task, facts, reviews, request } = found;
  const { commit, verdict, by: who, reason, base: newBase, landing } = asked;
  const isRequest = verdict === 'changes_requested';
  if (commit !== facts.commit) throw conflict(`the change of task ${task.id} is commit ${facts.commit}, not ${commit}; read it again`);
  if (!isRequest && facts.vote !== undefined)
    throw conflict(`a vote decides on this change; cast a ballot with: quorate vote cast ${facts.vote} CHOICE`);
  // A retry may replace the files of any other task, also under the same commit.
  if (verdict === 'approved' && task.state !== 'succeeded')
    throw conflict(`task ${task.id} is ${task.state}, so its change can't land; retry the task, or ask for changes`);
  const last = reviews.at(-1);
  if (last?.verdict === verdict && last.reason === reason && last.who === who && last.token === by) return;
  const merge = mergeOf((await lineageOf(node, found, context)).newest);
  if (merge !== undefined && verdict !== 'approved')
    throw conflict(
      `this change is merged into ${merge.onto}; submit a new task to change or undo it, or repeat \`land\` if ${merge.onto} has lost it`,
    );
  // A landing gives back only the version that counts, so a person has set any earlier revision aside.
  if (isRequest && landing === undefined && request?.revision !== undefined) await refuseIfRevised(node, request.revision, context);
  const revisions = isRequest
    ? [await revisionOf(node, found, { request: defined(reason, 'a request has a reason'), newBase, landing }, context)]
    : [];
  const { id, createdIndex, queue, swarm, agent: author } = task;
  const result = await submit({
    op: 'ReviewChange',
    task: id,
    createdIndex,
    queue,
    swarm,
    commit,
    verdict,
    who,
    reason,
    author,
    revisions,
  });
  if (!result.ok && result.failure.code === 'id_conflict') throw conflict('another request for changes came first; read the change again');
  resultOf(result);
}

/** A further revision would begin at the old commit, without the work of the earlier one. */
async function refuseIfRevised(node: NodeService, revision: string, bounds: ReadBounds): Promise<void> {
  const earlier = (await findTask(node, revision, bounds).catch(unlessUnknown))?.task;
  if (earlier === undefined) return;
  if (!isTerminal(earlier.state))
    throw conflict(`task ${revision} revises this change already, in the same worktree; wait for it, or cancel it`);
  const found = earlier.state === 'cancelled' ? undefined : await changeOf(node, earlier, bounds);
  if (found !== undefined && verdictOf(node, found) !== 'rejected')
    throw conflict(`this change goes on as task ${revision}; ask for changes there, or reject that one to drop its work`);
}

const anyFields = z.looseObject({}).catch({});

/** A copy of the task that goes on from its commit. It has no predecessors, because their work is in that commit. */
async function revisionOf(
  node: NodeService,
  found: FoundChange,
  wish: Pick<Revision, 'request' | 'newBase' | 'landing'>,
  bounds: TokenBounds,
): Promise<Submission> {
  const { task, facts } = found;
  const parent = task.extras?.parent && (await findTask(node, task.extras.parent.id, bounds).catch(unlessUnknown))?.task;
  // A runner lacks the budget, the deadline and the approval of its race.
  const view = taskView(node, parent?.extras?.runners?.includes(task.id) === true ? parent : task);
  const original = view['payload'] ?? task.type;
  const template = instructionsOf(node.state(), task)?.prompt;
  const prompt = template === undefined ? splitPayload(original).prompt : renderTemplate(template, view['payload']);
  const needs = ownNeedsOf(task).filter((name) => !isInstructionCapability(name));
  const revision: Revision = { of: task.id, worktree: facts.worktree, base: facts.base, commit: facts.commit, ...wish };
  const own = {
    id: revisionId(node, found),
    payload: { ...anyFields.parse(inAnyCase('prompt')(original)), prompt, revision },
    // A new base needs a worker that can merge.
    requires: [...new Set([...needs, ...((wish.newBase ?? wish.landing) === undefined ? [] : [landingCapabilities.any])])],
  };
  const body = {
    ...rerunOf(view),
    ...own,
    prompt: undefined,
    after: undefined,
    afterFailure: undefined,
    race: undefined,
    agree: undefined,
    agreeOn: undefined,
  };
  return submissionFor(node, parsePart(taskBody, body, 'the revision'), undefined);
}

/** Leaves room in an id for the ending. */
const maxStemLength = 100;

/** Such as `night-7.rev-3fa9c1`. Requests that come together get the same id, so that the log admits only one. */
function revisionId({ cells }: NodeService, { task, facts, request }: FoundChange): string {
  const stem = task.id.replace(/\.rev-[\da-f]{6}(-\d+)?$/, '').slice(0, maxStemLength);
  const id = `${stem}.rev-${sha256(JSON.stringify([task.id, task.createdIndex, facts.commit, request?.position])).slice(0, 6)}`;
  return cells === undefined ? id : drawnId(id, cells);
}
