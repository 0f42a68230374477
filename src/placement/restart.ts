import { majority } from '../core/quorum.ts';

/** A member's latest report of the members that it hears, by their names. */
export interface HeardNames {
  readonly node: string;
  /** False if the report is too old to describe the present. */
  readonly fresh: boolean;
  readonly hears: readonly string[];
}

interface Restart {
  /** The name of the voter that is to stop. */
  readonly leaving: string;
  readonly voters: number;
  /** The names of the other voters that have the log and run. */
  readonly remaining: readonly string[];
  readonly rows: readonly HeardNames[];
}

/**
 * Says why the remaining voters could not commit, if they couldn't. One of them must exchange frames with a majority.
 * It is not enough that the leaving voter reaches them: after their own restarts, they may not have found each other.
 */
export function objectionToRestart({ leaving, voters, remaining, rows }: Restart): string | undefined {
  const needed = majority(voters);
  if (remaining.length < needed) return `without ${leaving}, ${remaining.length} of ${voters} voters would be ready; ${needed} required`;
  const heard = new Map(rows.filter(({ fresh }) => fresh).map(({ node, hears }) => [node, new Set(hears)]));
  const areLinked = (a: string, b: string): boolean => a === b || (heard.get(a)?.has(b) === true && heard.get(b)?.has(a) === true);
  const linked = Math.max(...remaining.map((leader) => remaining.filter((voter) => areLinked(leader, voter)).length));
  if (linked >= needed) return undefined;
  return `without ${leaving}, ${linked} of ${voters} voters would hear one leader; ${needed} required; ${remaining.join(', ')} don't all hear each other`;
}
