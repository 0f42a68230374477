import { type Command, InvalidArgumentError, Option } from 'commander';
import { approvalEffectOf } from '../../../src/contract/coding/approval-effect.ts';
import { changeFiles } from '../../../src/contract/coding/change.ts';
import { taskArgument } from '../../../src/core/ids.ts';
import { checkText, type ShownChange, shownChangeSchema, sizeText, verdictText } from '../../cli/answers/changes.ts';
import { taskPath } from '../../cli/answers/tasks.ts';
import type { Context } from '../../cli/context.ts';
import { CliError, exitCodes, usageError } from '../../cli/errors.ts';
import { example } from '../../cli/example.ts';
import { type Fact, factLines } from '../../cli/facts.ts';
import { ApiError } from '../../cli/http.ts';
import { byFlag, personOf } from '../../cli/person.ts';
import { openSession, type Session } from '../../cli/session.ts';
import { onTask, withTask } from '../../cli/short-ids.ts';
import { readAttached } from './attached-files.ts';
import { noteGaps } from './output.ts';

interface CommitFlag {
  readonly commit?: string;
}

interface ReviewFlags extends CommitFlag {
  readonly approve?: boolean;
  readonly reject?: boolean;
  readonly ask?: string;
  readonly base?: string;
  readonly reason?: string;
  readonly by?: string;
}

function commitPrefix(text: string): string {
  if (!/^[\da-f]{7,64}$/i.test(text)) throw new InvalidArgumentError("Expected a commit's hash, or at least its first 7 digits.");
  return text.toLowerCase();
}

const commitFlag = ['--commit <hash>', 'fail unless the change is this commit', commitPrefix] as const;

/** `task diff` and `task review`. */
export function addChangeVerbs(task: Command, context: Context): void {
  task
    .command('diff')
    .description('print the change of a task of `agent run --worktree` as a patch for `git apply`, also if the task is dead')
    .argument('<id>')
    .option(...commitFlag)
    .option('--whole', 'of a resolution, print the whole change, and not only what differs from the approved one')
    .addHelpText('after', example('quorate task diff night-7 > night-7.patch'))
    .action(onTask(context, printDiff));
  task
    .command('review')
    .description('approve or reject the changes of tasks, or ask for changes; without these flags, show each with its verdict')
    .argument('<id>')
    .argument('[ids...]', 'further tasks, which get the same verdict')
    .addOption(new Option('--approve', 'record an approval; `quorate land` merges approved changes').conflicts(['reject', 'ask']))
    .addOption(new Option('--reject', 'record a rejection').conflicts('ask'))
    .addOption(new Option('--ask <text>', 'submit a task that makes these changes in the same worktree').conflicts('reason'))
    .addOption(
      new Option('--base <branch>', 'submit a task that moves the change onto this branch, tag or commit').conflicts([
        'approve',
        'reject',
        'reason',
      ]),
    )
    .option('--reason <text>', 'kept with the approval or rejection')
    .option(...byFlag)
    .option(...commitFlag)
    .addHelpText('after', example(`quorate task review night-7 --ask 'Keep the old name as an alias.'`))
    .action((id: string, others: readonly string[], flags: ReviewFlags, command: Command) =>
      reviewAll([id, ...others], openSession(command, context), flags),
    );
}

/** @throws CliError if the task has no change, or another commit. */
async function readChange(id: string, { http, printer, settings: { consistency } }: Session, commit = ''): Promise<ShownChange> {
  const answer = await http.request('GET', `${taskPath(id)}/change`, { query: { consistency } }).catch((error: unknown) => {
    if (!(error instanceof ApiError) || (error.code !== 'wrong_state' && error.code !== 'not_found')) throw error;
    const next = error.code === 'wrong_state' ? 'wait for it with `quorate task wait' : 'see its attempts with `quorate history get';
    throw new CliError(error.exitCode, error.message, `${next} ${taskArgument(id)}\``);
  });
  const change = shownChangeSchema.parse(answer);
  noteGaps(printer, change.gaps);
  if (change.commit.startsWith(commit)) return change;
  throw new CliError(exitCodes.conflict, `the change of task ${id} is commit ${change.commit}, not ${commit}`);
}

