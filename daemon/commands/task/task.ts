import { randomUUID } from 'node:crypto';
import { type Command, Option } from 'commander';
import { agreedText } from '../../../src/contract/agreement.ts';
import { pageWith } from '../../../src/contract/lenient.ts';
import { rerunOf } from '../../../src/contract/rerun.ts';
import { drawnId } from '../../../src/core/cell.ts';
import { taskArgument } from '../../../src/core/ids.ts';
import { baseStep } from '../../../src/core/source.ts';
import { shownAttempt, withoutBuiltIn } from '../../../src/core/steps.ts';
import { type FailedState, failedStates } from '../../../src/tasks/task.ts';
import { submittedSchema, type TaskAnswer, taskPath, taskSchema } from '../../cli/answers/tasks.ts';
import { durationFrom, keyword, list, type PageFlags, someOf, wholeNumber, withPages } from '../../cli/arguments.ts';
import { askedCell } from '../../cli/cells.ts';
import type { Context } from '../../cli/context.ts';
import { CliError, exitCodes, usageError, withStep } from '../../cli/errors.ts';
import { example } from '../../cli/example.ts';
import { factLines, gateLines, pairsText, shortPrompt } from '../../cli/facts.ts';
import { ApiError } from '../../cli/http.ts';
import { byFlag, personOf } from '../../cli/person.ts';
import { openSession, type Session } from '../../cli/session.ts';
import { onTask, wholeTaskId } from '../../cli/short-ids.ts';
import { noteSource, retryHeaders, sourceHeaders, sourceOfCommand } from '../../cli/source.ts';
import { startTime } from '../../cli/start-time.ts';
import { ProgressLine, reasonMs, tellWhyItWaits } from '../batch/progress.ts';
import { addWatch } from '../events.ts';
import { few, historyOf } from '../explain/explanations.ts';
import { addFile } from './attached-files.ts';
import { cancelMany, checkSelection, retryArchivedRow, retryMany, type Selection, withSelection } from './change-many.ts';
import { addChangeVerbs } from './change.ts';
import { addResults, type SubmitFlags, submitPayloads, submitWholeTasks, withInputFlags } from './lists.ts';
import { addOutput } from './output.ts';
import { addStepVerbs } from './steps.ts';
import { againWith } from './submit-many.ts';
import { taskFieldsOf, traceHeaders, withTaskFlags } from './task-flags.ts';
import { treeSchema, treeText } from './tree.ts';

/** `task submit`, `get`, `list`, `wait`, `watch`, `tree`, `open`, `results`, `cancel`, `retry`, `rerun`. */
export function addTaskCommands(program: Command, context: Context): void {
  const task = program.command('task').description('submit and follow tasks');
  addSubmit(task, context);
  addReads(task, context);
  addGraphCommands(task, context);
  addOutput(task, context, terminal);
  addFile(task, context);
  addChangeVerbs(task, context);
  addStepVerbs(task, context);
  addResults(task, context);
  addChanges(task, context);
}

function addChanges(task: Command, context: Context): void {
  withSelection(task.command('cancel').description('cancel a task, or the unfinished ones of a batch, queue or label'))
    .addHelpText('after', example('quorate task cancel 7f3c'))
    .action(async (id: string | undefined, flags: Selection, command: Command) => {
      checkSelection(id, flags);
      await (id === undefined ? cancelMany(flags, openSession(command, context)) : onTask(context, cancelTask)(id, flags, command));
    });
  withRetryFlags(withSelection(task.command('retry').description('requeue a dead task, or the failed ones of a batch, queue or label')))
    .addHelpText('after', example('quorate task retry --batch spring'))
    .action((id: string | undefined, flags: RetryFlags, command: Command) => retryTasks(id, flags, command, context));
  task
    .command('rerun')
    .description('submit a copy of an ended task with a new id, also from the history')
    .argument('<id>')
    .option('--id <id>', 'id of the copy (default: a drawn one)')
    .option('--no-after', 'leave out its predecessors, and so their results')
    .option('--wait', 'wait for the result; exit 1 if the task fails')
    .addHelpText('after', example('quorate task rerun fix-7'))
    .action(onTask(context, rerunTask));
}

interface RetryFlags extends Selection {
  readonly state?: readonly FailedState[];
}

/** Adds the flags that `task retry` and `batch retry` share. */
export const withRetryFlags = (command: Command): Command =>
  command
    .option('--state <list>', 'the tasks in these states: dead, expired, cancelled (default: dead,expired)', someOf(failedStates))
    .option('--from <step>', 'forget this step and all later steps; in a batch, the waiting rows forget them too');

