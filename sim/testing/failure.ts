export interface FailureFacts {
  readonly seed: number;
  readonly blame: 'test' | 'quorate';
  readonly faults: readonly string[];
  readonly picture: string | undefined;
  readonly cause: unknown;
}

/** The error of `simulate` if a run fails. `cause` is what the test threw. */
export class SimulationFailure extends Error {
  override readonly name = 'SimulationFailure';
  readonly seed: number;
  /** `quorate`: the cluster broke one of its own invariants, which no test may be able to cause. */
  readonly blame: 'test' | 'quorate';
  /** The faults with which the seed fails, as lines for the option `faults`. */
  readonly faults: readonly string[];
  /** Path of the SVG file. */
  readonly picture: string | undefined;

  constructor(message: string, { seed, blame, faults, picture, cause }: FailureFacts) {
    super(message, { cause });
    this.seed = seed;
    this.blame = blame;
    this.faults = faults;
    this.picture = picture;
  }
}
