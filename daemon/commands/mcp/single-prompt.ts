import type { Environment } from '../../../src/core/environment.ts';
import { factsOf } from '../../../src/process/process-list.ts';

/**
 * True if the Claude Code that runs this hook has one prompt to answer, as `claude -p` and a preset do. It then waits
 * for the hook before it exits. With its input as a stream the session stays open, which only its arguments tell.
 */
export function answersSinglePrompt({ CLAUDE_CODE_ENTRYPOINT: entry, CLAUDE_PID: pid = '', QUORATE_TASK_ID: task }: Environment): boolean {
  if (entry !== 'sdk-cli') return false;
  return task !== undefined || !/--input-format.stream-json/.test(factsOf(Number(pid))?.commandLine ?? '');
}
