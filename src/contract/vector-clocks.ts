// Vector clocks and concurrent writes in words, for the commands and the dashboard.

/** A write of a node. It has a `value` if the text is known, which is null for a removal. */
interface Write {
  readonly node: string;
  readonly counter: number;
  readonly value?: string | null | undefined;
}

interface Conflict {
  readonly key: string;
  readonly winnerDot: string;
  readonly losers: readonly string[];
  readonly agent?: string | undefined;
  readonly name?: string | undefined;
  readonly writes?: readonly Write[] | undefined;
}

/** For example `node-1:3 node-4:1`. */
export const clockText = (clock: readonly Write[]): string => clock.map(({ node, counter }) => `${node}:${counter}`).join(' ');

function writeText(write: Write): string {
  const what = write.value === undefined ? 'the write' : write.value === null ? 'its removal' : JSON.stringify(write.value);
  return `${what} (${clockText([write])})`;
}

/** Takes concurrent writes, the winner first. */
export function outcomeText(writes: readonly Write[]): string {
  const [winner, ...losers] = writes.map(writeText);
  return `${winner} won over the concurrent ${losers.join(' and ').replace(/^(its|the) /, '')}`;
}

/** A conflict in the report of a heal. An earlier release names no `writes`. */
export function conflictText({ key, winnerDot, losers, agent, name, writes = [] }: Conflict): string {
  const subject = agent === undefined ? key : `${name} of agent ${agent}`;
  return `both sides wrote ${subject}: ${writes.length > 1 ? outcomeText(writes) : `${winnerDot} won over ${losers.join(', ')}`}`;
}