/** Retries the task with this id, or else the tasks that the flags select. */
export async function retryTasks(id: string | undefined, flags: RetryFlags, command: Command, context: Context): Promise<void> {
  checkSelection(id, flags);
  if ((id ?? flags.batch) === undefined && flags.from !== undefined) throw usageError('--from needs the id of one task, or --batch');
  if (id !== undefined && flags.state !== undefined) throw usageError('--state selects many tasks', 'leave out either --state or the id');
  if (id === undefined) await retryMany(flags, flags.state ?? ['dead', 'expired'], openSession(command, context));
  else await onTask(context, retryTask)(id, flags, command);
}

async function cancelTask(id: string, { http, printer }: Session): Promise<void> {
  const answer = await http.request('DELETE', taskPath(id), { isRepeatable: true, idempotencyKey: crypto.randomUUID() });
  const { state } = submittedSchema.parse(answer);
  printer.value(answer, () =>
    state === 'cancelled' ? `task ${id} is cancelled` : `task ${id} is ${state}: its agent was told to stop, but may still complete it`,
  );
}

async function rerunTask(
  old: string,
  session: Session,
  flags: Pick<SubmitFlags, 'id' | 'wait'> & { readonly after: boolean },
): Promise<void> {
  const task = taskSchema.loose().parse(await session.http.request('GET', taskPath(old)));
  if (!terminal.has(task.state))
    throw new CliError(exitCodes.conflict, `task ${old} is still ${task.state}`, 'wait for its end, or cancel it');
  if (flags.id === old) throw usageError('the copy needs another id', 'leave out --id');
  const after = flags.after ? task.after : undefined;
  await submitOne({ ...rerunOf(task), after, id: flags.id ?? (await idAfter(after, session)) }, flags, session).catch((error: unknown) => {
    const lacksPredecessor = after !== undefined && error instanceof ApiError && error.code === 'unknown_task';
    throw lacksPredecessor ? new CliError(error.exitCode, error.message, 'run it without its predecessors: --no-after') : error;
  });
}

export async function retryTask(id: string, { http, printer, context }: Session, { from }: { readonly from?: string } = {}): Promise<void> {
  const answer = await http
    .request('POST', `${taskPath(id)}/retry`, {
      body: from === undefined ? undefined : { from },
      headers: await retryHeaders(from, context),
    })
    .catch(async (error: unknown) => {
      if (!(error instanceof ApiError) || error.code !== 'unknown_task') throw error;
      const found = taskSchema.safeParse(await http.request('GET', taskPath(id)).catch(() => undefined)).data;
      // Its batch can bring a row back, but not on a base of its own.
      if (found?.archived === true && found.batch !== undefined && found.state !== 'succeeded' && from !== baseStep)
        return await retryArchivedRow(found, from, http);
      throw found?.archived === true
        ? new CliError(error.exitCode, `only the history has task ${id}`, `\`quorate task rerun ${taskArgument(id)}\` submits a copy`)
        : error;
    });
  const task = submittedSchema.parse(answer);
  printer.value(answer, () => `task ${id} is in the queue again${task.state === 'pending' ? '' : `, ${stateText(task)}`}`);
}

/** Returns for example `and is pending now`. */
export const stateText = ({ id, state }: { readonly id: string; readonly state: string }): string =>
  state === 'blocked' ? `but is still blocked: see \`quorate explain task ${taskArgument(id)}\`` : `and is ${state} now`;

function addGraphCommands(task: Command, context: Context): void {
  task
    .command('tree')
    .description('show the children and the predecessors of a task, and the tasks that wait for it')
    .argument('<id>')
    .option('--limit <n>', 'tasks to draw on each side, the nearest first; the rest is counted', wholeNumber(0, 1000), 20)
    .addHelpText('after', example('quorate task tree publish-7'))
    .action(
      onTask(context, async (id, { http, printer, settings }, { limit }: { readonly limit: number }) => {
        const answer = await http.request('GET', `${taskPath(id)}/tree`, { query: { consistency: settings.consistency } });
        printer.value(answer, () => treeText(treeSchema.parse(answer), limit));
      }),
    );
  task
    .command('open')
    .description('let a blocked task go on without its failed predecessors, or without all if none has failed')
    .argument('<id>')
    .addOption(new Option('--gate <gate>', 'the gate to open; for approval see `quorate approve`').choices(['after']))
    .option('--reason <text>', "kept in the task's history")
    .option(...byFlag)
    .addHelpText('after', example(`quorate task open publish-7 --gate after --reason 'read by hand'`))
    .action(
      onTask(context, async (id, { http, printer }, { reason, by }: { readonly reason?: string; readonly by?: string }) => {
        const body = { open: true, by: personOf(by, context.env), reason };
        const answer = await http.request('POST', `${taskPath(id)}/gates/after`, { body });
        printer.value(
          answer,
          () => `task ${id} passes over its failed predecessors (all, if none has failed), ${stateText(submittedSchema.parse(answer))}`,
        );
      }),
    );
}

