import { agreedText, authorText, sideBySide } from '../../../src/contract/agreement.ts';
import { taskArgument } from '../../../src/core/ids.ts';
import { type TaskAnswer, taskPath } from '../../cli/answers/tasks.ts';
import { CliError, exitCodes, usageError } from '../../cli/errors.ts';
import { colorsFor, tableText, visible } from '../../cli/output.ts';
import type { Session } from '../../cli/session.ts';
import { quoted } from '../../cli/suggestions.ts';

// `quorate answer` for a race whose agents don't agree.

type Answers = NonNullable<TaskAnswer['answers']>;

/** Characters of all answers in one line of the table. */
const tableWidth = 96;
/** The fewest characters of one answer. */
const minCellWidth = 16;

/** Prints the task's input, and its answers side by side. */
export function showAnswers(task: TaskAnswer, { printer }: Session): void {
  const { id, payload = null, agreeOn } = task;
  const answers = answersOf(task);
  const width = Math.max(minCellWidth, Math.floor(tableWidth / answers.length));
  const rows = sideBySide(answers, agreeOn).flatMap(({ name, cells, differs }) => wrapped([differs ? `${name} *` : name, ...cells], width));
  const head = ['FIELD', ...answers.map((answer) => visible(authorText(answer)))];
  printer.value({ id, payload, agreeOn, answers }, () =>
    [
      `task ${id}: ${task.waitsFor?.[0]?.detail}`,
      ...(payload === null ? [] : [`input  ${JSON.stringify(payload)}`]),
      '',
      tableText(head, rows, colorsFor({ env: {}, stdoutIsTerminal: false })),
      '* is compared, and differs. Pick one:',
      ...choicesIn(answers).map(({ capability }) => `  quorate answer ${taskArgument(id)} ${quoted(capability)}`),
    ].join('\n'),
  );
}

/** Ends the task with the answer that `choice` names: by its capability, its runner or its agent. */
export async function pickAnswer(task: TaskAnswer, choice: string, by: string | undefined, { http, printer }: Session): Promise<void> {
  const choices = choicesIn(answersOf(task));
  const named = (['capability', 'runner', 'agent'] as const).map((field) => choices.filter((each) => each[field] === choice));
  const [picked] = named.find(({ length }) => length === 1) ?? [];
  if (picked === undefined)
    throw usageError(
      `${JSON.stringify(choice)} doesn't name one answer of task ${task.id}`,
      `pick one of ${choices.map(({ capability }) => capability).join(', ')}; \`quorate answer ${taskArgument(task.id)}\` shows them`,
    );
  const request = { body: { runner: picked.runner, by }, isRepeatable: true, idempotencyKey: crypto.randomUUID() };
  const answer = await http.request('POST', `${taskPath(task.id)}/pick`, request);
  printer.value(answer, () => `task ${task.id} has succeeded with the answer of ${authorText(picked)}`);
}

/** @throws CliError unless the task waits for a person. */
function answersOf(task: TaskAnswer): Answers {
  const { id, state, answers, agreed, waitsFor } = task;
  if (answers !== undefined) return answers;
  const open = waitsFor === undefined ? `is ${state}` : 'is still waiting for its agents';
  const fact = agreed === undefined ? open : `already has the answer of ${agreedText(task)}`;
  throw new CliError(exitCodes.conflict, `task ${id} ${fact}`, `see \`quorate task get ${taskArgument(id)}\``);
}

const choicesIn = (answers: Answers): Answers => answers.filter(({ error }) => error === undefined);

/** Breaks the cells of one row into several rows, between words where that is possible. */
function wrapped(cells: readonly string[], width: number): readonly (readonly string[])[] {
  const line = new RegExp(`.{1,${width}}(?: |$)|.{1,${width}}`, 'gmu');
  const columns = cells.map((cell): readonly string[] => cell.match(line) ?? []);
  return Array.from({ length: Math.max(...columns.map(({ length }) => length)) }, (_, at) => columns.map((lines) => lines[at] ?? ''));
}
