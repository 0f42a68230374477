import { readFileSync } from 'node:fs';
import { inspect } from 'node:util';
import { decoded, EncodingError } from '../../src/core/text-encoding.ts';
import { type ExportedTask, exportedTask } from '../../src/contract/exported-task.ts';
import { fieldsCapability, promptsCapability } from '../../src/core/instructions.ts';
import { stepsCapability } from '../../src/core/steps.ts';
import { wordsOf } from './story.ts';

/** The file of the option `from`. */
export interface TaskFile {
  readonly path: string | URL;
  readonly task: ExportedTask;
  readonly predecessors: readonly ExportedTask[];
}

export class TaskFileError extends Error {
  override readonly name = 'TaskFileError';

  constructor(path: string | URL, why: string, ids = 'ID') {
    super(`${String(path)} ${why}; make the file with: quorate history export ${ids} > task.json`);
  }
}

/** Reads one task, beside which the file may have its predecessors and children. @throws TaskFileError */
export function readTaskFile(path: unknown): TaskFile {
  if (typeof path !== 'string' && !(path instanceof URL))
    throw new TypeError(`from is ${inspect(path)}; name the file of an exported task`);
  // Of a task that has ended several times, the last line counts.
  const byId = new Map<string, ExportedTask>();
  for (const value of valuesIn(path, textOf(path))) {
    const { data, error } = exportedTask.safeParse(value);
    const [issue] = error?.issues ?? [];
    if (data === undefined)
      throw new TaskFileError(path, `is no exported task: ${issue?.path.join('.') || 'its value'}: ${issue?.message}`);
    byId.set(data.id, data);
  }
  const named = new Set([...byId.values()].flatMap(({ after = [] }) => after));
  const [task, ...others] = [...byId.values()].filter(({ id, parent = '' }) => !named.has(id) && !byId.has(parent));
  if (task === undefined) throw new TaskFileError(path, 'has no task');
  if (others.length > 0) throw new TaskFileError(path, `has ${others.length + 1} tasks, and a test takes one`, task.id);
  const { id, after = [], requires = [], children } = task;
  // So it is with the output of `task get`.
  if (requires.includes(stepsCapability) && children === undefined && task.steps.length === 0)
    throw new TaskFileError(path, `lacks the steps of ${id}`, id);
  const lost = lostInstructionOf(task);
  if (lost !== undefined)
    throw new TaskFileError(path, `lacks the ${lost} of ${id} (a row has it only in an export, while its batch exists)`, id);
  const predecessors = after.flatMap((before) => byId.get(before) ?? []);
  if (predecessors.length < after.length) throw new TaskFileError(path, `lacks predecessors of ${id}`, [id, ...after].join(' '));
  return { path, task, predecessors };
}

function lostInstructionOf({ requires = [], prompt, answerSchema }: ExportedTask): 'prompt' | 'answerSchema' | undefined {
  if (requires.includes(promptsCapability) && prompt === undefined) return 'prompt';
  return requires.includes(fieldsCapability) && answerSchema === undefined ? 'answerSchema' : undefined;
}

function textOf(path: string | URL): string {
  try {
    return decoded(readFileSync(path));
  } catch (error) {
    throw new TaskFileError(path, error instanceof EncodingError ? error.message : `can't be read: ${wordsOf(error)}`);
  }
}

/** One value of JSON, a list, or one in each line. */
function valuesIn(path: string | URL, text: string): readonly unknown[] {
  try {
    return [JSON.parse(text)].flat();
  } catch (whole) {
    return text.split('\n').flatMap((line, at): unknown[] => {
      try {
        return line.trim() === '' ? [] : [JSON.parse(line)];
      } catch (error) {
        throw new TaskFileError(path, at === 0 ? `is not JSON: ${wordsOf(whole)}` : `is not JSON in line ${at + 1}: ${wordsOf(error)}`);
      }
    });
  }
}
