import type { Logger } from '../../core/logger.ts';
import { runRoutine } from '../../storage/routine.ts';
import { countBoot, markAsOlderCopy, type SmallFiles } from '../../storage/start-files.ts';
import { damaged } from '../../storage/storage-error.ts';

interface StartCountOptions {
  readonly files: SmallFiles;
  /** The number of this start. */
  readonly boot: number;
  readonly logger: Logger;
  readonly onFatal: (error: Error) => void;
}

const errorOf = (thrown: unknown): Error => (thrown instanceof Error ? thrown : new Error(String(thrown)));

/** Counts this start on disk, unless the others show that the data directory is an older copy. Then it must end. */
export class StartCount {
  readonly #options: StartCountOptions;
  #isCounting = false;
  #afterCount: (() => void) | undefined;
  /** True once this node must promise nothing more: it may contradict what it has forgotten. */
  isOlderCopy = false;

  constructor(options: StartCountOptions) {
    this.#options = options;
  }

  /** Called before the first link, which waits for `done`. */
  count(done: (error: Error | undefined) => void): void {
    const { files, boot, onFatal } = this.#options;
    // Then `markAsOlderCopy` counts it.
    if (this.isOlderCopy) return done(undefined);
    this.#isCounting = true;
    return runRoutine(countBoot(files, boot), (outcome) => {
      const error = 'value' in outcome ? undefined : errorOf(outcome.error);
      this.#isCounting = false;
      if (error === undefined) this.#afterCount?.();
      else onFatal(error);
      done(error);
    });
  }

  /**
   * The files were put back from a copy, and another node has seen the start `seen`. Two voters have all that was
   * acknowledged, and can't repair each other.
   */
  onOlderCopy(seen: number, voters: number): void {
    if (this.isOlderCopy) return;
    this.isOlderCopy = true;
    const { files, boot, logger, onFatal } = this.#options;
    const last = Math.max(seen, boot);
    logger.error({ last }, 'the data directory is an older copy, see docs/recovery.md; this node starts again, and the others repair it');
    const forsake = (): void =>
      runRoutine(markAsOlderCopy(files, last, voters > 2), (outcome) =>
        onFatal('value' in outcome ? damaged(files.pathOf(''), 'it is an older copy') : errorOf(outcome.error)),
      );
    if (this.#isCounting) this.#afterCount = forsake;
    else forsake();
  }
}
