import * as z from 'zod';
import { counted } from '../../../src/core/text.ts';
import { adviceOf, CliError, exitCodes } from '../../cli/errors.ts';
import { ApiError } from '../../cli/http.ts';
import type { Item } from '../../cli/json-items.ts';
import type { Session } from '../../cli/session.ts';
import { idOfPlace, type Line, lineOf, partsOf, withLines } from './task-file.ts';

// A task without an id gets one from its place in the file. If such a task moves, it would be submitted again. So a
// file is compared with the cluster before any of its tasks is sent.

const answerSchema = z.object({ items: z.array(z.object({ known: z.string().optional() })) });

/** Differences that are printed. */
const maxNamed = 10;

/** A task to compare: under its own id, or under that of a place from which it may have moved. */
interface Probe extends Line {
  readonly is: 'own' | 'earlier';
}

function* probesOf(items: Iterable<Item>, prefix: string): Generator<Probe> {
  let last = 0;
  for (const item of items) {
    const line = lineOf(item, prefix);
    const { task, place } = line;
    if (task.id === idOfPlace(prefix, place)) {
      // These places are empty, or their tasks have ids of their own. Under a free id, a past start would be refused.
      if (task['startAt'] === undefined)
        for (let earlier = last + 1; earlier < place; earlier++)
          yield { ...line, task: { ...task, id: idOfPlace(prefix, earlier) }, is: 'earlier' };
      last = place;
    }
    yield { ...line, is: 'own' };
  }
}

/** Says for each task whether the `same` or an `other` one has its id. @throws CliError if one is not valid. */
async function compared(part: readonly Line[], { http }: Session): Promise<readonly (string | undefined)[]> {
  try {
    const answer = await http.request('POST', '/v1/tasks/compare', { body: part.map(({ task }) => task), isRepeatable: true });
    return answerSchema.parse(answer).items.map(({ known }) => known);
  } catch (error) {
    // A node of 1.4.0 can't compare. It still rejects each task that differs.
    if (error instanceof ApiError && (error.status === 404 || error.status === 405)) return [];
    if (!(error instanceof CliError)) throw error;
    const next = error.exitCode === exitCodes.timeout ? adviceOf('timeout') : error.next;
    throw new CliError(error.exitCode, `${withLines(error.message, part)}; no task was submitted`, next);
  }
}

async function differencesIn(items: Iterable<Item>, prefix: string, session: Session): Promise<readonly string[]> {
  const differences: string[] = [];
  let earlierId: string | undefined;
  for (const part of partsOf(probesOf(items, prefix))) {
    const answers = await compared(part, session);
    for (const [index, { at, task, is }] of part.entries()) {
      const known = answers[index];
      if (is === 'earlier') {
        if (known === 'same') earlierId = task.id;
        continue;
      }
      if (known === 'other') differences.push(`line ${at} differs: the task id ${task.id} stands for another task`);
      if (known === undefined && earlierId !== undefined) differences.push(`line ${at} has moved: it was submitted as ${earlierId}`);
      earlierId = undefined;
    }
  }
  return differences;
}

/** @throws CliError if a task of the file differs from the one that has its id, or was submitted from another place. */
export async function checkUnchanged(items: Iterable<Item>, prefix: string, session: Session): Promise<void> {
  const differences = await differencesIn(items, prefix, session);
  if (differences.length === 0) return;
  for (const difference of differences.slice(0, maxNamed)) session.printer.note(difference);
  throw new CliError(
    exitCodes.conflict,
    `the file conflicts with ${counted(differences.length, 'earlier task')}; no task was submitted`,
    'keep each submitted task as it was and in its place, and add new ones at the end; or give the new and changed tasks other ids',
  );
}
