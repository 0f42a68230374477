import { noQuery } from '../../contract/requests/general.ts';
import { taskParams } from '../../contract/requests/tasks.ts';
import { baseFailureAnswer, baseFailureBody, bindingAnswer, bindingBody } from '../../contract/source.ts';
import { taskId } from '../../core/ids.ts';
import { isSameRepository, repositoryCapability } from '../../core/source.ts';
import type { NodeService } from '../../node/service.ts';
import { raceOf } from '../../tasks/races.ts';
import { sourcePlaceOf, wantedSourceOf } from '../../tasks/sources.ts';
import { resultOf, route, type Route } from '../route.ts';
import { taskHeldBy } from '../saved-steps.ts';
import { sourceView } from '../sources.ts';

const ofHolder = { method: 'POST', cell: 'byName', needs: 'work', params: taskParams, query: noQuery } as const;

export const sourceRoutes = (node: NodeService): Route[] => [
  route({
    ...ofHolder,
    path: '/v1/tasks/:id/source',
    summary: 'Bind a task to a git repository and learn its base, as its holder',
    body: bindingBody,
    answers: { 200: bindingAnswer },
    handle: async ({ params: { id }, body: { fence, offer, adopt }, submit, idempotencyKey }) => {
      const held = { task: taskId(id), fence };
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
