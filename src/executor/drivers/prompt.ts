import type { WorkerTask } from '../../client/index.ts';
import { plainTextOf, splitPayload } from '../../contract/prompt.ts';

/** Limit of the predecessors' results in a prompt. The tools refuse or cut a prompt of some megabytes. */
const maxResultsLength = 600_000;

/** The payload as text, and then the results of the task's predecessors. A task without a payload has only its type. */
export function promptOf({ type, payload, after }: Pick<WorkerTask, 'type' | 'payload' | 'after'>): string {
  const { prompt, rest } = splitPayload(payload);
  const whole = [
    prompt.trim() === '' ? type : prompt,
    ...(Object.keys(rest).length === 0 ? [] : [plainTextOf(rest)]),
    ...resultsOf(after),
  ].join('\n\n');
  return asMessage(whole);
}

/**
 * The tools take a leading / or ! for a command of their own. Gemini CLI passes its stdin to its sandbox as an
 * argument, where a leading - makes it a flag.
 */
export const asMessage = (text: string): string => (/^\s*[-/!]/.test(text) ? `Task: ${text}` : text);

/** A paragraph for each predecessor: its result, or why that is missing. */
function resultsOf(after: WorkerTask['after']): string[] {
  let room = maxResultsLength;
  return after.flatMap(({ id, state, result, omitted }) => {
    const lead = `The result of the earlier task ${id}`;
    if (omitted === true) return `${lead} is omitted, because it is too long. \`quorate task get ${id} -o json\` prints it.`;
    if (result === undefined) return state === 'succeeded' ? [] : `The earlier task ${id} has no result, because it is ${state}.`;
    const text = plainTextOf(result);
    if (text.length > room) return `${lead} is omitted, because it is too long. It is in the JSON file $QUORATE_AFTER_FILE.`;
    room -= text.length;
    return `${lead}:\n${text}`;
  });
}
