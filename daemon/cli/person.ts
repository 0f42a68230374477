import type { Environment } from '../../src/core/environment.ts';

export const byFlag = ['--by <name>', 'your name, for the record (default: that of your login)'] as const;

/** The name of the person who gives a command. It is a courtesy to colleagues: only a token proves anything. */
export const personOf = (by: string | undefined, env: Environment): string | undefined =>
  by ?? (env['USER'] || env['LOGNAME'] || env['USERNAME'] || undefined);
