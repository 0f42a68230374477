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

interface Happening {
  readonly kind: string;
  readonly atMs: number;
  readonly state?: string | undefined;
}

/** Says for whom writes paused, by the state without a majority that the node has had for the longer time. */
export function pauseScope(happenings: readonly Happening[]): string {
  const changes = happenings.filter(({ kind }) => kind === 'state');
  const timeIn = (wanted: string): number =>
    changes.reduce((sum, { state, atMs }, at) => (state === wanted ? sum + (changes[at + 1]?.atMs ?? Infinity) - atMs : sum), 0);
  if (timeIn('no_quorum') > timeIn('minority')) return 'while no side had a majority';
  return timeIn('minority') > 0 ? 'at this node, which reached no majority' : 'at this node';
}
