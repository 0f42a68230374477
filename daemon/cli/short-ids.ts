import type { Command } from 'commander';
import * as z from 'zod';
import { pageWith } from '../../src/contract/lenient.ts';
import type { Context } from './context.ts';
import { CliError, exitCodes } from './errors.ts';
import { ApiError, everyItem } from './http.ts';
import { openSession, type Session } from './session.ts';

// The beginning of an id stands for the id, if no other one begins so (docs/reference/input.md).

const minLength = 4;
/** Ids that a message names. */
const maxNamed = 5;

const idsSchema = pageWith(z.object({ id: z.string() }));

/**
 * Endings that a short id can't leave out, by the command's use. If `job-1` is gone, it must not stand for `job-10`.
 * Nor may `task cancel deploy` hit `deploy-prod`.
 */
const ownEndings = { reads: /^[-_.:]?\d{1,3}$/, changes: /^([-_.:@]|\d{1,3}$)/ };
type Use = keyof typeof ownEndings;

/** The beginning of an id that Quorate has drawn, with the part of a cell. */
const drawnBeginning = /^(\{\w+\})?[0-9a-f]{4,31}$/;

const ambiguous = (what: string, short: string, ids: readonly string[]): CliError =>
  new CliError(
    exitCodes.notFound,
    `there is no ${what} ${short}, and as a prefix it is ambiguous`,
    `give more of the id, such as ${ids.slice(0, maxNamed).join(', ')}`,
  );

/** The id that a text stands for which is no id itself. @throws CliError if that is ambiguous. */
async function longerTaskId(prefix: string, use: Use, { http, printer, settings: { consistency } }: Session): Promise<string | undefined> {
  if (prefix.length < minLength) return undefined;
  const ids: string[] = [];
  try {
    for await (const { id } of everyItem(() => http, '/v1/tasks', idsSchema, { prefix, consistency })) if (ids.push(id) === maxNamed) break;
  } catch (error) {
    // A node of an earlier release has no such filter, and a token may lack the right to list.
    if (error instanceof ApiError && (error.status === 400 || error.status === 403)) return undefined;
    throw error;
  }
  const [id] = ids;
  if (id === undefined) return undefined;
  if (ids.length > 1 || ownEndings[use].test(id.slice(prefix.length))) throw ambiguous('task', prefix, ids);
  printer.note(`${prefix} stands for task ${id}`);
  return id;
}

const isUnknown = (error: unknown): boolean => error instanceof ApiError && error.code === 'unknown_task';

const exists = (id: string, { http, settings: { consistency } }: Session): Promise<boolean> =>
  http.request('GET', `/v1/tasks/${encodeURIComponent(id)}`, { query: { consistency } }).then(
    () => true,
    (error: unknown) => !isUnknown(error),
  );

/** Runs a job for a task. If no task has that id, runs it for the one whose id begins so. */
export async function withTask<T>(id: string, use: Use, session: Session, job: (id: string) => Promise<T>): Promise<T> {
  try {
    return await job(id);
  } catch (error) {
    // The unknown task may also be a predecessor.
    const longer = isUnknown(error) && !(await exists(id, session)) ? await longerTaskId(id, use, session) : undefined;
    if (longer === undefined) throw error;
    return await job(longer);
  }
}

/** For commander: the action of a command whose only argument is the id of a task. */
export const onTask =
  <Flags>(context: Context, use: Use, action: (id: string, session: Session, flags: Flags) => Promise<void>) =>
  (given: string, flags: Flags, command: Command): Promise<void> => {
    const session = openSession(command, context);
    return withTask(given, use, session, (id) => action(id, session, flags));
  };

/** For places that may name a task which doesn't exist. Only ids that Quorate has drawn can be short there. */
export const wholeTaskId = async (id: string, session: Session): Promise<string> =>
  drawnBeginning.test(id) && !(await exists(id, session)) ? ((await longerTaskId(id, 'changes', session)) ?? id) : id;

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
