import { randomUUID } from 'node:crypto';
import { isDeepStrictEqual } from 'node:util';
import { type Command, Option } from 'commander';
import type * as z from 'zod';
import { scheduleAnswer } from '../../src/contract/answers/schedules.ts';
import { taskAnswer } from '../../src/contract/answers/tasks.ts';
import { pageWith, pickFields } from '../../src/contract/lenient.ts';
import { comparableFieldsOf } from '../../src/core/schema-fields.ts';
import { type PageFlags, withPages } from '../cli/arguments.ts';
import type { Context } from '../cli/context.ts';
import { usageError } from '../cli/errors.ts';
import { example } from '../cli/example.ts';
import { factLines } from '../cli/facts.ts';
import { ApiError } from '../cli/http.ts';
import { openSession, type Session } from '../cli/session.ts';
import { taskFieldsOf, type TaskFlags, withTaskFlags } from './task/task-flags.ts';

const scheduleSchema = pickFields(scheduleAnswer, 'name', 'cron', 'tz', 'overlap', 'missed', 'task', 'nextAt', 'lastTask', 'paused')
  .extend({ task: pickFields(taskAnswer, 'type').loose() })
  .loose();

interface SetFlags extends TaskFlags {
  readonly type?: string;
  readonly tz?: string;
  readonly overlap?: string;
  readonly missed?: string;
}

type Schedule = z.infer<typeof scheduleSchema>;

const pathOf = (name: string): string => `/v1/schedules/${encodeURIComponent(name)}`;

function scheduleText({ name, cron, tz, overlap, missed, task, nextAt, lastTask, paused }: Schedule): string {
  return factLines([
    ['schedule', name],
    ['dates', `${cron} in ${tz}`],
    ['next', paused ? 'paused' : (nextAt ?? 'none')],
    ['last', lastTask],
    ['overlap', overlap],
    ['missed', missed],
    ['task', JSON.stringify(task)],
  ]).join('\n');
}

/** `schedule list`, `get`, `set`, `pause`, `resume`, `delete`. */
export function addScheduleCommands(program: Command, context: Context): void {
  const schedule = program.command('schedule').description('submit tasks at the dates of a cron pattern');
  withPages(schedule.command('list').description('list schedules'))
    .addHelpText('after', example('quorate schedule list'))
    .action(async (flags: PageFlags, command: Command) => {
      const { http, printer, settings } = openSession(command, context);
      const answer = await http.request('GET', '/v1/schedules', { query: { ...flags, consistency: settings.consistency } });
      const { items, cursor } = pageWith(scheduleSchema).parse(answer);
      printer.rows(
        answer,
        items,
        ['SCHEDULE', 'CRON', 'ZONE', 'TYPE', 'NEXT', 'LAST TASK'],
        ({ name, cron, tz, task, nextAt, lastTask, paused }) => [
          name,
          cron,
          tz,
          task.type,
          paused ? 'paused' : (nextAt ?? '-'),
          lastTask ?? '-',
        ],
      );
      printer.more(cursor);
    });
  schedule
    .command('get')
    .description('show a schedule with its next date')
    .argument('<name>')
    .addHelpText('after', example('quorate schedule get nightly'))
    .action(async (name: string, _flags: unknown, command: Command) => {
      const { http, printer, settings } = openSession(command, context);
      const answer = await http.request('GET', pathOf(name), { query: { consistency: settings.consistency } });
      printer.value(answer, () => scheduleText(scheduleSchema.parse(answer)));
    });
  addSet(schedule, context);
  addPause(schedule, context, 'pause', 'skip the dates of a schedule until it is resumed');
  addPause(schedule, context, 'resume', 'let a paused schedule go on with its next date');
  schedule
    .command('delete')
    .description('delete a schedule; the tasks that it has submitted stay')
    .argument('<name>')
    .addHelpText('after', example('quorate schedule delete nightly'))
    .action(async (name: string, _flags: unknown, command: Command) => {
      const { http, printer } = openSession(command, context);
      printer.value(await http.request('DELETE', pathOf(name)), () => `schedule ${name} deleted`);
    });
}

