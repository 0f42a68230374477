import { isSameProject } from '../../../contract/coding/repository.ts';
import { noQuery } from '../../../contract/requests/general.ts';
import { taskParams } from '../../../contract/requests/tasks.ts';
import { baseFailureAnswer, baseFailureBody, bindingAnswer, bindingBody } from '../../../contract/source.ts';
import { failure, QuorateError } from '../../../core/errors.ts';
import { taskId } from '../../../core/ids.ts';
import { landingCapabilities } from '../../../core/landing.ts';
import { claimsType, isSameRepository, repositoryAmong, repositoryCapability, type TaskSource } from '../../../core/source.ts';
import type { NodeService } from '../../../node/service.ts';
import { isAble } from '../../../tasks/gates/agent.ts';
import { raceOf } from '../../../tasks/races.ts';
import { sourcePlaceOf, wantedSourceOf } from '../../../tasks/sources.ts';
import type { Task } from '../../../tasks/task.ts';
import { resultOf, route, type Route } from '../../route.ts';
import { taskHeldBy } from '../../saved-steps.ts';
import { sourceView } from '../../sources.ts';

const ofHolder = { method: 'POST', cell: 'byName', needs: 'work', params: taskParams, query: noQuery } as const;

/** @throws QuorateError if the task names no repository, and the workers of several would take it. */
function refuseIfAmbiguous(node: NodeService, task: Task, offer: TaskSource): void {
  const state = node.state();
  if (wantedSourceOf(state, task) !== undefined) return;
  for (const agent of state.registry.query({ all: [landingCapabilities.any], any: [], none: [], swarm: task.swarm }, undefined)) {
    const other = repositoryAmong(agent.capabilities);
    if (other === undefined || isSameProject(other, offer.repository) || agent.state !== 'up') continue;
    if (!isAble(state, task, agent) || !claimsType(agent.labels, task.type)) continue;
    const next = 'submit it in the checkout that you mean, or give each repository its own --queues or --types';
    throw new QuorateError(
      failure('invalid_argument', `the task names no repository, and workers of both ${offer.repository} and ${other} take it; ${next}`),
    );
  }
}

export const sourceRoutes = (node: NodeService): Route[] => [
  route({
    ...ofHolder,
    path: '/v1/tasks/:id/source',
    summary: 'Bind a task to a git repository and learn its base, as its holder',
    body: bindingBody,
    answers: { 200: bindingAnswer },
    handle: async ({ params: { id }, body: { fence, offer, adopt }, read, submit, idempotencyKey }) => {
      const held = { task: taskId(id), fence };
      await read('linearizable');
      refuseIfAmbiguous(node, taskHeldBy(node, held), offer);
      resultOf(await submit({ op: 'BindTask', ...held, offer, adopt }, idempotencyKey));
      const task = taskHeldBy(node, held);
      const source = wantedSourceOf(node.state(), task) ?? offer;
      const outcome = isSameRepository(source, offer)
        ? 'here'
        : task.requires.includes(repositoryCapability(source))
          ? 'elsewhere'
          : 'unserved';
      return { body: { outcome, source: sourceView(source), race: raceOf(node.state(), task)?.id } };
    },
  }),
  route({
    ...ofHolder,
    path: '/v1/tasks/:id/base-failure',
    summary: "Report that a change's check also fails on its base, as the holder; the second such row pauses its batch",
    body: baseFailureBody,
    answers: { 200: baseFailureAnswer },
    handle: async ({ params: { id }, body: { fence, commit }, submit, idempotencyKey }) => {
      const held = { task: taskId(id), fence };
      resultOf(await submit({ op: 'ReportBaseFailure', ...held, commit }, idempotencyKey));
      return { body: { paused: sourcePlaceOf(node.state(), taskHeldBy(node, held)).batch?.isPaused ?? false } };
    },
  }),
];
