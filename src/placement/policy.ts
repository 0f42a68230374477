export const modes = ['off', 'advise', 'act'] as const;

/** The settings of autopilot. They are in the log, so that every leader follows the same. */
export interface Policy {
  /** `advise` says what it would do, and changes nothing. */
  readonly mode: (typeof modes)[number];
  /** How long a voter must be missed until a spare takes its place. It must be longer than any restart. */
  readonly replaceAfterMs: number;
  /** How long a spare must be healthy, and the links steady, before an exchange. */
  readonly stableForMs: number;
}

export const defaultPolicy: Policy = { mode: 'advise', replaceAfterMs: 300_000, stableForMs: 30_000 };

// Limits of both durations.
export const minPolicyMs = 1000;
export const maxPolicyMs = 7 * 86_400_000;
