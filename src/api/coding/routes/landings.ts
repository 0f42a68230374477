import { indexAnswer } from '../../../contract/answers/general.ts';
import { plainSlugOf } from '../../../contract/coding/change.ts';
import {
  fateAnswer,
  holderBody,
  landingAnswer,
  landingBody,
  type LandingItem,
  landingQuery,
  progressBody,
  pruneBody,
  pruningAnswer,
  returnBody,
  startedLandingAnswer,
} from '../../../contract/coding/landing.ts';
import { noQuery } from '../../../contract/requests/general.ts';
import { taskParams } from '../../../contract/requests/tasks.ts';
import { failure, QuorateError } from '../../../core/errors.ts';
import { taskId } from '../../../core/ids.ts';
import { cloneAmong } from '../../../core/landing.ts';
import { isRepositoryCapability, repositoryCapability } from '../../../core/source.ts';
import type { NodeService } from '../../../node/service.ts';
import type { Task } from '../../../tasks/task.ts';
import { findTask } from '../../find-task.ts';
import { resultOf, route, type Route, type RouteContext, type Submit } from '../../route.ts';
import { taskHeldBy } from '../../saved-steps.ts';
import { sourceOfRequest } from '../../sources.ts';
import { findChange } from '../changes/find-change.ts';
import { type Lineage, mergeOf, wholeLineageOf } from '../changes/lineage.ts';
import { review } from '../changes/reviewing.ts';
import { verdictOf } from '../changes/verdict.ts';
import { orderOf, type SubmittedOrder } from '../landing-orders.ts';
import { checkProgress, movedOn, requestOfReturn } from '../landings/holder.ts';
import { landingItemOf, pullRequestOf, roundsLeftOf, wasVotedOn } from '../landings/items.ts';
import { submitPruning } from '../landings/pruning.ts';
import { idsOfBatch, startLanding } from '../landings/starting.ts';

/** The merge queue. */
export const landingRoutes = (node: NodeService): Route[] => [
  route({
    method: 'POST',
    path: '/v1/landings',
    cell: 'byLandedWork',
    needs: 'approve',
    summary: 'Land approved changes on a branch; a repeat lands none twice. It also needs the scope read',
    query: noQuery,
    body: landingBody,
    answers: { 200: startedLandingAnswer },
    handle: async (request) => {
      request.check({}, 'read');
      await request.read('linearizable');
      return { body: await startLanding(node, request.body, request) };
    },
  }),
  route({
    method: 'POST',
    path: '/v1/landings/prune',
    cell: 'byLandedWork',
    needs: 'approve',
    summary: 'Have the workers remove the refs and worktrees of merged and rejected changes: of these, or of all',
    query: noQuery,
    body: pruneBody,
    answers: { 200: pruningAnswer },
    handle: async (request) => {
      await request.read('linearizable');
      const { batch, tasks } = request.body;
      const changes = batch === undefined ? tasks : await idsOfBatch(node, batch, request);
      const source = changes === undefined ? sourceOfRequest(request.header) : undefined;
      const clones = { needs: source === undefined ? [] : [repositoryCapability(source)] };
      return { body: { tasks: await submitPruning(node, { prune: 'settled', changes }, clones, request.submit) } };
    },
  }),
  route({
    method: 'GET',
    path: '/v1/tasks/:id/landing',
    cell: 'byName',
    needs: 'read',
    summary: 'Where each change of a landing stands',
    params: taskParams,
    query: landingQuery,
    answers: { 200: landingAnswer },
    handle: async (request) => {
      await request.read('linearizable');
      const order = orderOf((await findTask(node, request.params.id, request)).task);
      const items: LandingItem[] = [];
      for (const id of order.changes) if ((request.query.change ?? id) === id) items.push(await landingItemOf(node, id, order, request));
      return { body: { onto: order.onto, items } };
    },
  }),
  route({
    method: 'GET',
    path: '/v1/tasks/:id/change/fate',
    cell: 'byName',
    needs: 'read',
    summary: 'Whether a change with all its revisions is merged or rejected, so that its refs may go',
    params: taskParams,
    query: noQuery,
    answers: { 200: fateAnswer },
    handle: async (request) => {
      await request.read('linearizable');
      const { first, versions, newest, next } = await wholeLineageOf(node, await findChange(node, request.params.id, request), request);
      const { task, facts } = first;
      // A task that names the worktree of another must not have that task's refs removed.
      const isOwn = facts.worktree.replace(/_\d+$/, '') === plainSlugOf(task.id, task.createdIndex);
      const isRejected = next === undefined && verdictOf(node, newest) === 'rejected';
      const fate = mergeOf(newest) === undefined ? (isRejected ? 'rejected' : 'undecided') : 'merged';
      return { body: { fate: isOwn ? fate : 'undecided', worktree: facts.worktree, commits: versions.map((each) => each.facts.commit) } };
    },
  }),
  ...holderRoutes(node),
];

