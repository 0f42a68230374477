// The words of the merge queue that nodes and workers share (docs/decisions/0085-a-landing-reconciles.md).

/** The type of the tasks that land changes or prune their refs. Submitting one needs the scope `approve`. */
export const landingType = 'quorate.land';

const prefix = 'quorate.landing';

/** The capabilities of workers that land. Every landing requires `any`, which no worker of release 1.1.0 has. */
export const landingCapabilities = { any: prefix, check: `${prefix}.check`, push: `${prefix}.push`, forge: `${prefix}.forge` } as const;

export const isLandingCapability = (name: string): boolean => name === prefix || name.startsWith(`${prefix}.`);

/** The capability of the workers in one clone. Only they can remove its refs and worktrees. */
export const cloneCapability = (id: string): string => `${prefix}.clone.${id}`;

export const cloneAmong = (capabilities: readonly string[]): string | undefined =>
  capabilities.find((name) => name.startsWith(cloneCapability('')));

/** The signal that has a waiting landing look at its changes again. */
export const wakeSignal = 'wake';

export const landingLimits = {
  changes: 500,
  /** Turns of a change's tool for conflicts, for checks that fail only on the target, and for feedback. */
  rounds: 3,
  detailLength: 2000,
  /** Of the JSON of a landing's note on a change. */
  noteLength: 32_768,
} as const;

/** The time that a node gets beyond the usual for a list of changes, each of which it looks up in the history. */
export const lookupsMs = 60_000;
