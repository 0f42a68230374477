import * as z from 'zod';
import { CliError, exitCodes } from '../../cli/errors.ts';
import { ApiError } from '../../cli/http.ts';
import type { Item } from '../../cli/json-items.ts';
import type { Session } from '../../cli/session.ts';
import { count } from '../explain/explanations.ts';
import { type FileTask, idOfPlace, partsOf, taskOf, withLines } from './task-file.ts';

// A task without an id gets one from its place in the file. If such a task moves, it would be submitted again. So a
// file is compared with the cluster before any of its tasks is sent.

const answerSchema = z.object({ items: z.array(z.object({ known: z.string().optional() })) });

/** Differences that are printed. */
const maxNamed = 10;

/** A task to compare: under its own id, or under that of a place from which it may have moved. */
interface Probe {
  readonly at: number;
  readonly task: FileTask;
  readonly is: 'own' | 'earlier';
}

function* probesOf(items: Iterable<Item>, prefix: string): Generator<Probe> {
  let last = 0;
  for (const item of items) {
    const task = taskOf(item, prefix);
    if (task.id === idOfPlace(prefix, item.place)) {
      // The places above it are empty, or have tasks with ids of their own.
      while (++last < item.place) yield { at: item.line, task: { ...task, id: idOfPlace(prefix, last) }, is: 'earlier' };
    }
    yield { at: item.line, task, is: 'own' };
  }
}

async function differencesIn(items: Iterable<Item>, prefix: string, { http }: Session): Promise<readonly string[]> {
  const differences: string[] = [];
  let earlierId: string | undefined;
  for (const part of partsOf(probesOf(items, prefix))) {
    const answer = await http
      .request('POST', '/v1/tasks/compare', { body: part.map(({ task }) => task), isRepeatable: true })
      .catch((error: unknown) => {
        // A node of an earlier release can't compare. It still rejects each task that differs.
        if (error instanceof ApiError && (error.status === 404 || error.status === 405)) return { items: [] };
        throw error instanceof CliError
          ? new CliError(error.exitCode, `${withLines(error.message, part)}; no task was submitted`, error.next)
          : error;
      });
    const answers = answerSchema.parse(answer).items;
    for (const [place, { at, task, is }] of part.entries()) {
      const known = answers[place]?.known;
      if (is === 'earlier' && known === 'same') earlierId = task.id;
      if (is === 'earlier') continue;
      if (known === 'other') differences.push(`line ${at} differs: the task id ${task.id} stands for another task`);
      else if (known === undefined && earlierId !== undefined && task.id.startsWith(`${prefix}-`))
        differences.push(`line ${at} has moved: it was submitted as ${earlierId}`);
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
    `the file has changed in ${count(differences.length, 'task')} since it was submitted; no task was submitted`,
    'keep each submitted task as it was and in its place, and add new ones at the end; or put the new tasks into a file with another --id',
  );
}
