import { indexAnswer } from '../../contract/answers/general.ts';
import { scheduleAnswer, schedulesAnswer } from '../../contract/answers/schedules.ts';
import { emptyBody, noQuery, readQuery, searchedPagesQuery } from '../../contract/requests/general.ts';
import { scheduleBody, scheduleParams } from '../../contract/requests/schedules.ts';
import type { ViewOf } from '../../contract/view.ts';
import { failure, messageOf, QuorateError } from '../../core/errors.ts';
import { instructionsLength } from '../../core/instructions.ts';
import { weightOfJson } from '../../core/json-text.ts';
import type { NodeService } from '../../node/service.ts';
import type { Schedule } from '../../state/schedules.ts';
import { hasDefault, queuedFields } from '../../state/work-fields.ts';
import { CronDates } from '../../tasks/cron.ts';
import { indexHeader, resultOf, route, type Route } from '../route.ts';
import { submissionFor } from '../submitting.ts';
import { shownJson } from '../text.ts';
import { dateOf, fitting, instructionsView, pageByName } from '../views.ts';

/** Schedules, which submit a task at each date of a cron pattern. */
export const scheduleRoutes = (node: NodeService): Route[] => [
  route({
    method: 'GET',
    path: '/v1/schedules',
    cell: { all: 'list', by: 'name' },
    needs: 'read',
    summary: 'Schedules, ordered by name',
    query: searchedPagesQuery,
    answers: { 200: schedulesAnswer },
    handle: async ({ query, read }) => {
      await read(query.consistency);
      const page = pageByName(node.state().schedules.values(), ({ name }) => name, query);
      const items = fitting(page.items, ({ tasks }) => weightOfJson(tasks[0]?.payload) + instructionsLength(tasks[0]?.options));
      return { body: { items: items.map(scheduleView), cursor: items.length < page.items.length ? items.at(-1)?.name : page.cursor } };
    },
  }),
  route({
    method: 'GET',
    path: '/v1/schedules/:name',
    cell: 'byName',
    needs: 'read',
    summary: 'One schedule, with its next date',
    params: scheduleParams,
    query: readQuery,
    answers: { 200: scheduleAnswer },
    handle: async ({ params: { name }, query: { consistency }, read }) => {
      await read(consistency);
      return { body: scheduleView(scheduleNamed(node, name)) };
    },
  }),
  route({
    method: 'PUT',
    path: '/v1/schedules/:name',
    cell: 'byName',
    needs: 'admin',
    summary: 'Create or replace a schedule',
    params: scheduleParams,
    query: noQuery,
    body: scheduleBody,
    answers: { 200: scheduleAnswer },
    handle: async ({ params: { name }, body, idempotencyKey, submit }) => {
      const { task, paused, name: _name, nextAt: _nextAt, lastTask: _lastTask, ...given } = body;
      // With `skip`, the task of the first missed date would make all further ones be skipped.
      const schedule = { ...given, overlap: given.overlap ?? (given.missed === 'all' ? 'queue' : 'skip') };
      const tasks = [submissionFor(node, { ...task, id: node.cells === undefined ? name : `{${name}}` }, undefined, 'task.payload')];
      const nextTs = firstDate(schedule, node.logTs());
      let { index } = resultOf(await submit({ op: 'PutSchedule', name, ...schedule, tasks, nextTs }, idempotencyKey));
      if (paused !== undefined && paused !== scheduleNamed(node, name).paused)
        index = resultOf(await submit({ op: 'PauseSchedule', schedule: name, paused }, idempotencyKey && `${idempotencyKey}/paused`)).index;
      return { headers: indexHeader(index), body: scheduleView(scheduleNamed(node, name)) };
    },
  }),
  route({
    method: 'DELETE',
    path: '/v1/schedules/:name',
    cell: 'byName',
    needs: 'admin',
    summary: 'Delete a schedule; the tasks that it has submitted stay',
    params: scheduleParams,
    query: noQuery,
    answers: { 200: indexAnswer },
    handle: async ({ params: { name }, idempotencyKey, submit }) => {
      const { index } = resultOf(await submit({ op: 'DeleteSchedule', schedule: name }, idempotencyKey));
      return { headers: indexHeader(index), body: { index } };
    },
  }),
  pauseRoute(node, 'pause', 'Pause a schedule: its dates make no task'),
  pauseRoute(node, 'resume', 'Let a paused schedule go on with its next date'),
];

const pauseRoute = (node: NodeService, verb: 'pause' | 'resume', summary: string): Route =>
  route({
    method: 'POST',
    path: `/v1/schedules/:name/${verb}`,
    cell: 'byName',
    needs: 'admin',
    summary,
    params: scheduleParams,
    query: noQuery,
    body: emptyBody,
    answers: { 200: scheduleAnswer },
    handle: async ({ params: { name }, idempotencyKey, submit }) => {
      const { index } = resultOf(await submit({ op: 'PauseSchedule', schedule: name, paused: verb === 'pause' }, idempotencyKey));
      return { headers: indexHeader(index), body: scheduleView(scheduleNamed(node, name)) };
    },
  });

/** @throws QuorateError if the time zone or the pattern is not valid, or has no date. */
function firstDate({ cron, tz }: Pick<Schedule, 'cron' | 'tz'>, ts: number): number {
  const invalid = (path: string, what: string): QuorateError =>
    new QuorateError(failure('invalid_argument', `body ${path}: ${what}`, { path, in: 'body' }));
  const dateOr = (path: string, given: Pick<Schedule, 'cron' | 'tz'>): number | undefined => {
    try {
      return new CronDates(given).after(ts);
    } catch (error) {
      throw invalid(path, messageOf(error));
    }
  };
  dateOr('tz', { cron: '* * * * *', tz });
  const date = dateOr('cron', { cron, tz });
  if (date === undefined) throw invalid('cron', 'has no date in the future');
  return date;
}

function scheduleNamed(node: NodeService, name: string): Schedule {
  const schedule = node.state().schedules.get(name);
  if (schedule === undefined) throw new QuorateError(failure('not_found', `there is no schedule ${name}`));
  return schedule;
}

function scheduleView({ tasks, nextTs, paused, ...schedule }: Schedule): ViewOf<typeof scheduleAnswer> {
  const [task] = tasks.map(({ task: _id, digest: _digest, own = [], options, payload, ...fields }) => {
    // These get the values of their queue.
    const leftOut = queuedFields.filter((field) => !own.includes(field) && hasDefault(fields, field)).map((field) => [field, undefined]);
    return { ...fields, ...options, ...instructionsView(options), ...Object.fromEntries(leftOut), payload: shownJson(payload) };
  });
  return { ...schedule, task, nextAt: dateOf(nextTs) ?? null, paused: paused || undefined };
}
