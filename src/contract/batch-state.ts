interface Progress {
  readonly state: string;
  readonly paused: boolean;
  readonly counts: { readonly running: number };
  readonly waitsFor?: readonly unknown[] | undefined;
}

/** The state of a batch for people. In an answer, `running` only means that some rows have yet to end. */
export function shownStateOf({ state, paused, counts, waitsFor }: Progress): string {
  if (state === 'ended') return state;
  if (paused) return 'paused';
  if (counts.running > 0) return state;
  if (waitsFor !== undefined) return 'held_up';
  return state === 'running' ? 'waiting' : state;
}
