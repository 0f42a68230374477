/** The way in which a worker makes changes. No payload can set any of these options. */
export interface ChangeOptions {
  readonly push: string | undefined;
  readonly setup: string | undefined;
  readonly check: string | undefined;
  readonly checkTimeoutMs: number;
  readonly protect: readonly string[];
  readonly saveEveryMs: number;
  readonly vote: boolean;
}

export const changeDefaults: ChangeOptions = {
  push: undefined,
  setup: undefined,
  check: undefined,
  checkTimeoutMs: 900_000,
  protect: [],
  saveEveryMs: 60_000,
  vote: false,
};