function addPause(schedule: Command, context: Context, verb: 'pause' | 'resume', description: string): void {
  schedule
    .command(verb)
    .description(description)
    .argument('<name>')
    .addHelpText('after', example(`quorate schedule ${verb} nightly`))
    .action(async (name: string, _flags: unknown, command: Command) => {
      const { http, printer } = openSession(command, context);
      const answer = await http.request('POST', `${pathOf(name)}/${verb}`, { isRepeatable: true, idempotencyKey: randomUUID() });
      printer.value(answer, () => `schedule ${name} ${verb}d`);
    });
}

function addSet(schedule: Command, context: Context): void {
  const set = schedule
    .command('set')
    .description('create a schedule, or change the settings that are named')
    .addHelpText('after', example(`quorate schedule set nightly '0 2 * * *' --tz Europe/Berlin --type report --overlap skip --missed last`))
    .argument('<name>')
    .argument('[cron]', 'five fields, or six with the seconds first; in quotes; a new schedule needs it')
    .optionsGroup('The schedule:')
    .option('--tz <zone>', 'time zone, such as Europe/Berlin (default UTC)')
    .addOption(
      new Option('--overlap <rule>', 'for a date at which the last task is unfinished (default skip; queue with --missed all)').choices([
        'skip',
        'queue',
      ]),
    )
    .addOption(
      new Option('--missed <rule>', 'dates to make up for after the cluster was down (default last)').choices(['last', 'all', 'none']),
    )
    .optionsGroup('The task:')
    .option('--type <type>', 'type of its tasks; a new schedule needs it');
  withTaskFlags(set).action((name: string, cron: string | undefined, flags: SetFlags, command: Command) =>
    setSchedule(name, cron, flags, openSession(command, context)),
  );
}

async function setSchedule(name: string, cron: string | undefined, flags: SetFlags, { http, printer, context }: Session): Promise<void> {
  const { tz, overlap, missed, ...task } = flags;
  const named = await taskFieldsOf(task, context);
  const before = await http.request('GET', pathOf(name)).then(
    (answer) => scheduleSchema.parse(answer),
    (error: unknown) => {
      if (error instanceof ApiError && error.code === 'not_found') return undefined;
      throw error;
    },
  );
  if (before === undefined && (cron === undefined || task.type === undefined))
    throw usageError(`there is no schedule ${name}, and a new one needs a cron pattern and --type`);
  const body = {
    cron: cron ?? before?.cron,
    tz: tz ?? before?.tz,
    overlap: overlap ?? before?.overlap,
    missed: missed ?? before?.missed,
    task: {
      ...(before && chosenFieldsOf(before.task)),
      ...Object.fromEntries(Object.entries(named).filter(([, value]) => value !== undefined)),
    },
  };
  const answer = await http.request('PUT', pathOf(name), { body, isRepeatable: true, idempotencyKey: randomUUID() });
  printer.value(answer, () => `schedule ${name} set; its next date is ${scheduleSchema.parse(answer).nextAt}`);
  if (missed === 'all' && overlap === undefined && body.overlap === 'skip')
    printer.note('a missed date is skipped while the task of the one before is unfinished; add --overlap queue to run them all');
  const { timeZone } = new Intl.DateTimeFormat().resolvedOptions();
  if (body.tz === undefined && new Date().getTimezoneOffset() !== 0)
    printer.note(`its times are in UTC; add --tz ${timeZone} for those of this machine`);
}

/** Leaves out the compared fields that the node has derived from the schema, so that they follow a new one. */
function chosenFieldsOf({ agreeOn, ...task }: Schedule['task']): object {
  return isDeepStrictEqual(agreeOn, comparableFieldsOf(task['answerSchema'] ?? {})) ? task : { ...task, agreeOn };
}
