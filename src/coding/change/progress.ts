import * as z from 'zod';
import { commitSchema } from '../../contract/source.ts';
import { messageOf } from '../../core/errors.ts';
import type { Execution } from '../../executor/execution/execution.ts';
import type { Confine } from '../git/git.ts';
import { oneAtATime } from '../git/one-at-a-time.ts';
import type { Remote } from '../git/remote.ts';
import type { WorktreeSnapshots } from '../git/snapshots.ts';

/** The part `change` of a task's checkpoint. */
export const progressSchema = z.object({
  /** The run that has saved it. */
  fence: z.number(),
  /** The newest files. In the phase `checking` it is the commit to check. */
  commit: commitSchema,
  /** The newest commit that the remote has. */
  pushed: commitSchema.optional(),
  /** The parent of the commit to check. A tool that rebases moves it away from the origin. */
  base: commitSchema.optional(),
  round: z.number(),
  phase: z.discriminatedUnion('is', [
    // `summary` has the tool's answers in the earlier rounds.
    z.object({ is: z.literal('working'), request: z.string().optional(), summary: z.string().optional() }),
    z.object({ is: z.literal('checking'), summary: z.string() }),
  ]),
});
export type ChangeProgress = z.infer<typeof progressSchema>;

export interface ProgressKeeperParts {
  readonly execution: Pick<Execution, 'checkpoint' | 'note'>;
  readonly snapshots: WorktreeSnapshots;
  readonly remote: Remote | undefined;
  /** The ref of this run's saves. */
  readonly ref: string;
}

/**
 * Saves a run's work in one order: commit, push, checkpoint. So the checkpoint never names a commit that doesn't exist.
 * If a push fails, the work goes on, and the next save tries again.
 */
export class ProgressKeeper {
  readonly #parts: ProgressKeeperParts;
  readonly #inOrder = oneAtATime();
  #progress: ChangeProgress;
  /** The JSON of the progress that the checkpoint has. */
  #saved: string | undefined;

  constructor(parts: ProgressKeeperParts, progress: ChangeProgress) {
    this.#parts = parts;
    this.#progress = progress;
  }

  get progress(): ChangeProgress {
    return this.#progress;
  }

  /** Files are saved only while they are the tool's. During a check they may be that command's. */
  save(confine?: Confine): Promise<void> {
    return this.#advance(async () => {
      if (this.#progress.phase.is === 'checking') return {};
      const commit = await this.#parts.snapshots.save(confine);
      return { commit, pushed: await this.#push(commit) };
    });
  }

  becomeChecking(summary: string, message: string, findBase?: () => Promise<string>): Promise<void> {
    return this.#advance(async () => {
      const base = await findBase?.();
      const { commit, tip } = await this.#parts.snapshots.squash(message, base);
      return { commit, base, pushed: await this.#push(tip), phase: { is: 'checking', summary } };
    });
  }

  /** Replaces the commit to check by one with the same files. */
  replaceCommit(commit: string): Promise<void> {
    return this.#advance(async () =>
      commit === this.#progress.commit ? {} : { commit, pushed: await this.#push((await this.#parts.snapshots.keep(commit)).tip) },
    );
  }

  becomeWorking(request: string): Promise<void> {
    return this.#advance(() => ({
      round: this.#progress.round + 1,
      phase: { is: 'working', request, summary: this.#progress.phase.summary },
    }));
  }

  async #advance(changes: () => Promise<Partial<ChangeProgress>> | Partial<ChangeProgress>): Promise<void> {
    await this.#inOrder(async () => {
      this.#progress = { ...this.#progress, ...(await changes()) };
    });
    // Outside the line, because this may wait for a step of the command, which saves too.
    const text = JSON.stringify(this.#progress);
    if (text !== this.#saved) await this.#parts.execution.checkpoint.save({ change: this.#progress });
    this.#saved = text;
  }

  /** Returns the newest commit that the remote has. */
  async #push(tip: string): Promise<string | undefined> {
    const { remote, ref, execution } = this.#parts;
    const { pushed } = this.#progress;
    if (remote === undefined || tip === pushed) return pushed;
    try {
      await remote.push(tip, ref);
      return tip;
    } catch (error) {
      execution.note(`the work is saved on this machine only: ${messageOf(error)}`);
      return pushed;
    }
  }
}
