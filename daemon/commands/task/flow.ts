import { randomUUID } from 'node:crypto';
import type { Command } from 'commander';
import * as z from 'zod';
import { refusalAnswer, taskChangeAnswer } from '../../../src/contract/answers/tasks.ts';
import { pickFields } from '../../../src/contract/lenient.ts';
import { failure, failureCode, isDefinite } from '../../../src/core/errors.ts';
import { taskArgument } from '../../../src/core/ids.ts';
import { counted } from '../../../src/core/text.ts';
import type { Context } from '../../cli/context.ts';
import { readList } from '../../cli/document.ts';
import { adviceOf, CliError, exitCodeOf, exitCodes, usageError, withStep } from '../../cli/errors.ts';
import { example } from '../../cli/example.ts';
import { tallyText } from '../../cli/facts.ts';
import type { Item } from '../../cli/json-items.ts';
import { openSession, type Session } from '../../cli/session.ts';
import { noteSource, sourceHeaders, sourceOfCommand } from '../../cli/source.ts';
import { submittedText } from '../batch/progress.ts';
import { checkUnchanged } from './changed-file.ts';
import { againWith, refusalText } from './submit-many.ts';
import { type FileTask, lineOf, taskList, taskOf, withLines } from './task-file.ts';
import { traceHeaders } from './task-flags.ts';

/** Limit of the tasks of one request. */
const maxTasks = 1000;

const answerSchema = z.object({
  items: z.array(
    pickFields(taskChangeAnswer, 'id', 'state')
      .extend(pickFields(refusalAnswer, 'code', 'detail').shape)
      .partial({ state: true, code: true, detail: true })
      .loose(),
  ),
});

/** `flow submit`. */
export function addFlowCommands(program: Command, context: Context): void {
  program
    .command('flow')
    .description('graphs of tasks')
    .command('submit')
    .description('submit up to 1000 tasks in one request; those that are tied by `after` are taken or rejected together')
    .argument(
      '<file>',
      'YAML or JSON: a list of tasks with the fields of HTTP or of the flags, each below those in its `after`; - for stdin',
    )
    .option('--id <id>', 'how the ids of tasks without one begin; submitting the same again changes nothing')
    .addHelpText('after', example('quorate flow submit plan.yaml'))
    .action(async (file: string, { id = randomUUID().replaceAll('-', '') }: { readonly id?: string }, command: Command) => {
      const session = openSession(command, context);
      const items = await readList(file, taskList, context);
      await submitFlow(
        items.map((item, at) => ({ ...item, place: at + 1 })),
        id,
        session,
      );
    });
}

/** @throws CliError for the first item that is no task, or stands in the wrong place. */
function tasksOf(items: readonly Item[], prefix: string, note: (text: string) => void): readonly FileTask[] {
  if (items.length === 0) throw usageError('the flow has no tasks', 'write for example `- { id: first, type: plan }`');
  if (items.length > maxTasks)
    throw usageError(`the flow has ${items.length} tasks; the limit is ${maxTasks}`, 'split it: `after` may name tasks of an earlier flow');
  const tasks = items.map((item) => taskOf(item, prefix, note));
  const places = new Map(tasks.map(({ id }, at) => [id, at]));
  for (const [at, { id, after = [] }] of tasks.entries()) {
    const last = places.get(id) ?? at;
    if (last !== at) throw usageError(`tasks ${at + 1} and ${last + 1} both have the id ${id}`, 'give each task its own');
    const later = after.find((before) => (places.get(before) ?? -1) >= at);
    if (later !== undefined)
      throw usageError(`${id} is to run after ${later}, which doesn't stand above it`, 'put each task below all that it waits for');
  }
  return tasks;
}

/** A task without an id gets one from its place, so it would be submitted again from another place. */
const againByPlace = (prefix: string): string => `${againWith(prefix)} if each keeps its place in the list`;

async function submitFlow(written: readonly Item[], prefix: string, session: Session): Promise<void> {
  const { http, printer, context } = session;
  const tasks = tasksOf(written, prefix, (text) => printer.note(text));
  await checkUnchanged(written, prefix, session);
  const source = await sourceOfCommand(context);
  const request = { body: tasks, headers: { ...traceHeaders(context), ...sourceHeaders(source) }, isRepeatable: true };
  const answer = await http.request('POST', '/v1/tasks', request).catch((error: unknown) => {
    if (!(error instanceof CliError)) throw error;
    if (error.exitCode === exitCodes.timeout || error.exitCode === exitCodes.interrupted) throw withStep(error, againByPlace(prefix));
    const why = withLines(
      error.message,
      written.map((item) => lineOf(item, prefix)),
    );
    throw new CliError(error.exitCode, `${why}; no task was submitted`, error.next);
  });
  await noteSource({ source }, session);
  const { items } = answerSchema.parse(answer);
  const states = items.flatMap(({ state }) => state ?? []);
  const existed = items.filter((item) => item['created'] === false).length;
  if (printer.format === 'ndjson') for (const item of items) printer.line(JSON.stringify(item));
  else
    printer.value(answer, () => `${submittedText(states.length - existed, existed)}${states.length === 0 ? '' : `: ${tallyText(states)}`}`);
  // Tied tasks share one refusal, which names the task at fault.
  for (const [at, item] of items.entries())
    if (item.code === 'id_conflict' && (/^the task id (\S+) stands/.exec(item.detail ?? '')?.[1] ?? item.id) === item.id)
      printer.note(refusalText(written[at]?.line, item.code, item.detail));
  const { id, code, detail } = items.find((item) => item.code !== undefined) ?? {};
  if (code !== undefined) {
    const perhapsTaken = items.filter((item) => item.code === undefined || !isDefinite(failure(failureCode(item.code), '')));
    const newIds =
      perhapsTaken.length === 0
        ? 'give the tasks new ids, or submit exactly the same ones'
        : `give new ids only to the rejected tasks, such as ${id}, or the others run twice; -o ndjson shows every answer`;
    const advice = code === 'id_conflict' ? newIds : adviceOf(code);
    // Another run would give new ids to the tasks without one, and so submit the accepted ones twice.
    const mayBeTaken = perhapsTaken.some((item) => item.id.startsWith(`${prefix}-`));
    const next = mayBeTaken ? `${advice === undefined ? '' : `${advice}; `}${againByPlace(prefix)}` : advice;
    const fate = perhapsTaken.length > states.length ? 'rejected or unconfirmed' : 'rejected';
    throw new CliError(exitCodeOf(code), `${items.length - states.length} of ${counted(items.length, 'task')} ${fate}: ${detail}`, next);
  }
  if (printer.format === 'table') printer.note(`Next: quorate task tree ${taskArgument(tasks.at(-1)?.id ?? '')}`);
}
