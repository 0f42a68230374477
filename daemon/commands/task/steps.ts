import type { Command } from 'commander';
import type * as z from 'zod';
import { isObject } from '../../../src/core/object-of.ts';
import { stepsAnswer } from '../../../src/contract/answers/steps.ts';
import { lenient } from '../../../src/contract/lenient.ts';
import { submittedSchema, taskPath } from '../../cli/answers/tasks.ts';
import { durationText } from '../../cli/arguments.ts';
import type { Context } from '../../cli/context.ts';
import { example } from '../../cli/example.ts';
import { pairsText } from '../../cli/facts.ts';
import { tableText } from '../../cli/output.ts';
import { wordsOf } from '../../cli/payload.ts';
import { openSession, type Session } from '../../cli/session.ts';
import { onTask, withTask } from '../../cli/short-ids.ts';
import { amounts } from '../../cli/amounts.ts';

const stepsSchema = lenient(stepsAnswer);
/** Characters of a value in the table. */
const maxShown = 60;

/** `task steps`, `signal` and `budget`. */
export function addStepVerbs(task: Command, context: Context): void {
  task
    .command('steps')
    .description('show the saved steps of a task, its wait and its unread signals')
    .argument('<id>')
    .addHelpText('after', example('quorate task steps order-1'))
    .action(onTask(context, showSteps));
  task
    .command('signal')
    .description('send a signal to a task, which keeps it until it waits for it')
    .argument('<id>')
    .argument('<name>')
    .argument('[value]', 'text or JSON, @file, or - for stdin')
    .addHelpText('after', example(`quorate task signal order-1 packed '{"code": "X1"}'`))
    .action(async (given: string, name: string, text: string | undefined, _flags: unknown, command: Command) => {
      const session = openSession(command, context);
      const body = { value: text === undefined ? null : await wordsOf(text, context) };
      const answer = await withTask(given, session, (id) =>
        session.http.request('POST', `${taskPath(id)}/signals/${encodeURIComponent(name)}`, {
          body,
          isRepeatable: true,
          idempotencyKey: crypto.randomUUID(),
        }),
      );
      const { id, state } = submittedSchema.parse(answer);
      session.printer.value(answer, () => `task ${id} has the signal ${name}, and is ${state}`);
    });
  task
    .command('budget')
    .description('change the budget of a task and its children')
    .argument('<id>')
    .argument('<amounts>', 'the new limits, such as usd=10', amounts(Number))
    .addHelpText('after', example('quorate task budget research-1 usd=10'))
    .action(async (given: string, budget: Readonly<Record<string, number>>, _flags: unknown, command: Command) => {
      const session = openSession(command, context);
      const answer = await withTask(given, session, (id) => session.http.request('PUT', `${taskPath(id)}/budget`, { body: { budget } }));
      const { id, state } = submittedSchema.parse(answer);
      session.printer.value(answer, () => `task ${id} has the budget ${pairsText(budget)}, and is ${state}`);
    });
}

async function showSteps(id: string, { http, printer, settings }: Session): Promise<void> {
  const answer = await http.request('GET', `${taskPath(id)}/steps`, { query: { consistency: settings.consistency } });
  printer.value(answer, () => {
    const rows = rowsOf(stepsSchema.parse(answer));
    return rows.length === 0 ? `task ${id} has no steps` : tableText(['NAME', 'KIND', 'STARTED', 'TOOK', 'VALUE'], rows, printer.colors);
  });
}

function rowsOf({
  items,
  retries = [],
  wait: only,
  waits = only ? [only] : [],
  signals,
  saved,
}: z.infer<typeof stepsSchema>): readonly (readonly string[])[] {
  const rows = items.map(({ name, kind, startedAt, endedAt, value, error }) => [
    name,
    kind,
    startedAt,
    durationText(Date.parse(endedAt) - Date.parse(startedAt)),
    error === undefined
      ? brief(kind === 'call' && isObject(value) && 'result' in value ? value['result'] : value)
      : `failed: ${brief(error)}`,
  ]);
  for (const { name, attempts, error } of retries) rows.push([name, 'run', '', '', `attempt ${attempts} failed: ${brief(error)}`]);
  for (const wait of waits) {
    const terms = ['waits', wait.names.length > 0 && `for ${wait.names.join(', ')}`, wait.until && `until ${wait.until}`];
    rows.push([wait.name, wait.kind, wait.startedAt, '', terms.filter(Boolean).join(' ')]);
  }
  for (const { name, sentAt, value } of signals) rows.push([name, 'unread signal', sentAt, '', brief(value)]);
  return saved === undefined ? rows : [...rows, ['', 'checkpoint', '', '', brief(saved)]];
}

function brief(value: unknown): string {
  const text = JSON.stringify(value);
  return text.length <= maxShown ? text : `${text.slice(0, maxShown - 1)}…`;
}