async function printDiff(id: string, session: Session, flags: CommitFlag & { readonly whole?: boolean }): Promise<void> {
  const { printer, context } = session;
  const change = await readChange(id, session, flags.commit);
  const { task, fence, patchBytes, branch, base, commit, check, revision } = change;
  const resolved = flags.whole === true || change.resolutionBytes === undefined ? undefined : change.resolution?.of;
  if (resolved !== undefined) printer.note(`This is only what differs from the approved change ${resolved}; --whole prints all of it.`);
  else if (patchBytes === undefined)
    throw new CliError(
      exitCodes.notFound,
      `the diff of task ${id} is over 8 MiB, so only ${branch === undefined ? "its worker's repository" : `the branch ${branch}`} has it`,
      `run there: git diff --binary ${base} ${commit}`,
    );
  const bytes = await readAttached(
    task,
    resolved === undefined ? changeFiles.patch : changeFiles.resolution,
    { attemptFence: fence },
    session,
  );
  if (check?.passed === false) printer.note(`The change of task ${id} has failed its check.`);
  if (revision !== undefined) printer.note(`This is the change before its revision; see \`quorate task diff ${taskArgument(revision)}\`.`);
  if (bytes.length === 0) printer.note(`Task ${id} has changed no file.`);
  if (printer.format === 'table' && !context.stdoutIsTerminal) return context.outBytes(bytes);
  const patch = new TextDecoder().decode(bytes);
  return printer.value({ ...change, patch }, () => coloured(patch, printer.colors));
}

function coloured(patch: string, { bold, dim, green, red }: Session['printer']['colors']): string {
  const byFirst = new Map(Object.entries({ '+': green, '-': red, '@': dim }));
  const colourOf = (line: string) => (line.startsWith('diff --git ') ? bold : byFirst.get(line.charAt(0)));
  return patch.replaceAll(/[^\n]+/g, (line) => colourOf(line)?.(line) ?? line);
}

async function reviewAll(ids: readonly string[], session: Session, flags: ReviewFlags): Promise<void> {
  const { approve, reject, base, ask = base && `Make sure that the change still works on ${base}.`, reason = ask, by, commit } = flags;
  const { http, context, printer } = session;
  const verdict = approve === true ? 'approved' : reject === true ? 'rejected' : ask === undefined ? undefined : 'changes_requested';
  if (verdict === undefined && (reason ?? by) !== undefined) throw usageError('no verdict is given', 'add --approve, --reject or --ask');
  if (ask?.trim() === '') throw usageError('--ask is empty', 'say what to change');
  if (commit !== undefined && ids.length > 1) throw usageError('--commit names the change of one task', 'review the tasks one by one');
  // All are read first, so that a mistyped id leaves no verdict half given.
  const changes: ShownChange[] = [];
  for (const given of new Set(ids)) changes.push(await withTask(given, session, (id) => readChange(id, session, commit)));
  const shown: ShownChange[] = [];
  const refusals: ApiError[] = [];
  for (const change of changes) {
    const body = { commit: change.commit, verdict, by: personOf(by, context.env), reason, base };
    try {
      const path = `${taskPath(change.task)}/reviews`;
      shown.push(verdict === undefined ? change : shownChangeSchema.parse(await http.request('POST', path, { body, isRepeatable: true })));
    } catch (error) {
      if (!(error instanceof ApiError) || error.code !== 'wrong_state' || ids.length === 1) throw error;
      printer.note(`${change.task}: ${error.message}`);
      refusals.push(error);
    }
  }
  printer.value(ids.length === 1 ? shown[0] : { items: shown }, () => shown.map((change) => factsOf(change)).join('\n\n'));
  if (refusals.length > 0) throw new CliError(exitCodes.conflict, `${refusals.length} of ${changes.length} reviews were refused`);
}

function factsOf(change: ShownChange): string {
  const { check, reviews, landing, resolution } = change;
  return factLines([
    ['task', change.task],
    ['verdict', verdictText(change)],
    ['landing', landing && [landing.state, `onto ${landing.onto}`, `task ${landing.id}`, landing.detail].filter(Boolean).join('  ')],
    ['resolves', resolution && `${resolution.of}  ${sizeText(resolution)}`],
    ['revision', change.revision],
    ['vote', change.vote && [change.vote, change.voteObjection && `doesn't count: ${change.voteObjection}`].filter(Boolean).join('  ')],
    ['lands', change.verdict === 'approved' ? undefined : approvalEffectOf(change)],
    ['size', sizeText(change)],
    ['check', `${checkText(change)}${check === undefined ? '' : ` in round ${check.rounds}: ${check.command}`}`],
    ['answer', change.answer && JSON.stringify(change.answer)],
    ['repository', change.repository],
    ['branch', change.branch],
    ['base', change.base],
    ['commit', change.commit],
    ...reviews.map(
      ({ at, verdict, by, token, reason }): Fact => [
        'review',
        [at, verdict, by && `by ${by}`, token && `token ${token}`, reason && JSON.stringify(reason)].filter(Boolean).join('  '),
      ],
    ),
  ]).join('\n');
}
