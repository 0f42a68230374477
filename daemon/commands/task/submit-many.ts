import * as z from 'zod';
import { refusalAnswer } from '../../../src/contract/answers/tasks.ts';
import { pickFields } from '../../../src/contract/lenient.ts';
import { CliError, exitCodes, usageError, withStep } from '../../cli/errors.ts';
import { ApiError } from '../../cli/http.ts';
import type { Item } from '../../cli/json-items.ts';
import type { Printer } from '../../cli/output.ts';
import type { Session } from '../../cli/session.ts';
import { noteSource, sourceHeaders, sourceOfCommand } from '../../cli/source.ts';
import { bar, submittedText } from '../batch/progress.ts';
import { checkUnchanged } from './changed-file.ts';
import { lineOf, partsOf, taskList, taskOf, withLines } from './task-file.ts';
import { traceHeaders } from './task-flags.ts';

/** Remarks on a file that are printed. */
const maxRemarks = 5;

const answerSchema = z.object({
  items: z.array(
    z
      .looseObject({ created: z.boolean() })
      .extend(pickFields(refusalAnswer, 'code', 'detail').shape)
      .partial(),
  ),
});

/** Says why the task of a line was not accepted. */
export const refusalText = (line: number | undefined, code: string, detail = ''): string =>
  `line ${line}${code === 'id_conflict' ? ' differs' : ''}: ${detail}`;

/** The next step after a submission that failed or was cut off. */
export const againWith = (id: string): string => `run it again with --id ${id}: no task is submitted twice`;

/** The same for a file. A task that moves to another line gets another id, and would be submitted again. */
const againByLine = (id: string): string => `${againWith(id)} if each keeps its line, so empty a line rather than delete it`;

/**
 * Submits the tasks of a file in parts. Tasks without an id get one that is made of `id` and their place. So after
 * a failure, the same file can be submitted again with the same `id`, and no task is submitted twice. `isBatch`:
 * they become the rows of the batch `id`.
 */
export async function submitMany(items: Iterable<Item>, id: string, session: Session, isBatch: boolean): Promise<void> {
  const { http, printer, context } = session;
  const source = await sourceOfCommand(context);
  const total = checkedCount(items, id, printer);
  const headers = { ...traceHeaders(context), ...sourceHeaders(source), ...(isBatch && { 'quorate-batch': id }) };
  await checkUnchanged(items, id, session);
  let submitted = 0;
  let existed = 0;
  const refusals: string[] = [];
  let firstRefusal: string | undefined;
  /** Answers are printed at the end, because a reader that goes away ends this process. */
  const answers: unknown[] = [];
  const printAnswers = (): void => {
    for (const item of answers) printer.line(JSON.stringify(item));
    for (const refusal of refusals) printer.note(refusal);
  };
  for (const part of partsOf(Iterator.from(items).map((item) => lineOf(item, id)))) {
    const body = part.map(({ task }) => task);
    const answer = await http.request('POST', '/v1/tasks', { body, headers, isRepeatable: true }).catch((error: unknown) => {
      if (context.stderrIsTerminal) context.err('\n');
      printAnswers();
      if (!(error instanceof CliError)) throw error;
      const why = withLines(error.message, part);
      const isRefused = error instanceof ApiError && error.status >= 400 && error.status < 500;
      const unsure = isRefused ? '' : `, and perhaps those of lines ${part[0]?.at} to ${part.at(-1)?.at}`;
      throw withStep(error, againByLine(id), `${why}; ${submitted} of ${total} tasks were submitted before${unsure}`);
    });
    for (const [place, item] of answerSchema.parse(answer).items.entries()) {
      if (item.code === undefined) submitted++;
      else {
        firstRefusal ??= `${item.code}: ${item.detail ?? ''}`;
        refusals.push(refusalText(part[place]?.at, item.code, item.detail));
      }
      if (item.created === false) existed++;
      if (printer.format === 'ndjson') answers.push(item);
    }
    if (context.stderrIsTerminal) context.err(`\r${bar(submitted, total)}`);
  }
  if (context.stderrIsTerminal) context.err('\n');
  printAnswers();
  await noteSource({ source, batch: isBatch ? id : undefined }, session);
  const refused = total - submitted;
  if (printer.format !== 'ndjson') printer.value({ submitted, refused, existed }, () => submittedText(submitted - existed, existed));
  if (refused > 0)
    throw new CliError(
      exitCodes.error,
      `${refused} of ${total} tasks were not accepted (${firstRefusal ?? ''})`,
      `-o ndjson shows every answer; ${againByLine(id)}`,
    );
}

/** Checks all tasks before the first is sent, and counts them. @throws CliError for the first that isn't one. */
function checkedCount(items: Iterable<Item>, id: string, printer: Printer): number {
  let total = 0;
  let remarks = 0;
  const note = (text: string): void => {
    if (++remarks <= maxRemarks) printer.note(text);
  };
  for (const item of items) {
    taskOf(item, id, note);
    total++;
  }
  if (remarks > maxRemarks) printer.note(`and ${remarks - maxRemarks} more like these`);
  if (total === 0) throw usageError('the list has no tasks', `write for example ${taskList.example}`);
  return total;
}