function addSubmit(task: Command, context: Context): void {
  withSubmitFlags(task.command('submit'))
    .description('submit a task, or many with --from')
    .addHelpText('after', example(`quorate task submit resize --requires gpu --payload '{"width":800}' --wait`))
    .argument('[type]')
    .action((type: string | undefined, flags: SubmitFlags, command: Command) => submitTasks(type, flags, openSession(command, context)));
}

/** Adds the flags that `task submit` and `batch submit` share. */
export function withSubmitFlags(submit: Command): Command {
  submit
    .optionsGroup('Submission:')
    .option('--id <id>', 'id of the task, or with --from of the batch; submitting the same again changes nothing')
    .option('--wait', 'wait for the result; exit 1 if the task fails')
    .option('--wait-for-room <duration>', 'if the queue is full, wait this long for room', durationFrom('1ms', '1m'))
    .optionsGroup('Many tasks from a file:')
    .option(
      '--from <file>',
      'with a type, payloads as rows of xlsx or CSV, lines of text, a Markdown list, or JSON; without, whole tasks in JSON or YAML; - for stdin; text is UTF-8 unless --encoding names another encoding',
    );
  withTaskFlags(withInputFlags(submit))
    .optionsGroup('When it starts:')
    .addOption(
      new Option('--at <time>', 'start at this time, such as 22:00 or 2027-03-04T22:00+01:00')
        .argParser((text) => startTime(text))
        .conflicts('delay'),
    )
    .option('--after <ids>', 'comma-separated tasks that must succeed first; its agent gets their results', list)
    .addOption(
      new Option('--after-failure <rule>', 'if a task of --after fails (default: wait for its retry)').choices(['wait', 'cancel', 'run']),
    );
  return submit;
}

/** Submits one task, or those of the file of `--from`. */
export async function submitTasks(type: string | undefined, flags: SubmitFlags, session: Session): Promise<void> {
  const after = flags.after && (await Promise.all(flags.after.map((short) => wholeTaskId(short, session))));
  if (flags.from !== undefined)
    return await (type === undefined
      ? submitWholeTasks(flags.from, flags, session)
      : submitPayloads(type, flags.from, { ...flags, after }, session));
  if (type === undefined) throw usageError('a task needs a type', 'write `quorate task submit TYPE`, or name a file with --from');
  if ((flags.format ?? flags.delimiter ?? flags.headerLine ?? flags.batchBudget) !== undefined)
    throw usageError('--format, --delimiter, --header-line and --batch-budget need --from');
  if ((flags.sheet ?? flags.hidden ?? flags.limit ?? flags.reuse) !== undefined)
    throw usageError('--sheet, --hidden, --limit and --reuse need --from');
  const { id = await idAfter(after, session), wait: _wait, waitForRoom: _room, at: startAt, ...fields } = flags;
  const body = { type, ...(await taskFieldsOf(fields, session.context)), id, after, startAt };
  return await submitOne(body, flags, session);
}

async function submitOne(
  body: Pick<SubmitFlags, 'after'> & { readonly id: string; readonly type?: string; readonly answerSchema?: unknown },
  { wait = false, waitForRoom, at: startAt }: Pick<SubmitFlags, 'wait' | 'waitForRoom' | 'at'>,
  session: Session,
): Promise<void> {
  const { id } = body;
  const patience = waitForRoom === undefined ? {} : { waitMs: waitForRoom };
  // A task with fields is never a change.
  const source = body.answerSchema === undefined ? await sourceOfCommand(session.context) : undefined;
  const request = { body, headers: { ...traceHeaders(session.context), ...sourceHeaders(source) }, isRepeatable: true, ...patience };
  const answer = await session.http.request('POST', '/v1/tasks', request).catch((error: unknown) => {
    throw isCutOff(error) ? withStep(error, againWith(id)) : error;
  });
  const { state, type: known } = submittedSchema.parse(answer);
  // The cluster remembers the id for longer than the task.
  const isDeleted = known === undefined && terminal.has(state);
  const outcome = `task ${id} was ${state}, and its record is deleted`;
  const next = 'choose another --id to run it again';
  if (wait && isDeleted) throw new CliError(exitCodes.notFound, outcome, next);
  if (known === undefined && !isDeleted) await noteSource({ source, type: body.type, after: body.after }, session);
  if (known === undefined && startAt !== undefined) session.printer.note(`It starts at ${startAt}`);
  if (wait && state === 'blocked') session.printer.note(`Task ${id} is blocked; see \`quorate explain task ${taskArgument(id)}\``);
  if (wait) await waitFor(id, session);
  else session.printer.value(answer, () => (isDeleted ? `${outcome}: ${next}` : `task ${id} ${state}`));
}

