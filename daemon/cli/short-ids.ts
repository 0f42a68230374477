import type { Command } from 'commander';
import * as z from 'zod';
import { pageWith } from '../../src/contract/lenient.ts';
import { messageOf } from '../../src/core/errors.ts';
import type { Context } from './context.ts';
import { CliError, exitCodes } from './errors.ts';
import { ApiError, everyItem } from './http.ts';
import { openSession, type Session } from './session.ts';

// The beginning of an id that Quorate has drawn stands for the id, if no other one begins so (docs/reference/input.md).
// A name that someone has chosen is never shortened: `deploy` is another task than `deployment-prod`.

/** Ids that a message names. */
const maxNamed = 5;

const idsSchema = pageWith(z.object({ id: z.string() }));

/** The ids that Quorate draws. With cells, one may have a part in braces before it, or a number after it. */
const drawnId = /^((\{[^}]+\})?[\da-f]{32}|(land|prune)-[\da-f]{10}|question-[\da-f]{8}-[\da-f]{4})(-\d+)?$/;
/** At least four of the drawn digits, and nothing after them: `…-1` must not stand for `…-10`. */
const drawnBeginning = /^(\{[^}]+\}|land-|prune-|question-)?[\da-f]{4,31}$/;

const ambiguous = (what: string, short: string, ids: readonly string[]): CliError =>
  new CliError(
    exitCodes.notFound,
    `there is no ${what} ${short}, and as a prefix it is ambiguous`,
    `give more of the id, such as ${ids.slice(0, maxNamed).join(', ')}`,
  );

/** The first ids that begin with this text. */
async function taskIdsFrom(prefix: string, { http, settings: { consistency } }: Session): Promise<readonly string[]> {
  const ids: string[] = [];
  try {
    for await (const { id } of everyItem(() => http, '/v1/tasks', idsSchema, { prefix, consistency })) if (ids.push(id) === maxNamed) break;
  } catch (error) {
    // The text may be no valid name, and a token may lack the right to list.
    if (!(error instanceof ApiError && (error.status === 400 || error.status === 403))) throw error;
  }
  return ids;
}

/** The id among these for which their prefix stands, if any. @throws CliError if that is ambiguous. */
function drawnIdAmong(ids: readonly string[], prefix: string, { printer }: Session): string | undefined {
  const id = drawnBeginning.test(prefix) ? ids.find((each) => drawnId.test(each)) : undefined;
  if (id === undefined) return undefined;
  if (ids.length > 1) throw ambiguous('task', prefix, ids);
  printer.note(`${prefix} stands for task ${id}`);
  return id;
}

const isUnknown = (error: unknown): boolean => error instanceof ApiError && error.code === 'unknown_task';

const exists = (id: string, { http, settings: { consistency } }: Session): Promise<boolean> =>
  http.request('GET', `/v1/tasks/${encodeURIComponent(id)}`, { query: { consistency } }).then(
    () => true,
    (error: unknown) => !isUnknown(error),
  );

/** Runs a job for a task. If no task has that id, runs it for the one whose drawn id begins so. */
export async function withTask<T>(id: string, session: Session, job: (id: string) => Promise<T>): Promise<T> {
  try {
    return await job(id);
  } catch (error) {
    // The unknown task may also be a predecessor.
    if (!isUnknown(error) || (await exists(id, session))) throw error;
    const ids = await taskIdsFrom(id, session);
    if (ids.length === 0) throw error;
    const longer = drawnIdAmong(ids, id, session);
    if (longer !== undefined) return await job(longer);
    throw new CliError(exitCodes.notFound, messageOf(error), `give the whole id; did you mean ${ids.join(' or ')}?`);
  }
}

/** For commander: the action of a command whose only argument is the id of a task. */
export const onTask =
  <Flags>(context: Context, action: (id: string, session: Session, flags: Flags) => Promise<void>) =>
  (given: string, flags: Flags, command: Command): Promise<void> => {
    const session = openSession(command, context);
    return withTask(given, session, (id) => action(id, session, flags));
  };

/** For places that may name a task which doesn't exist. */
export const wholeTaskId = async (id: string, session: Session): Promise<string> =>
  drawnBeginning.test(id) && !(await exists(id, session)) ? (drawnIdAmong(await taskIdsFrom(id, session), id, session) ?? id) : id;

/** @throws CliError if the id is short, and the node knows no such vote or several. */
export async function wholeVoteId(given: string, { http }: Session): Promise<string> {
  const [, prefix, item = ''] = /^([0-9a-f]{4,63})(\.\d+)?$/.exec(given) ?? [];
  if (prefix === undefined) return given;
  const ids = new Set<string>();
  for await (const { id } of everyItem(() => http, '/v1/votes', idsSchema, {})) if (id.startsWith(prefix) && id.endsWith(item)) ids.add(id);
  if (ids.size > 1) throw ambiguous('vote', given, [...ids]);
  const [id] = ids;
  if (id === undefined) throw new CliError(exitCodes.notFound, `there is no vote ${given}`, '`quorate vote list` shows the votes');
  return id;
}