const ofHolder = { method: 'POST', cell: 'byName', needs: 'work', params: taskParams, query: noQuery } as const;

const holderRoutes = (node: NodeService): Route[] => [
  route({
    ...ofHolder,
    path: '/v1/tasks/:id/landing/progress',
    summary: 'Record how far a change has come, as the holder of its landing',
    body: progressBody,
    answers: { 200: indexAnswer },
    handle: async (request) => {
      const { fence, change, commit, progress } = request.body;
      const order = orderOf(await heldLanding(node, request));
      const lineage = await lineageIn(node, order, change, request);
      const version = lineage.versions.findLast(({ facts }) => facts.commit === commit);
      if (version === undefined) throw movedOn(change);
      checkProgress(node, order, lineage, version, progress);
      const { id, createdIndex, queue } = version.task;
      const note = JSON.stringify({ pullRequest: pullRequestOf(lineage, order.onto), ...progress, id: order.id, onto: order.onto });
      const { index } = resultOf(
        await request.submit({ op: 'NoteLanding', task: taskId(order.id), fence, change: id, createdIndex, queue, commit, note }),
      );
      return { body: { index } };
    },
  }),
  route({
    ...ofHolder,
    path: '/v1/tasks/:id/landing/returns',
    summary: 'Give a change back to its tool, as the holder of its landing',
    body: returnBody,
    answers: { 200: indexAnswer },
    handle: async (request) => {
      const { change, commit, cause, newBase: base, answers } = request.body;
      const order = orderOf(await heldLanding(node, request));
      const lineage = await lineageIn(node, order, change, request);
      const reason = requestOfReturn(node, order, lineage, request.body);
      const landing = { id: order.id, cause, rounds: roundsLeftOf(lineage), vote: wasVotedOn(lineage), answers };
      const asked = { commit, verdict: 'changes_requested', by: order.id, reason, base, landing } as const;
      await review(node, lineage.newest, asked, { ...request, submit: forLanding(node, request) });
      return { body: { index: node.state().index } };
    },
  }),
  route({
    ...ofHolder,
    path: '/v1/tasks/:id/landing/prune',
    summary: "Have the other clones remove the refs of a landing's merged changes, as its holder",
    body: holderBody,
    answers: { 200: pruningAnswer },
    handle: async (request) => {
      const task = await heldLanding(node, request);
      const { capabilities = [] } = (task.agent && node.state().registry.get(task.agent)) ?? {};
      const clones = { needs: capabilities.filter(isRepositoryCapability), except: cloneAmong(capabilities) };
      return {
        body: { tasks: await submitPruning(node, { prune: 'merged', changes: orderOf(task).changes }, clones, forLanding(node, request)) },
      };
    },
  }),
];

/** The person who has submitted a landing has allowed its further tasks. Its worker's token needs no scope for them. */
const forLanding =
  (node: NodeService, { signal }: RouteContext): Submit =>
  (command) =>
    node.submit(command, { signal });

async function heldLanding(
  node: NodeService,
  { params, body, read, check }: RouteContext & { readonly params: { readonly id: string }; readonly body: { readonly fence: number } },
): Promise<Task> {
  const held = { task: taskId(params.id), fence: body.fence };
  await read('linearizable');
  check({ held: [held] });
  return taskHeldBy(node, held);
}

async function lineageIn(node: NodeService, { changes }: SubmittedOrder, change: string, context: RouteContext): Promise<Lineage> {
  if (!changes.includes(change)) throw new QuorateError(failure('not_found', `the landing has no change ${change}`));
  return await wholeLineageOf(node, await findChange(node, change, context), context);
}
