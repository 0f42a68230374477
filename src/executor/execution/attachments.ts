import { randomUUID } from 'node:crypto';
import { mkdir, readdir, readFile, rm, stat } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { messageOf } from '../../client/answers.ts';
import { FatalTaskError, type TaskContext } from '../../client/index.ts';
import { QuorateError } from '../../core/errors.ts';
import { isTemporary } from '../../core/retry.ts';
import { refusalOfFile } from '../../state/file-rules.ts';

/**
 * Runs a command with an empty folder, and attaches the files that it leaves there, also if it fails. If one is
 * refused, the attempt fails and the folder stays, so that nothing is lost.
 */
export async function withAttachments<T>(
  { context, note }: { readonly context: TaskContext; readonly note: (text: string) => void },
  run: (folder: string) => Promise<T>,
): Promise<T> {
  const folder = join(tmpdir(), `quorate-files-${randomUUID()}`);
  // A command that attaches nothing needs no disk. Another one fails when it writes.
  await mkdir(folder, { mode: 0o700 }).catch(() => {});
  const [ran] = await Promise.allSettled([run(folder)]);
  const refusals = context.signal.aborted ? [] : await attachAll(folder, context);
  if (refusals.length === 0 || context.signal.aborted) await rm(folder, { recursive: true, force: true }).catch(() => {});
  else {
    const why = `not all files are attached, so ${folder} stays: ${messageOf(refusals[0])}`;
    if (ran.status === 'fulfilled') throw isTemporary(refusals[0]) ? new Error(why) : new FatalTaskError(why);
    note(why);
  }
  if (ran.status === 'rejected') throw ran.reason;
  return ran.value;
}

/** Refusals after which the other files are left alone: there may be thousands. */
const maxRefusals = 4;

/** Returns the errors. */
async function attachAll(folder: string, context: TaskContext): Promise<readonly unknown[]> {
  const refusals: unknown[] = [];
  for (const name of (await readdir(folder).catch((): string[] => [])).toSorted())
    try {
      await context.attach(name, await contentOf(folder, name));
    } catch (error) {
      if (refusals.push(error) === maxRefusals) break;
    }
  return refusals;
}

/** Looks at the file before it reads, because that may be huge, or a pipe that never ends. */
async function contentOf(folder: string, name: string): Promise<Uint8Array> {
  const file = await stat(join(folder, name));
  if (!file.isFile()) throw new Error(`${name} is not a plain file; pack a folder into one, for example with tar`);
  const refusal = refusalOfFile(name, file.size);
  if (refusal !== undefined) throw new QuorateError(refusal);
  return await readFile(join(folder, name));
}
