import { spawnSync } from 'node:child_process';
import { existsSync, readFileSync } from 'node:fs';
import type { Environment } from '../../../src/core/environment.ts';

/**
 * True if the Claude Code that runs this hook has one prompt to answer, as `claude -p` and a preset do. It then waits
 * for the hook before it exits. With its input as a stream the session stays open, which only its arguments tell.
 */
export function answersSinglePrompt({ CLAUDE_CODE_ENTRYPOINT: entry, CLAUDE_PID: pid = '', QUORATE_TASK_ID: task }: Environment): boolean {
  if (entry !== 'sdk-cli') return false;
  const file = `/proc/${Number(pid)}/cmdline`;
  const args = existsSync(file) ? readFileSync(file) : spawnSync('ps', ['-ww', '-o', 'args=', '-p', pid]).stdout;
  return task !== undefined || !/--input-format.stream-json/.test(String(args));
}
