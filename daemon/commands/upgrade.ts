import { type Command, Option } from 'commander';
import { durationFrom, list } from '../cli/arguments.ts';
import type { Context } from '../cli/context.ts';
import { example } from '../cli/example.ts';
import { openSession, type Session } from '../cli/session.ts';
import { check, type CheckFlags, type Judgement } from '../upgrade/check.ts';
import { finish } from '../upgrade/finish.ts';
import { goBack, next, type NextFlags, type Permitted } from '../upgrade/next.ts';
import { givenPermit, upgradeSchema } from '../upgrade/survey.ts';
import { CliError, exitCodes } from '../cli/errors.ts';
import { floorVersion } from '../../src/state/versions.ts';

const withoutFlag = ['--without <names>', 'comma-separated names of dead members to ignore', list] as const;

/** `upgrade`. */
export function addUpgradeCommands(program: Command, context: Context): void {
  const upgrade = program.command('upgrade').description('roll out a release node by node, judge each step, go back, and finish');

  upgrade
    .command('status')
    .description('show the state version of the cluster, the newest one that each member supports, and the permit to restart')
    .addHelpText('after', example('quorate upgrade status'))
    .action(async (_flags: unknown, command: Command) => {
      const session = openSession(command, context);
      const answer = upgradeSchema.loose().parse(await session.http.request('GET', '/v1/upgrade'));
      const permit = answer.version < floorVersion ? undefined : await givenPermit(session);
      show(session, { ...answer, permit: permit ?? null });
      if (permit !== undefined)
        session.printer.note(`${permit.node} has the permit to restart until ${new Date(permit.untilMs).toISOString()}.`);
    });

  upgrade
    .command('next')
    .description('print the node that may be restarted now, and give it the permit; nothing if none is left; exit 8 if it is not safe')
    .option('--back', 'name the next node to go back to the previous release; it first takes the state of one with that release')
    .addOption(new Option('--again', 'begin a new round, in which every node is restarted').conflicts('back'))
    .option('--wait <duration>', 'how long to wait until it is safe (default 2s)', durationFrom('0s', '1h'))
    .option(...withoutFlag)
    .addHelpText('after', example('quorate upgrade next --wait 10m'))
    .action(async (flags: NextFlags, command: Command) => {
      const session = openSession(command, context);
      showNext(session, await next(session, flags), flags.back === true);
    });

  upgrade
    .command('check')
    .description('judge the last step by states, readiness, crashes, failed requests, p99 and elections; exit 8: go back')
    .option('--since <duration>', 'how far to look back (default 5m)', durationFrom('1s', '1h'))
    .option(...withoutFlag)
    .addHelpText('after', example('quorate upgrade check --since 5m'))
    .action(async (flags: CheckFlags, command: Command) => {
      const session = openSession(command, context);
      showJudgement(session, await check(session, flags));
    });

  upgrade
    .command('finish')
    .description('remove former voters with the old release, and enable the new commands; a downgrade is impossible afterwards')
    .option(...withoutFlag)
    .option('--force', 'remove them also if a voter has yet to copy their history')
    .addHelpText('after', example('quorate upgrade finish'))
    .action(async ({ without, force }: { readonly without?: readonly string[]; readonly force?: boolean }, command: Command) => {
      const session = openSession(command, context);
      show(session, await finish(session, without, force));
    });
}

function show({ printer }: Session, answer: unknown): void {
  const { version, members } = upgradeSchema.parse(answer);
  printer.rows(answer, members, ['NODE', 'KNOWS', 'STATE VERSION'], ({ name, knows, holds }) => [
    name,
    knows === 0 ? 'unreachable' : `${knows}${holds ? ' (held back)' : ''}`,
    String(version),
  ]);
}

const allDone = 'Every node has been restarted. Next: quorate upgrade finish; or for another release: quorate upgrade next --again';

function showNext({ printer }: Session, permitted: Permitted | undefined, isBack: boolean): void {
  if (permitted === undefined) {
    if (printer.format !== 'table') printer.value({ node: null, left: 0 }, () => '');
    printer.note(isBack ? 'No node is left to go back.' : allDone);
    return;
  }
  const { node, left } = permitted;
  printer.value(permitted, () => node);
  printer.note(`Restart ${node} with the ${isBack ? 'previous' : 'new'} release within 10 min. Left after it: ${left}.`);
}

/** @throws CliError if the cluster should go back. */
function showJudgement({ printer }: Session, answer: Judgement): void {
  const { checks, unseen } = answer;
  const failed = checks.filter(({ verdict }) => verdict === 'go back');
  printer.rows(answer, checks, ['CHECK', 'VERDICT', 'DETAIL'], (one) => [one.check, one.verdict, one.detail]);
  if (unseen.length > 0) printer.note(`Not counted: ${unseen.join(', ')}. A learner gets the token only if it is in --endpoints.`);
  if (failed.length > 0)
    throw new CliError(exitCodes.unhealthy, `go back: ${failed.map((one) => `${one.check}: ${one.detail}`).join('; ')}`, goBack);
}
