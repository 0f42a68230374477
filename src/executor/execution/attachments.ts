import type { Dirent } from 'node:fs';
import { lstat, mkdir, readdir, realpath, rename, rmdir } from 'node:fs/promises';
import { basename, dirname, join } from 'node:path';
import { FatalTaskError, type TaskContext } from '../../client/index.ts';
import { messageOf, QuorateError } from '../../core/errors.ts';
import { isTemporary } from '../../core/retry.ts';
import { leakText } from '../../process/secret-values.ts';
import { keptPath, temporaryPath } from '../../process/temporary-files.ts';
import { readUntrusted, removeFolder } from '../../process/untrusted-files.ts';
import { fileBounds } from '../../state/bounds.ts';
import { refusalOfFile } from '../../state/file-rules.ts';
import type { ExecutorHost } from './host.ts';

interface Attacher {
  readonly context: TaskContext;
  readonly note: (text: string) => void;
  readonly host: Pick<ExecutorHost, 'isSandboxed' | 'workersFiles' | 'secrets'>;
}

/**
 * Runs a command with an empty folder, and attaches the files that it leaves there, also if it fails. If one is
 * refused, the attempt fails and the folder stays, so that nothing is lost.
 */
export async function withAttachments<T>(attacher: Attacher, run: (folder: string) => Promise<T>): Promise<T> {
  const folder = temporaryPath('files');
  // A command that attaches nothing needs no disk. Another one fails when it writes.
  await mkdir(folder, { mode: 0o700 }).catch(() => {});
  const [ran] = await Promise.allSettled([run(folder)]);
  // Most commands leave it empty.
  const refusal = await rmdir(folder).catch(() => attachOrKeep(folder, attacher));
  if (refusal !== undefined && ran.status === 'fulfilled') throw refusal;
  if (refusal !== undefined) attacher.note(refusal.message);
  if (ran.status === 'rejected') throw ran.reason;
  return ran.value;
}

/** Attaches the folder's files and removes it. After a refusal, keeps the folder and returns the error. */
async function attachOrKeep(folder: string, attacher: Attacher): Promise<Error | undefined> {
  const { signal } = attacher.context;
  const refusals = signal.aborted ? [] : await attachAll(folder, attacher);
  if (refusals.length === 0 || signal.aborted) {
    await removeFolder(folder).catch(() => {});
    return undefined;
  }
  const kept = keptPath('files');
  const place = await rename(folder, kept).then(
    () => kept,
    () => folder,
  );
  const why = `not all files are attached, so ${place} stays: ${messageOf(refusals[0])}`;
  return isTemporary(refusals[0]) ? new Error(why) : new FatalTaskError(why);
}

/** Refusals after which the other files are left alone: there may be thousands. */
const maxRefusals = 4;

/** Returns the errors. */
async function attachAll(folder: string, { context, note, host }: Attacher): Promise<readonly unknown[]> {
  const { isSandboxed, workersFiles, secrets } = host;
  const refusals: unknown[] = [];
  const entries = await readdir(folder, { withFileTypes: true }).catch((): Dirent[] => []);
  // A command outside a sandbox may read whatever its link leads to.
  const links = entries.filter((entry) => isSandboxed && entry.isSymbolicLink());
  if (links.length > 0) note('a sandboxed command has left symbolic links in $QUORATE_FILES_DIR, and they are not attached');
  const names = entries.filter((entry) => !isSandboxed || !entry.isSymbolicLink()).map(({ name }) => name);
  for (const name of names.toSorted())
    try {
      const path = isSandboxed ? join(folder, name) : await realpath(join(folder, name));
      const content = await contentOf(name, path);
      const variable = secrets.variableIn(content) ?? secrets.variableIn(name);
      if (variable !== undefined) throw new Error(leakText(`the file ${name}`, variable));
      await context.attach(workersFiles.includes(name) ? `own-${name}` : name, content);
    } catch (error) {
      if (refusals.push(error) === maxRefusals) break;
    }
  return refusals;
}

async function contentOf(name: string, path: string): Promise<Uint8Array> {
  const file = await lstat(path);
  if (!file.isFile()) throw new Error(`${name} is not a plain file; pack a folder into one, for example with tar`);
  const refusal = refusalOfFile(name, file.size);
  if (refusal !== undefined) throw new QuorateError(refusal);
  return readUntrusted(dirname(path), basename(path), fileBounds.bytes);
}
