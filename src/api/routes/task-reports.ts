import type * as z from 'zod';
import { reportedAnswer, taskChangeAnswer } from '../../contract/answers/tasks.ts';
import { noQuery } from '../../contract/requests/general.ts';
import { completeBody, completionsBody, failBody, releaseBody, releasesBody, taskParams } from '../../contract/requests/tasks.ts';
import { defined } from '../../core/assert.ts';
import { failure, QuorateError } from '../../core/errors.ts';
import { taskId } from '../../core/ids.ts';
import type { NodeService } from '../../node/service.ts';
import { maxResultLength } from '../../state/bounds.ts';
import type { CommandOf, SingleCommand } from '../../state/commands.ts';
import type { Joinable } from '../../state/joining.ts';
import type { CommandResult } from '../../state/results.ts';
import { submitJoined } from '../joined-submit.ts';
import { indexHeader, type Ok, route, type Route, type RouteContext, valueOf } from '../route.ts';
import { withoutIndex } from '../submitting.ts';
import { stateAnswer } from './tasks.ts';

/** The reports with which a holder ends its attempt. */
export const taskReportRoutes = (node: NodeService): Route[] => [
  route({
    method: 'POST',
    path: '/v1/tasks/:id/complete',
    cell: 'byName',
    needs: 'work',
    summary: 'Complete a task, as its holder',
    params: taskParams,
    query: noQuery,
    body: completeBody,
    answers: { 200: taskChangeAnswer },
    handle: async ({ params: { id }, body, idempotencyKey, submit }) =>
      stateAnswer(id, await submit(completionOf(node, id, body), idempotencyKey)),
  }),
  route({
    method: 'POST',
    path: '/v1/tasks/complete',
    cell: 'eachTask',
    needs: 'work',
    summary: 'Complete up to 1000 tasks, as their holder',
    query: noQuery,
    body: completionsBody,
    answers: { 200: reportedAnswer },
    handle: (request) => reportEach(request, request.body, (report) => completionOf(node, report.id, report)),
  }),
  route({
    method: 'POST',
    path: '/v1/tasks/:id/fail',
    cell: 'byName',
    needs: 'work',
    summary: 'Report a failed attempt, as the holder of the task',
    params: taskParams,
    query: noQuery,
    body: failBody,
    answers: { 200: taskChangeAnswer },
    handle: async ({ params: { id }, body: { fence, error, stack, retryable, usage }, idempotencyKey, submit }) => {
      const command = {
        op: 'FailTask',
        task: taskId(id),
        fence,
        error,
        retryable,
        usage: ifKnown(node, usage),
        stack: ifKnown(node, stack, 6),
      } as const;
      return stateAnswer(id, await submit(command, idempotencyKey));
    },
  }),
  route({
    method: 'POST',
    path: '/v1/tasks/:id/release',
    cell: 'byName',
    needs: 'work',
    summary: 'Return a task to the queue, as its holder, without counting the attempt',
    params: taskParams,
    query: noQuery,
    body: releaseBody,
    answers: { 200: taskChangeAnswer },
    handle: async ({ params: { id }, body, idempotencyKey, submit }) =>
      stateAnswer(id, await submit(releaseOf(node, id, body), idempotencyKey)),
  }),
  route({
    method: 'POST',
    path: '/v1/tasks/release',
    cell: 'eachTask',
    needs: 'work',
    summary: 'Return up to 1000 tasks to the queue, as their holder',
    query: noQuery,
    body: releasesBody,
    answers: { 200: reportedAnswer },
    handle: (request) => reportEach(request, request.body, (report) => releaseOf(node, report.id, report)),
  }),
];

/** Drops a part of a report that the state version doesn't know: a refusal would make the worker drop all of it. */
const ifKnown = <T>(node: NodeService, part: T, since = 3): T | undefined => (node.state().version < since ? undefined : part);

/** @throws QuorateError if the result is too large. */
function completionOf(node: NodeService, id: string, { fence, result, usage }: z.infer<typeof completeBody>): CommandOf<'CompleteTask'> {
  const text = JSON.stringify(result);
  if (text.length > maxResultLength)
    throw new QuorateError(
      failure('too_large', `the result is ${Math.ceil(text.length / 1024)} KiB of JSON; the limit is ${maxResultLength / 1024} KiB`),
    );
  return { op: 'CompleteTask', task: taskId(id), fence, result: text, usage: ifKnown(node, usage) };
}

const releaseOf = (
  node: NodeService,
  id: string,
  { fence, usage, to, begun, rest }: z.infer<typeof releaseBody>,
): CommandOf<'ReleaseTask'> => ({
  op: 'ReleaseTask',
  task: taskId(id),
  fence,
  usage: ifKnown(node, usage),
  to,
  rest,
  begun: begun ? undefined : false,
});

/** Approximate memory of the command and the outcome of a report, without its result. */
const reportBytes = 1000;

/** Gives each report the outcome that it would have alone, in as few commands as possible. */
async function reportEach<Report extends { readonly id: string }>(
  { submit, keep, idempotencyKey: key }: Pick<RouteContext, 'submit' | 'keep' | 'idempotencyKey'>,
  reports: readonly Report[],
  commandOf: (report: Report) => SingleCommand,
): Promise<Ok<typeof reportedAnswer>> {
  keep(reports.length * reportBytes);
  const calls = new Map<number, Joinable>();
  const refusals = new Map<number, CommandResult>();
  for (const [at, report] of reports.entries())
    try {
      calls.set(at, { command: commandOf(report), idempotencyKey: key && `${key}/${at}` });
    } catch (error) {
      refusals.set(at, withoutIndex(error));
    }
  const sent = await Promise.all(submitJoined(submit, [...calls.values()]).map((result) => result.catch(withoutIndex)));
  const outcomes = sent.values();
  const items = reports.map(({ id }, at) => {
    const result = refusals.get(at) ?? defined(outcomes.next().value, "a report's outcome");
    if (!result.ok) return { id, code: result.failure.code, detail: result.failure.detail };
    return { id, state: valueOf(result, 'task').state, index: result.index };
  });
  const index = Math.max(0, ...sent.map((result) => result.index));
  return { headers: index === 0 ? {} : indexHeader(index), body: { items }, isPartial: sent.some(({ ok }) => !ok) };
}
