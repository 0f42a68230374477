import { randomUUID } from 'node:crypto';
import { existsSync, renameSync, writeFileSync } from 'node:fs';
import { mkdir, readdir, rm } from 'node:fs/promises';
import { join } from 'node:path';
import * as z from 'zod';
import { jsonIn } from '../../core/parse-json.ts';
import { ProcessFamily } from '../../process/process-family.ts';
import { listProcesses, startOf, stillRuns } from '../../process/process-list.ts';
import { readIfThere } from '../../storage/files.ts';

const processSchema = z.object({ pid: z.int().min(1), start: z.string().optional() });
const lockSchema = z.object({
  task: z.string(),
  fence: z.number(),
  worker: processSchema,
  /** The leader of the newest command's process group. */
  command: processSchema.extend({ mark: z.int() }).optional(),
});
type LockFile = z.infer<typeof lockSchema>;

/** One assignment. `task` tells apart tasks with the same id. */
export type LockHolder = Pick<LockFile, 'task' | 'fence'>;

/**
 * The right to write in one worktree, among the workers of a machine. Each writes its own file before it reads the
 * others, so of two that come together at least one sees the other.
 */
export class WorktreeLock {
  /** A folder for the holder's own files, which goes with the lock. */
  readonly scratch: string;
  readonly #locks: string;
  readonly #own: LockFile;

  constructor(locks: string, holder: LockHolder) {
    this.#locks = locks;
    this.scratch = join(locks, randomUUID());
    this.#own = { ...holder, worker: { pid: process.pid, start: startOf(process.pid) } };
  }

  /** Takes it from a dead worker or an earlier fence, and first kills that one's command. False if it is in use. */
  async take(): Promise<boolean> {
    await mkdir(this.scratch, { recursive: true });
    this.#write(this.#own);
    for (const name of await readdir(this.#locks)) {
      const folder = join(this.#locks, name);
      const other = lockSchema.safeParse(jsonIn((await readIfThere(fileIn(folder))) ?? '')).data;
      if (other === undefined || folder === this.scratch) continue;
      if (stillRuns(other.worker, fileIn(folder)) && !(other.task === this.#own.task && other.fence < this.#own.fence)) {
        await this.release();
        return false;
      }
      await kill(other);
      await rm(folder, { recursive: true, force: true });
    }
    return true;
  }

  /** @throws Error if it was taken, as from a worker that was frozen. */
  confirm(): void {
    if (!existsSync(fileIn(this.scratch))) throw new Error('a later attempt has taken over the worktree');
  }

  /** Called before each command begins. */
  readonly onStart = ({ leader, mark }: ProcessFamily): void => {
    this.confirm();
    this.#write({ ...this.#own, command: { pid: leader, start: startOf(leader), mark } });
  };

  release(): Promise<void> {
    return rm(this.scratch, { recursive: true, force: true });
  }

  #write(content: LockFile): void {
    const file = fileIn(this.scratch);
    writeFileSync(`${file}.new`, JSON.stringify(content));
    renameSync(`${file}.new`, file);
  }
}

const fileIn = (folder: string): string => join(folder, 'lock.json');

/** Once the leader has ended, its pid may be a stranger's. Then only the mark shows its descendants. */
async function kill({ command }: LockFile): Promise<void> {
  if (command === undefined) return;
  const { pid, start, mark } = command;
  const leader =
    start !== undefined && startOf(pid) === start ? pid : (await listProcesses())?.find((each) => each.residentLimitKiB === mark)?.session;
  if (leader !== undefined) await new ProcessFamily(leader, mark).kill();
}
