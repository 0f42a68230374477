import { accessSync, constants, statSync } from 'node:fs';
import { delimiter, dirname, resolve } from 'node:path';
import * as z from 'zod';
import type { Environment } from '../../src/core/environment.ts';
import { CliError, exitCodes } from '../cli/errors.ts';

// npm installs programs beside Node.js, and a version manager replaces that whole folder. So the PATH that a worker had
// at its first start may no longer lead to its tools.

export const toolsSchema = z.object({
  /** The folder of Node.js at the worker's first start. */
  nodeFolder: z.string(),
  /** The words of the worker's commands that named a program then. */
  programs: z.array(z.string()),
});
export type Tools = z.infer<typeof toolsSchema>;

const foldersOf = (env: Environment): readonly string[] => env['PATH']?.split(delimiter) ?? [];

function isProgram(path: string): boolean {
  try {
    accessSync(path, constants.X_OK);
    return statSync(path).isFile();
  } catch {
    return false;
  }
}

const isFound = (name: string, env: Environment): boolean =>
  name.includes('/') ? isProgram(name) : foldersOf(env).some((folder) => isProgram(resolve(folder, name)));

/** Notes the programs that these shell commands name. A relative path is left out: a task may make that file. */
export function toolsOf(commands: readonly string[], env: Environment): Tools {
  const words = commands.flatMap((command) => command.match(/[^\s;|&()<>`'"]+/g) ?? []);
  const programs = words.filter((word) => !/^[^/]+\//.test(word) && isFound(word, env));
  return { nodeFolder: dirname(process.execPath), programs: [...new Set(programs)] };
}

/**
 * The worker's own PATH, with today's Node.js behind the former one, and then the PATH of this process.
 *
 * @throws CliError if one of the worker's programs is in none of those folders.
 */
export function pathTo(tools: Tools | undefined, kept: Environment, present: Environment): string {
  const nodeFolder = dirname(process.execPath);
  const own = foldersOf(kept).flatMap((folder) => (folder === tools?.nodeFolder ? [folder, nodeFolder] : folder));
  const path = [...new Set([...own, ...foldersOf(present), nodeFolder])].join(delimiter);
  const missing = tools?.programs.find((name) => !isFound(name, { PATH: path }));
  if (missing === undefined) return path;
  throw new CliError(exitCodes.error, `its program ${missing} is gone; install it again, and repeat \`quorate up\``);
}
