import { FatalTaskError, type WorkerTask } from '../../client/index.ts';
import { plainTextOf, splitPayload } from '../../contract/prompt.ts';

/** Limit of the predecessors' results in a prompt. The tools refuse or cut a prompt of some megabytes. */
const maxResultsLength = 600_000;

type Prompted = Pick<WorkerTask, 'type' | 'payload' | 'after' | 'prompt' | 'answerSchema'>;

/** The task's prompt, or else its payload or its type, and then the results of its predecessors. */
export function questionOf(task: Prompted): string {
  const { prompt, rest } = splitPayload(task.prompt ?? task.payload);
  return [
    task.prompt ?? (prompt.trim() === '' ? task.type : prompt),
    ...(Object.keys(rest).length === 0 ? [] : [plainTextOf(rest)]),
    ...resultsOf(task.after),
  ].join('\n\n');
}

/** For a driver that can't read `$QUORATE_AFTER_FILE`. @throws FatalTaskError if the question would lack a result. */
export function demandWholeQuestion({ after }: Pick<Prompted, 'after'>): void {
  const length = after.reduce((sum, { result }) => sum + (result === undefined ? 0 : plainTextOf(result).length), 0);
  if (length <= maxResultsLength) return;
  throw new FatalTaskError(
    `the results of the ${after.length} earlier tasks have ${length} characters; the limit of a prompt is ${maxResultsLength}. Split the task, or let the earlier tasks return less`,
  );
}

export const formatRuleOf = ({ answerSchema }: Pick<Prompted, 'answerSchema'>): string | undefined =>
  answerSchema && `Answer only with JSON that fits this JSON Schema:\n${JSON.stringify(answerSchema)}`;

export const paragraphsOf = (...texts: (string | undefined)[]): string => texts.filter((text) => text !== undefined).join('\n\n');

/** The first message to a coding tool. */
export const promptOf = (task: Prompted): string => asMessage(paragraphsOf(questionOf(task), formatRuleOf(task)));

/**
 * The tools take a leading / or ! for a command of their own. Gemini CLI passes its stdin to its sandbox as an
 * argument, where a leading - makes it a flag.
 */
export const asMessage = (text: string): string => (/^\s*[-/!]/.test(text) ? `Task: ${text}` : text);

/** A paragraph for each predecessor: its result, or why that is missing. */
function resultsOf(after: WorkerTask['after']): string[] {
  let room = maxResultsLength;
  return after.flatMap(({ id, state, result }) => {
    const lead = `The result of the earlier task ${id}`;
    if (result === undefined) return state === 'succeeded' ? [] : `The earlier task ${id} has no result, because it is ${state}.`;
    const text = plainTextOf(result);
    if (text.length > room) return `${lead} is omitted, because it is too long. It is in the JSON file $QUORATE_AFTER_FILE.`;
    room -= text.length;
    return `${lead}:\n${text}`;
  });
}
