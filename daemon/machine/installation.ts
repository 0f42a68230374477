import { readFile, realpath } from 'node:fs/promises';
import * as z from 'zod';
import { version } from '../../src/core/version.ts';
import { isThere } from '../../src/storage/files.ts';

export const installationSchema = z.object({
  /** The path of Node.js. */
  node: z.string(),
  /** The real path of the executable, because version managers put links into folders that end with the shell. */
  program: z.string(),
  version: z.string(),
});
/** The files from which a process has started. */
export type Installation = z.infer<typeof installationSchema>;

/** A failed check of `doctor`: something runs, or would start, from other files than the installed ones. */
export interface Difference {
  readonly name: string;
  readonly ok: false;
  readonly detail: string;
  readonly next: string;
}

/** The files that a process would run if it started now. They may be a later release than the one in this process. */
export async function presentInstallation(executable: string): Promise<Installation> {
  return { node: process.execPath, program: await realpath(executable), version: await installedVersion().catch(() => version) };
}

async function installedVersion(): Promise<string> {
  const text = await readFile(new URL('../../package.json', import.meta.resolve('quorate')), 'utf8');
  return installationSchema.pick({ version: true }).parse(JSON.parse(text)).version;
}

/** Why a process needs a restart, as the rest of a sentence about it. Releases before 1.4.0 noted no installation. */
export async function outdatedBy(started: Installation | undefined, present: Installation): Promise<string | undefined> {
  if (started?.version !== present.version) return `runs ${started?.version ?? 'an earlier release'}, and ${present.version} is installed`;
  for (const path of [started.node, started.program]) if (!(await isThere(path))) return `has started from ${path}, which is gone`;
  return undefined;
}
