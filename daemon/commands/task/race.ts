import { type TaskAnswer, taskPath, taskSchema } from '../../cli/answers/tasks.ts';
import type { Session } from '../../cli/session.ts';

/** The winner of a race, or else the task itself. For a race without a winner, it names the runners in a note. */
export async function followRace(id: string, { http, printer, settings: { consistency } }: Session): Promise<string> {
  // The caller's own request says what is wrong, and may find a task that this one doesn't.
  const answer = await http.request('GET', taskPath(id), { query: { consistency } }).catch(() => undefined);
  const { runners, winner }: Partial<TaskAnswer> = taskSchema.safeParse(answer).data ?? {};
  if (runners !== undefined && winner === undefined) printer.note(`The race ${id} has no winner; see its runners: ${runners.join(', ')}`);
  return winner ?? id;
}