/** Draws the id of a task. With cells, it needs the part of its predecessors. */
async function idAfter(after: readonly string[] | undefined, session: Session): Promise<string> {
  const drawn = randomUUID().replaceAll('-', '');
  const cell = after === undefined ? undefined : await askedCell(session);
  return cell === undefined ? drawn : drawnId(drawn, cell, after);
}

function addReads(task: Command, context: Context): void {
  task
    .command('get')
    .description('show a task')
    .argument('<id>')
    .addHelpText('after', example('quorate task get 7f3c'))
    .action(onTask(context, showTask));
  addList(task, context);
  task
    .command('wait')
    .description('wait for the result of a task; exit 1 if it fails')
    .argument('<id>')
    .addHelpText('after', example('quorate task wait 7f3c --timeout 5m'))
    .action(onTask(context, waitFor));
  addWatch(task, context, 'task', 'quorate task watch 7f3c');
}

export async function showTask(id: string, { http, printer, settings }: Session): Promise<void> {
  const answer = await http.request('GET', taskPath(id), { query: { consistency: settings.consistency } });
  printer.value(answer, () => {
    const task = taskSchema.parse(answer);
    return [describe(task), ...placeOf(task), ...gateLines(task.waitsFor), ...historyOf(task)].join('\n');
  });
}

/** Describes the place of a task among the others. A plain task of the queue `default` has no such lines. */
function placeOf(task: TaskAnswer): string[] {
  const { queue, after, afterFailure = 'wait', blocks, key, inOrder } = task;
  return factLines([
    ['title', task.title],
    ['prompt', task.prompt && shortPrompt(task.prompt)],
    ['queue', queue === 'default' ? undefined : queue],
    ['batch', task.batch && `${task.batch}, row ${task.row}`],
    ['labels', pairsText(task.labels)],
    ['after', after && `${few(after)}; after a failure: ${afterFailure}`],
    ['blocks', blocks && few(blocks)],
    ['parent', task.call ? `${task.parent}, by its call ${task.call}` : task.parent],
    ['to', task.to],
    ['race', task.race?.join(', ')],
    ['agree', task.agree === undefined ? undefined : `${task.agree} agents, on ${task.agreeOn?.join(', ') ?? 'the whole answer'}`],
    ['runners', task.runners?.join(', ')],
    ['budget', task.budget && `${pairsText(task.budget)}; spent with its children: ${pairsText(task.charged) ?? 'nothing'}`],
    ['approval', task.approval],
    ['key', inOrder === true ? `${key}, in order` : key],
    ['correlation', task.correlation],
    ['traceparent', task.traceparent],
    ['tracestate', task.tracestate],
    ['baggage', task.baggage],
    ['usage', pairsText(task.usage)],
    [
      task.race === undefined ? 'all attempts' : 'all runners',
      pairsText(task.spent) === pairsText(task.usage) ? undefined : pairsText(task.spent),
    ],
    ['archived', task.archived && `it ended at ${task.endedAt}`],
  ]);
}

function addList(task: Command, context: Context): void {
  const command = task
    .command('list')
    .description('list tasks')
    .addHelpText('after', example('quorate task list --state running --agent worker-1'))
    .option('--state <state>', 'only tasks in this state: blocked, pending, assigned, running, succeeded, dead, …', keyword);
  withPages(command)
    .option('--prefix <prefix>', 'only tasks whose id begins with this')
    .option('--type <type>', 'only tasks of this type')
    .option('--agent <id>', 'only tasks that this agent holds or has ended')
    .option('--queue <name>', 'only tasks of this queue')
    .option('--batch <id>', 'only tasks of this batch')
    .option('--correlation <id>', 'only tasks with this correlation')
    .action(async (flags: PageFlags, self: Command) => {
      const { http, printer, settings } = openSession(self, context);
      const query = { ...flags, consistency: settings.consistency };
      const answer = await http.request('GET', '/v1/tasks', { query });
      const page = pageWith(taskSchema).parse(answer);
      const hasPrompts = page.items.some(({ payload }) => shortPrompt(payload) !== undefined);
      const head = ['TASK', 'TYPE', 'STATE', 'ATTEMPT', 'AGENT', 'REQUIRES', 'QUEUE', 'WAITS FOR', ...(hasPrompts ? ['PROMPT'] : [])];
      printer.rows(answer, page.items, head, (item) => [
        item.id,
        item.type,
        item.state,
        String(shownAttempt(item)),
        item.agent ?? '-',
        withoutBuiltIn(item.requires).join(',') || '-',
        item.queue ?? '-',
        item.waitsFor?.map(({ gate }) => gate).join(',') || '-',
        ...(hasPrompts ? [shortPrompt(item.payload) ?? '-'] : []),
      ]);
      printer.more(page.cursor);
    });
}

