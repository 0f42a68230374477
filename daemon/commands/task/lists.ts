import { randomUUID } from 'node:crypto';
import { type Command, InvalidArgumentError, Option } from 'commander';
import { hashedPart } from '../../../src/core/cell.ts';
import { isTaskId } from '../../../src/core/ids.ts';
import { taskStates } from '../../../src/tasks/task.ts';
import { amounts } from '../../cli/amounts.ts';
import { keyword, wholeNumber } from '../../cli/arguments.ts';
import { askedCell } from '../../cli/cells.ts';
import type { Context } from '../../cli/context.ts';
import { usageError } from '../../cli/errors.ts';
import { example } from '../../cli/example.ts';
import { Printer } from '../../cli/output.ts';
import { openSession, type Session } from '../../cli/session.ts';
import type { GlobalFlags } from '../../cli/settings.ts';
import type { InputFlags } from '../batch/input/payloads.ts';
import { awaitBatch } from '../batch/progress.ts';
import type { ResultFlags } from '../batch/results.ts';
import type { Limits } from '../batch/submit.ts';
import { submitMany } from './submit-many.ts';
import { taskList } from './task-file.ts';
import { taskFieldsOf, type TaskFlags, traceHeaders } from './task-flags.ts';

// `task submit --from` and `task results`. Their parsers are imported late, so that other commands start without them.

export interface SubmitFlags extends TaskFlags, InputFlags {
  readonly from?: string;
  readonly id?: string;
  readonly after?: readonly string[] | undefined;
  readonly at?: string;
  readonly wait?: boolean;
  readonly waitForRoom?: number;
  readonly budget?: Limits;
  readonly batchBudget?: Limits;
  readonly limit?: number;
  readonly reuse?: string;
}

function delimiterNamed(text: string): string {
  if (text === '\\t' || keyword(text) === 'tab') return '\t';
  if (!/^[^"\r\n]$/.test(text)) throw new InvalidArgumentError('Expected one character, or tab.');
  return text;
}

export const withInputFlags = (command: Command): Command =>
  command
    .addOption(
      new Option('--format <format>', 'of the file (default: by its name and content)').choices(['csv', 'text', 'markdown', 'json']),
    )
    .option('--delimiter <character>', 'between the cells of a table, or tab (default: detected)', delimiterNamed)
    .option('--sheet <name>', 'the sheet of a workbook, by name or number (default: the only visible one with rows)')
    .option('--hidden', "also read the columns, rows and cells that a workbook's sheet hides")
    .option('--header-line <n>', "the line with the names of a table's columns (default: detected)", wholeNumber(1, 1000))
    .option('--limit <n>', 'run only the first rows, print their answers, and estimate the cost and time of all', wholeNumber(1, 1_000_000))
    .option('--reuse <batch>', 'take the answers of equal rows from this earlier batch, and run only the other rows')
    .option('--batch-budget <amounts>', 'limit for all rows together, such as usd=20; --budget is for each row', amounts(Number));

/** With cells, a batch needs a part in braces: that of its predecessors, if it has any. */
async function drawnBatchId(after: SubmitFlags['after'], session: Session): Promise<string> {
  const drawn = randomUUID().slice(-12);
  const [first] = after ?? [];
  const id = (await askedCell(session)) === undefined ? drawn : first === undefined ? `{${drawn}}` : `{${hashedPart(first)}}${drawn}`;
  // At once, because the command may be killed.
  session.printer.note(`The batch gets --id ${id}`);
  return id;
}

/** Submits the rows of a file as payloads of one type. */
export async function submitPayloads(type: string, from: string, flags: SubmitFlags, session: Session): Promise<void> {
  const {
    from: _from,
    id,
    wait = false,
    waitForRoom: roomMs = Infinity,
    at: startAt,
    format,
    delimiter,
    headerLine,
    sheet,
    hidden,
    batchBudget,
    limit,
    reuse,
    ...fields
  } = flags;
  if (fields.payload !== undefined) throw usageError('--from goes with no --payload, because each row is one', 'add its fields as columns');
  if (limit !== undefined && id === undefined)
    throw usageError('--limit needs --id, so that the run of all rows keeps the answers of the first', 'add for example --id spring');
  if (reuse !== undefined && reuse === id) throw usageError(`batch ${id} can't reuse itself`, 'give the corrected file a new --id');
  const task = { type, ...(await taskFieldsOf(fields, session.context)), startAt };
  const order = {
    from,
    task,
    rowBudget: flags.budget,
    batchBudget,
    wait: wait || limit !== undefined,
    limit,
    reuse,
    roomMs,
    format,
    delimiter,
    headerLine,
    sheet,
    hidden,
    encoding: session.context.encoding(),
    headers: traceHeaders(session.context),
  };
  const { submitBatch } = await import('../batch/submit.ts');
  await submitBatch({ ...order, id: id ?? (await drawnBatchId(flags.after, session)) }, session);
}

/** Submits a file of whole tasks. They form a batch if the user names or awaits it. */
export async function submitWholeTasks(from: string, flags: SubmitFlags, session: Session): Promise<void> {
  if (flags.batchBudget !== undefined)
    throw usageError('--batch-budget needs a type', 'name the type of all rows, or give their queue a budget with `quorate queue set`');
  if (Object.keys(flags).some((flag) => !['from', 'id', 'wait'].includes(flag)))
    throw usageError(
      'without a type, --from goes with no flag of a task',
      "write each task's fields in its line of the file, or name the type of all",
    );
  if (flags.wait === true && (await askedCell(session)) !== undefined)
    throw usageError('with cells, --wait needs a type, because whole tasks may go to any cell', 'leave out --wait');
  const { readLongList } = await import('../../cli/document.ts');
  const items = await readLongList(from, taskList, session.context);
  const batch = flags.id ?? (flags.wait === true ? await drawnBatchId(undefined, session) : undefined);
  const id = batch ?? randomUUID().replaceAll('-', '');
  // With --wait, the answer on stdout is the batch.
  const printer = flags.wait === true ? new Printer({ ...session.context, out: session.context.err }, 'table') : session.printer;
  await submitMany(items, id, { ...session, printer }, batch !== undefined && isTaskId(batch));
  if (flags.wait === true) await awaitBatch(id, session);
}

export const withResultFlags = (command: Command): Command =>
  command
    .addOption(new Option('--state <state>', 'only rows in this state').choices([...taskStates, 'missing']))
    .option('--expand', 'give each field of the results a column, as a batch with --fields or --schema has')
    .option('--bom', 'begin with a byte-order mark, by which Excel knows UTF-8');

export function addResults(task: Command, context: Context): void {
  withResultFlags(task.command('results').requiredOption('--batch <id>', 'the --id of `task submit --from`'))
    .description("print the rows of a batch with their outcomes, in the input's order; exit 4 if some are missing")
    .addHelpText('after', example('quorate task results --batch spring -o csv'))
    .action((flags: ResultFlags, command: Command) => showResults(flags, command, context));
}

export async function showResults(flags: ResultFlags, command: Command, context: Context): Promise<void> {
  // No other command knows these formats.
  const asked = keyword(command.optsWithGlobals<GlobalFlags>().output ?? context.env['QUORATE_OUTPUT'] ?? '');
  const own = (['csv', 'xlsx'] as const).find((format) => format === asked);
  if (own !== undefined) command.parent?.parent?.setOptionValue('output', 'table');
  const session = openSession(command, context);
  const { printResults } = await import('../batch/results.ts');
  await printResults(flags, own ?? session.printer.format, session);
}
