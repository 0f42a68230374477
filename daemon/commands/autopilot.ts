import { randomUUID } from 'node:crypto';
import type { Command } from 'commander';
import { autopilotAnswer } from '../../src/contract/answers/autopilot.ts';
import { pickFields } from '../../src/contract/lenient.ts';
import { durationFrom, durationText } from '../cli/arguments.ts';
import type { Context } from '../cli/context.ts';
import { usageError } from '../cli/errors.ts';
import { example } from '../cli/example.ts';
import { factLines } from '../cli/facts.ts';
import { colorsFor, tableText } from '../cli/output.ts';
import { openSession, type Session } from '../cli/session.ts';

const autopilotSchema = pickFields(
  autopilotAnswer,
  'mode',
  'replaceAfterMs',
  'stableForMs',
  'state',
  'reason',
  'detail',
  'exchange',
  'members',
  'history',
);

interface SetFlags {
  readonly mode?: string;
  readonly replaceAfter?: number;
  readonly stableFor?: number;
}

/** `autopilot …`. */
export function addAutopilotCommands(program: Command, context: Context): void {
  const autopilot = program.command('autopilot').description('exchange lost voters for spares, and keep the layout');

  autopilot
    .command('status')
    .description("show what autopilot does or would do, and why it doesn't")
    .addHelpText('after', example('quorate autopilot status'))
    .action(async (_flags: unknown, command: Command) => {
      const session = openSession(command, context);
      show(session, context, await session.http.request('GET', '/v1/autopilot'));
    });

  const set = autopilot
    .command('set')
    .description('change the given settings of autopilot, for the whole cluster')
    .addHelpText('after', example('quorate autopilot set --mode act --replace-after 10m'));
  set
    .addOption(
      set.createOption('--mode <mode>', 'off, advise (only say what it would do; at first) or act').choices(['off', 'advise', 'act']),
    )
    .option(
      '--replace-after <duration>',
      'how long a voter must be missed; longer than any restart (at first 5m)',
      durationFrom('1s', '7d'),
    )
    .option('--stable-for <duration>', 'how long a spare must be healthy, and the links steady (at first 30s)', durationFrom('1s', '7d'))
    .action(async ({ mode, replaceAfter: replaceAfterMs, stableFor: stableForMs }: SetFlags, command: Command) => {
      if ((mode ?? replaceAfterMs ?? stableForMs) === undefined)
        throw usageError('no setting is given', 'add --mode, --replace-after or --stable-for');
      const session = openSession(command, context);
      const body = { mode, replaceAfterMs, stableForMs };
      show(
        session,
        context,
        await session.http.request('PUT', '/v1/autopilot', { body, isRepeatable: true, idempotencyKey: randomUUID() }),
      );
    });
}

function show({ printer }: Session, context: Context, answer: unknown): void {
  const { mode, replaceAfterMs, stableForMs, state, reason, detail, exchange: next, members, history } = autopilotSchema.parse(answer);
  const last = history.at(-1);
  const facts = factLines([
    ['mode', `${mode}; replace after ${durationText(replaceAfterMs)}, stable for ${durationText(stableForMs)}`],
    ['state', state === reason ? state : `${state} (${reason})`],
    [state === 'acting' ? 'does' : 'would', next === null ? undefined : `exchange voter ${next.old} for spare ${next.new}`],
    ['why', detail],
    ['last', last && `exchanged ${last.old} for ${last.new} at ${new Date(last.ts).toISOString()}`],
  ]);
  const sorted = members.toSorted((a, b) => a.name.localeCompare(b.name, 'en', { numeric: true }));
  const rows = sorted.map(({ name, role, region, zone, missedMs, healthyMs }) => [
    name,
    role,
    region ?? '-',
    zone ?? '-',
    `${missedMs > 0 ? 'missed' : 'healthy'} for ${durationText(1000 * Math.floor((missedMs + healthyMs) / 1000))}`,
  ]);
  const table = rows.length === 0 ? [] : ['', tableText(['NAME', 'ROLE', 'REGION', 'ZONE', 'HEALTH'], rows, colorsFor(context)).trimEnd()];
  printer.value(answer, () => [...facts, ...table].join('\n'));
}
