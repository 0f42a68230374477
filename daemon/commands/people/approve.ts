import type { Command } from 'commander';
import { changeSchema } from '../../../src/contract/coding/change.ts';
import { taskArgument } from '../../../src/core/ids.ts';
import { submittedSchema, taskSchema, taskPath } from '../../cli/answers/tasks.ts';
import { durationFrom } from '../../cli/arguments.ts';
import type { Context } from '../../cli/context.ts';
import { CliError, exitCodes, usageError } from '../../cli/errors.ts';
import { example } from '../../cli/example.ts';
import { byFlag, personOf } from '../../cli/person.ts';
import type { Session } from '../../cli/session.ts';
import { onTask } from '../../cli/short-ids.ts';
import { stateText } from '../task/task.ts';
import { needingVotes } from '../vote/fourth-voter.ts';
import { whereToCast } from '../vote/own-ballot.ts';
import { castCommand, voteSchema } from '../vote/vote-text.ts';
import { decided, judge } from '../vote/vote.ts';

interface ApproveFlags {
  readonly reject?: boolean;
  readonly reason?: string;
  readonly by?: string;
  readonly openFor?: number;
}

const usualOpenMs = 600_000;
const withCommit = changeSchema.pick({ commit: true });

/** `approve`. */
export function addApproveCommand(program: Command, context: Context): void {
  program
    .command('approve')
    .description('approve a task that waits for a person; if it needs a vote, hold that')
    .argument('<id>')
    .option('--reject', 'cancel the task instead')
    .option('--reason <text>', "kept in the task's history")
    .option(...byFlag)
    .option('--open-for <duration>', 'time for the members to vote (default 10m)', durationFrom('100ms', '7d'))
    .addHelpText('after', example(`quorate approve publish-7 --reason 'checked the draft'`))
    .action(
      onTask(context, async (id, session, { reject = false, reason, by, openFor = usualOpenMs }: ApproveFlags) => {
        const { http, printer } = session;
        const { state, approval, approvalPayload, result } = taskSchema.parse(await http.request('GET', taskPath(id)));
        if (approval === undefined && withCommit.safeParse(result).success)
          throw new CliError(
            exitCodes.conflict,
            `task ${id} needs no approval`,
            `judge its change with \`quorate task review ${taskArgument(id)} --${reject ? 'reject' : 'approve'}\``,
          );
        if (approval === undefined)
          throw new CliError(exitCodes.conflict, `task ${id} needs no approval`, `see \`quorate explain task ${taskArgument(id)}\``);
        if (state !== 'blocked') throw new CliError(exitCodes.conflict, `task ${id} waits for no approval: it is ${state}`);
        const isVoted = approvalPayload !== undefined && !reject;
        if (isVoted && (reason ?? by) !== undefined)
          throw usageError(`task ${id} needs a vote, which has no name or reason`, 'leave out --reason and --by');
        const body = { open: !reject, by: personOf(by, context.env), reason };
        const answer = isVoted
          ? await approveByVote(id, approvalPayload, openFor, session)
          : await http.request('POST', `${taskPath(id)}/gates/approval`, { body });
        printer.value(answer, () => `task ${id} is ${reject ? 'rejected' : 'approved'}, ${stateText(submittedSchema.parse(answer))}`);
      }),
    );
}

/**
 * Opens the vote, or joins the open one, and waits for its effect. The cluster carries out an approval by itself, so
 * the last request is usually a repeat, whose answer tells that the task may start.
 *
 * @throws CliError unless the members approve.
 */
async function approveByVote(id: string, payload: string, timeoutMs: number, session: Session): Promise<unknown> {
  const { http, printer } = session;
  const asked = { subject: `task:${id}`, kind: 'task-approve', payload };
  const opened = await needingVotes(session, http.request('POST', '/v1/votes', { body: { ...asked, timeoutMs } }));
  const vote = voteSchema.parse(opened);
  if (vote.state === 'open') printer.note(`The vote is open. ${whereToCast(session, castCommand(vote.id, 'approve', asked))}`);
  const ended = await decided(opened, session);
  judge(ended, 'approve');
  const body = { certificate: voteSchema.parse(ended).certificate, subject: `task:${id}`, payload };
  const enacted = await http.request('POST', '/v1/decisions', { body, isRepeatable: true });
  const { state } = taskSchema.parse(await http.request('GET', taskPath(id)));
  return Object.assign({ id, state }, enacted);
}