/** The command was interrupted, or got no answer in time. */
const isCutOff = (error: unknown): error is CliError =>
  error instanceof CliError && (error.exitCode === exitCodes.interrupted || error.exitCode === exitCodes.timeout);

const terminal: ReadonlySet<string> = new Set(['succeeded', 'dead', 'cancelled', 'expired']);

/** Waits until a task has ended, and prints it. Waits forever without --timeout, unless no node answers for long. */
async function waitFor(id: string, session: Session): Promise<void> {
  const { printer, settings } = session;
  const endMs = performance.now() + (settings.givenTimeoutMs ?? Infinity);
  const answer = await ended(id, session, endMs).catch((error: unknown) => {
    const isOpen = isCutOff(error) || (error instanceof CliError && error.exitCode === exitCodes.unavailable);
    throw isOpen ? withStep(error, `keep waiting with \`quorate task wait ${taskArgument(id)}\``) : error;
  });
  const task = taskSchema.parse(answer);
  printer.value(answer, () => describe(task));
  if (task.state !== 'succeeded')
    throw new CliError(exitCodes.error, `task ${id} is ${task.state}`, `see \`quorate task get ${taskArgument(id)}\``);
}

async function ended(id: string, { http, printer, context, settings: { consistency } }: Session, endMs: number): Promise<unknown> {
  // The first request doesn't wait, and so shows at once that a node answers.
  let answer = await http.request('GET', taskPath(id), { query: { consistency } });
  let wasDisputed = false;
  const line = new ProgressLine(context);
  const reasonFromMs = performance.now() + reasonMs;
  for (let task = taskSchema.parse(answer); !terminal.has(task.state); task = taskSchema.parse(answer)) {
    const { state, agree, answers, waitsFor } = task;
    if (answers !== undefined && !wasDisputed) printer.note(`Task ${id} waits at ${gateLines(waitsFor).join('\n')}`);
    wasDisputed = answers !== undefined;
    const isEarly = performance.now() < reasonFromMs;
    if (!isEarly && !wasDisputed) await tellWhyItWaits(task, context, line);
    if (performance.now() >= endMs) throw new CliError(exitCodes.timeout, `task ${id} is still ${state}`);
    // A node answers early only at the task's end, and a person should soon hear of a closed gate or a dispute.
    const mostMs = agree !== undefined && !wasDisputed ? 1000 : isEarly ? reasonMs + 10 : 10_000;
    const waitMs = Math.max(1, Math.min(mostMs, Math.ceil(endMs - performance.now())));
    answer = await http.awaited(taskPath(id), { query: { consistency }, waitMs }, endMs);
  }
  return answer;
}

function describe({
  id,
  type,
  state,
  attempt,
  attemptsBefore,
  agent,
  winner,
  agreed,
  pickedBy,
  model,
  progress,
  note,
  result,
  error,
  stack,
}: TaskAnswer): string {
  const facts = [
    `task ${id}  ${type}  ${state}  attempt ${shownAttempt({ attempt, attemptsBefore })}${typeof agent === 'string' ? `  agent ${agent}` : ''}`,
    ...(winner === undefined ? [] : [`winner  ${winner}`]),
    ...(agreed === undefined ? [] : [`agreed  ${agreedText({ agreed, pickedBy })}`]),
    ...(model === undefined ? [] : [`model   ${model}`]),
    ...(typeof progress === 'number' ? [`progress ${progress}`] : []),
    ...(typeof note === 'string' ? [`note    ${JSON.stringify(note)}`] : []),
    ...(result === undefined || result === null ? [] : [`result  ${JSON.stringify(result)}`]),
    ...(error === undefined || error === null ? [] : [`error   ${typeof error === 'string' ? error : JSON.stringify(error)}`]),
    ...(stack === undefined ? [] : [`stack   ${stack.replaceAll('\n', '\n        ')}`]),
  ];
  return facts.join('\n');
}
