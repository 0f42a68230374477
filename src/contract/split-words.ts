/** The parts of a heal's report that say who led. */
export interface Leaders {
  readonly leaderBefore: string | null;
  readonly leaderAfter: string | null;
  readonly termBefore: number;
  readonly termAfter: number;
}

/** Returns for example `node-2 led term 9, and node-4 took term 10`. */
export function leadersText({ leaderBefore, leaderAfter, termBefore, termAfter }: Leaders): string {
  const after = `${leaderAfter ?? 'no node'} took term ${termAfter}`;
  if (leaderBefore === null) return after;
  return termBefore === termAfter ? `${leaderBefore} stayed, term ${termAfter}` : `${leaderBefore} led term ${termBefore}, and ${after}`;
}

/** Says for whom writes paused, by the states that the node has had during the split. */
export function pauseScope(happenings: readonly { readonly kind: string; readonly state?: string | undefined }[]): string {
  const states = new Set(happenings.map(({ state }) => state));
  if (states.has('minority')) return 'at this node, which reached no majority';
  return states.has('no_quorum') ? 'while no side had a majority' : 'at this node';
}
