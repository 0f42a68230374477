// Messages between `hunt.ts` and its processes, which run `daemon/hunter-main.ts`.

export interface HuntOrder {
  readonly bug: string;
  readonly args: readonly string[];
  /** The command ends with the run that uses up this processor time. */
  readonly cpuSeconds?: number;
}

export interface HuntNews {
  /** `run`: a run has ended. `loaded-clean`: the bug's code ran while the program loaded, before its switch. */
  readonly kind: 'run' | 'end' | 'loaded-clean';
  /** The run as JSON, or why the command ended. */
  readonly text: string;
  /** Processor time of all threads since the start of the process. */
  readonly cpuSeconds: number;
}
