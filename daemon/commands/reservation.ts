import type { Command } from 'commander';
import type * as z from 'zod';
import { reservationAnswer, reservedAnswer } from '../../src/contract/answers/reservations.ts';
import { pageWith, pickFields } from '../../src/contract/lenient.ts';
import { durationFrom, type PageFlags, withPages } from '../cli/arguments.ts';
import type { Context } from '../cli/context.ts';
import { CliError, exitCodes } from '../cli/errors.ts';
import { example } from '../cli/example.ts';
import { openSession } from '../cli/session.ts';

const reservationSchema = pickFields(reservationAnswer, 'id', 'path', 'fence', 'agent', 'shared', 'until', 'why');
const reservedSchema = pickFields(reservedAnswer, 'granted', 'held');

const head = ['ID', 'AGENT', 'PATH', 'SHARED', 'UNTIL', 'WHY'];
const rowOf = (one: z.infer<typeof reservationSchema>): string[] => [
  one.id,
  one.agent,
  one.path,
  one.shared ? 'yes' : 'no',
  one.until,
  one.why ?? '-',
];

interface TakeFlags {
  readonly agent: string;
  readonly ttl?: number;
  readonly shared?: boolean;
  readonly why?: string;
}

/** `reservation list`, `take`, `release`. */
export function addReservationCommands(program: Command, context: Context): void {
  const reservation = program.command('reservation').description("leases on files, which keep agents out of each other's way");
  withPages(reservation.command('list').description('list reservations, oldest first'))
    .option('--agent <id>', 'only those of this agent')
    .addHelpText('after', example('quorate reservation list --agent coder-1'))
    .action(async (flags: PageFlags, command: Command) => {
      const { http, printer, settings } = openSession(command, context);
      const answer = await http.request('GET', '/v1/reservations', { query: { ...flags, consistency: settings.consistency } });
      const { items, cursor } = pageWith(reservationSchema).parse(answer);
      printer.rows(answer, items, head, rowOf);
      printer.more(cursor);
    });
  reservation
    .command('take')
    .description('reserve path patterns for an agent, or renew them; exit code 5 if another agent holds any')
    .argument('<paths...>')
    .requiredOption('--agent <id>', 'a registered agent')
    .option('--ttl <duration>', 'end them after this long (default 1h)', durationFrom('1s', '4h'))
    .option('--shared', 'allow shared reservations of other agents')
    .option('--why <text>', 'the reason, for agents that want the same files')
    .addHelpText('after', example("quorate reservation take 'lib/auth/**' --agent coder-1 --ttl 30m --why 'new login'"))
    .action(async (paths: readonly string[], { ttl: ttlMs, ...flags }: TakeFlags, command: Command) => {
      const { http, printer } = openSession(command, context);
      const answer = await http.request('POST', '/v1/reservations', { body: { ...flags, paths, ttlMs }, isRepeatable: true });
      const { granted, held } = reservedSchema.parse(answer);
      printer.rows(answer, granted, head, rowOf);
      const conflicts = held.map((one) => `${one.path}: ${one.by} holds ${one.as} until ${one.until}${one.why ? ` (${one.why})` : ''}`);
      if (held.length > 0) throw new CliError(exitCodes.conflict, conflicts.join('; '), 'wait, or ask with `quorate agent message`');
    });
  reservation
    .command('release')
    .description('end a reservation')
    .argument('<id>')
    .addHelpText('after', example('quorate reservation release r786432'))
    .action(async (id: string, _flags: unknown, command: Command) => {
      const { http, printer } = openSession(command, context);
      printer.value(await http.request('DELETE', `/v1/reservations/${encodeURIComponent(id)}`), () => `reservation ${id} released`);
    });
}
