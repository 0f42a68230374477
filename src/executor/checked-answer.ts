import { FatalTaskError } from '../client/index.ts';
import { shortenedText } from '../client/worker/outcome.ts';
import { plainTextOf } from '../contract/prompt.ts';
import { messageOf } from '../core/errors.ts';
import { parseJson } from '../core/parse-json.ts';
import type * as Validator from '../json-schema/schema-check.ts';
import type { Driver, Workspace } from './drivers/driver.ts';
import type { Execution } from './execution/execution.ts';

const maxCorrections = 2;

/**
 * Returns the driver's answer. If the task has a schema, a wrong answer goes back to the driver with its flaw.
 *
 * @throws FatalTaskError if the last correction is wrong too, because further attempts would multiply the cost.
 */
export async function checkedAnswer(driver: Driver, execution: Execution, workspace: Workspace): Promise<unknown> {
  const { answerSchema } = execution.task;
  if (answerSchema === undefined) return await driver.takeTurn(execution, { workspace, round: 1 });
  const check = await loadCheck(answerSchema);
  let request: string | undefined;
  for (let round = 1; ; round++) {
    const answer = await driver.takeTurn(execution, { workspace, round, request });
    execution.ended.throwIfAborted();
    const { value, flaw } = readAnswer(answer, check);
    if (flaw === undefined) return value;
    if (round > maxCorrections)
      throw new FatalTaskError(
        `the answer doesn't fit the schema after ${maxCorrections} corrections: ${flaw}. It was: ${shortenedText(plainTextOf(answer), 500)}`,
      );
    execution.note(`the answer goes back: ${flaw}`);
    request = `Your last answer was rejected: ${flaw}. Answer again, only with JSON that fits the schema.`;
  }
}

/** Other commands start without the validator. A worker loads it at its start, because an upgrade replaces its file. */
export const loadValidator = (): Promise<typeof Validator> => import('../json-schema/schema-check.ts');

/** @throws FatalTaskError if the schema is not valid. So does the check if it takes too long. */
export async function loadCheck(schema: Readonly<Record<string, unknown>>): Promise<Validator.SchemaCheck> {
  const { checkFor } = await loadValidator();
  const check = fatalIfThrown('the schema is no valid JSON Schema: ', () => checkFor(schema));
  return (answer) => fatalIfThrown('', () => check(answer));
}

function fatalIfThrown<Value>(context: string, work: () => Value): Value {
  try {
    return work();
  } catch (error) {
    throw new FatalTaskError(context + messageOf(error));
  }
}

/** A command's output arrives parsed if it is JSON, and a model's answer always as text. */
function readAnswer(answer: unknown, check: Validator.SchemaCheck): { readonly value?: unknown; readonly flaw: string | undefined } {
  if (typeof answer !== 'string') return { value: answer, flaw: check(answer) };
  let value: unknown;
  try {
    value = parseJson(withoutFence(answer).trim());
  } catch (error) {
    return { value: answer, flaw: check(answer) && `it is not valid JSON: ${messageOf(error)}` };
  }
  const flaw = check(value);
  // The text `1.10` or `4021e17` stays a text if the schema allows one.
  const mayBeText = typeof value === 'number' && (flaw !== undefined || String(value) !== answer.trim());
  return mayBeText && check(answer) === undefined ? { value: answer, flaw: undefined } : { value, flaw };
}

/** The content of the only code block. With several blocks, any choice would be a guess. */
function withoutFence(text: string): string {
  if (/^\s*[[{"]/.test(text)) return text;
  const start = text.indexOf('```');
  const end = text.lastIndexOf('```');
  return start === end ? text : text.slice(start + 3, end).replace(/^ ?json/i, '');
}
