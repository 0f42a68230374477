import { type Command, Option } from 'commander';
import * as z from 'zod';
import { isFinal } from '../../../src/contract/coding/landing-end.ts';
import { pruningAnswer, startedLandingAnswer } from '../../../src/contract/coding/landing.ts';
import { lookupsMs } from '../../../src/core/landing.ts';
import { isFailure, taskStates } from '../../../src/tasks/task.ts';
import { taskPath } from '../../cli/answers/tasks.ts';
import type { Context } from '../../cli/context.ts';
import { CliError, exitCodes, usageError } from '../../cli/errors.ts';
import { example } from '../../cli/example.ts';
import { pause } from '../../cli/http.ts';
import { byFlag, personOf } from '../../cli/person.ts';
import { openSession, type Session } from '../../cli/session.ts';
import { wholeTaskId } from '../../cli/short-ids.ts';
import { sourceHeaders, sourceOfCommand } from '../../cli/source.ts';
import { few } from '../explain/explanations.ts';
import { followLanding, hasLandingEnded, printLanding } from './following.ts';

interface LandFlags {
  readonly batch?: string;
  readonly onto?: string;
  readonly wait?: boolean;
  readonly acceptResolutions?: boolean;
  readonly pullRequest?: boolean;
  readonly prune?: boolean;
  readonly by?: string;
}

interface Choice {
  readonly batch: string | undefined;
  readonly tasks: readonly string[] | undefined;
}

/** `land`. */
export function addLandCommand(program: Command, context: Context): void {
  program
    .command('land')
    .description('put approved changes on a branch, one after the other, each checked on its tip')
    .argument('[ids...]', 'tasks whose changes land, in this order')
    .option('--batch <id>', 'land the approved changes of this batch, in row order')
    .option('--onto <branch>', 'the target branch')
    .option('--wait', 'show the progress, and exit with 1 unless all have landed')
    .option('--accept-resolutions', "land a tool's resolution of a conflict or a failed check once it passes, without another approval")
    .option('--pull-request', 'open a pull request for each change, and follow it to its merge; needs a worker with --forge')
    .addOption(
      new Option('--prune', 'land nothing; remove the branches, saves and worktrees of rejected and merged changes').conflicts([
        'onto',
        'acceptResolutions',
        'pullRequest',
      ]),
    )
    .option(...byFlag)
    .addHelpText('after', example('quorate land --batch night --onto main --wait'))
    .action(async (ids: readonly string[], flags: LandFlags, command: Command) => {
      const session = openSession(command, context);
      if (ids.length > 0 && flags.batch !== undefined) throw usageError('ids and --batch exclude each other', 'use one of them');
      const tasks = ids.length === 0 ? undefined : await Promise.all(ids.map((id) => wholeTaskId(id, session)));
      await (flags.prune === true ? prune({ batch: flags.batch, tasks }, session) : land({ batch: flags.batch, tasks }, flags, session));
    });
}

async function land(choice: Choice, { onto, wait, acceptResolutions, pullRequest, by }: LandFlags, session: Session): Promise<void> {
  const { http, printer, context } = session;
  if ((choice.batch ?? choice.tasks) === undefined) throw usageError('no changes are named', 'add --batch ID, or the ids of tasks');
  if (onto === undefined) throw usageError('no target is named', 'add --onto main, or another branch');
  const body = { ...choice, onto, acceptResolutions, pullRequest, by: personOf(by, context.env) };
  const headers = sourceHeaders(await sourceOfCommand(context));
  const started = startedLandingAnswer.parse(
    await http.request('POST', '/v1/landings', { body, headers, patienceMs: lookupsMs, isRepeatable: true }),
  );
  const { id, items, skipped } = started;
  for (const why of new Set(skipped.map((row) => row.why)))
    printer.note(`Left out (${why}): ${few(skipped.flatMap((row) => (row.why === why ? row.id : [])))}`);
  if (items.length === 0)
    throw new CliError(exitCodes.error, 'no change is approved', 'review them in `quorate ui`, or with `quorate task review ID --approve`');
  // A repeated landing may have failed already.
  if (id !== undefined && (wait === true || (items.every((item) => isFinal(item)) && (await hasLandingEnded(id, session)))))
    return await followLanding({ ...started, id }, session);
  printLanding(started, session, 'unfinished');
  if (id !== undefined && printer.format === 'table')
    printer.note(`The landing is task ${id}. To follow it, repeat this command with --wait.`);
}

const pruneTaskSchema = z.object({
  state: z.enum(taskStates),
  error: z.string().nullish(),
  result: z.object({ pruned: z.array(z.string()) }).nullish(),
});

/** Waits for the workers, because a person expects the branches to be gone when the command ends. */
async function prune(body: Choice, { http, printer, context, settings }: Session): Promise<void> {
  const headers = sourceHeaders(await sourceOfCommand(context));
  const { tasks } = pruningAnswer.parse(await http.request('POST', '/v1/landings/prune', { body, headers, isRepeatable: true }));
  if (tasks.length === 0)
    throw new CliError(exitCodes.error, 'no worker of this repository is running', 'start `quorate agent run --worktree` in each clone');
  const pruned = new Set<string>();
  const endMs = performance.now() + (settings.givenTimeoutMs ?? 60_000);
  for (let left = tasks; left[0] !== undefined; await pause(100, context.interrupt)) {
    const { state, error, result } = pruneTaskSchema.parse(await http.awaited(taskPath(left[0]), {}));
    if (isFailure(state)) throw new CliError(exitCodes.error, `task ${left[0]} is ${state}: ${error ?? 'nothing is pruned'}`);
    for (const id of result?.pruned ?? []) pruned.add(id);
    if (state === 'succeeded') left = left.slice(1);
    else if (performance.now() > endMs) throw new CliError(exitCodes.timeout, `${few(left)} will prune when a worker is free`);
  }
  printer.value({ pruned: [...pruned] }, () => (pruned.size === 0 ? 'nothing to prune' : `pruned ${[...pruned].join(', ')}`));
}
