import { existsSync, readFileSync, realpathSync } from 'node:fs';
import { homedir } from 'node:os';
import { dirname, join } from 'node:path';
import * as z from 'zod';
import type { Environment } from '../../../core/environment.ts';

export const geminiHome = (env: Environment): string => join(env['GEMINI_CLI_HOME'] ?? env['HOME'] ?? homedir(), '.gemini');

const rulesSchema = z.record(z.string(), z.enum(['TRUST_FOLDER', 'TRUST_PARENT', 'DO_NOT_TRUST']));

/** The user's choices by path. Gemini CLI allows comments in the file, and reports a broken file itself. */
function rulesOf(env: Environment): z.infer<typeof rulesSchema> {
  try {
    const text = readFileSync(env['GEMINI_CLI_TRUSTED_FOLDERS_PATH'] || join(geminiHome(env), 'trustedFolders.json'), 'utf8');
    return rulesSchema.parse(JSON.parse(text.replaceAll(/("(?:\\.|[^"\\])*")|\/\/.*|\/\*[^]*?\*\//g, '$1')));
  } catch {
    return {};
  }
}

/** The native call also gives the stored letter case, which a Mac's paths need not have. */
const folderOf = (path: string): string => join(existsSync(path) ? realpathSync.native(path) : path, '/');

/**
 * Gemini CLI refuses to work in a folder that the user has not trusted, and a worktree lies outside its checkout. This
 * passes the checkout's trust on to the worktree. As in Gemini CLI, the rule with the longest path decides.
 */
export function inheritedTrust(env: Environment, worktree: string): Environment {
  const { QUORATE_CHECKOUT: checkout, GEMINI_CLI_TRUST_WORKSPACE: chosen } = env;
  if (checkout === undefined || chosen !== undefined) return {};
  const rules = Object.entries(rulesOf(env)).toSorted(([a], [b]) => b.length - a.length);
  const covering = (folder: string): typeof rules =>
    rules.filter(([path, level]) => folderOf(folder).startsWith(folderOf(level === 'TRUST_PARENT' ? dirname(path) : path)));
  const ofCheckout = covering(checkout);
  const hasOwnRule = covering(worktree).some((rule) => !ofCheckout.includes(rule));
  return hasOwnRule || (ofCheckout[0]?.[1] ?? 'DO_NOT_TRUST') === 'DO_NOT_TRUST' ? {} : { GEMINI_CLI_TRUST_WORKSPACE: 'true' };
}
