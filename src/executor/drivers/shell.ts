import { plainTextOf } from '../../contract/prompt.ts';
import { type Exit, ExitError } from '../../process/exit-error.ts';
import type { Format } from '../execution/result.ts';
import { unavailable } from '../execution/unavailable.ts';
import type { Driver } from './driver.ts';
import { formatRuleOf, paragraphsOf, questionOf } from './prompt.ts';
import { runTaskCommand, type TaskCommand } from './task-command.ts';

export interface ShellOptions {
  readonly command: string;
  readonly stdin?: Format | undefined;
  /** Exit codes by which the command says that no task could succeed for now. */
  readonly unavailableExits?: readonly number[] | undefined;
}

/** Runs a shell command for each turn. The payload is on its stdin, and its stdout is the answer. */
export const shellDriver = ({ command, stdin, unavailableExits = [] }: ShellOptions): Driver => ({
  script: command,
  takeTurn(execution, { workspace, request }) {
    const { task, context } = execution;
    const errorOf = (ended: Exit): Error => {
      const error = new ExitError(ended, task.id);
      return unavailableExits.some((code) => code === ended.exit) ? unavailable(task, error.message, { scope: 'account' }) : error;
    };
    const prompt =
      (task.prompt ?? task.answerSchema) === undefined ? undefined : paragraphsOf(questionOf(task), formatRuleOf(task), request);
    const shell: TaskCommand = {
      command,
      prompt,
      stdin: stdin === 'text' ? (prompt ?? plainTextOf(task.payload ?? '')) : JSON.stringify(task.payload),
      sandbox: workspace.sandbox,
      leftovers: 'stay',
      onStdout: (text) => context.output(text),
      errorOf,
      outputOf(ended) {
        if (ended.exit === 0) return ended.stdout;
        throw errorOf(ended);
      },
    };
    return runTaskCommand(shell, execution, workspace);
  },
});
