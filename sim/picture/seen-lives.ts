import type { Mark } from '../trace.ts';
import type { Lives } from './layout.ts';
import type { SplitRecord } from './split.ts';

/** The knowledge of one real node. Times are Unix milliseconds. */
export interface Seen {
  readonly own: string;
  readonly nodes: readonly string[];
  /** The first time at which the leader of each term was known. */
  readonly terms: ReadonlyMap<number, { readonly atMs: number; readonly leader: string }>;
  readonly splits: readonly SplitRecord[];
  /** The splits before this time are unknown, as are those before the node's start. */
  readonly sinceMs: number;
  /** Ends of the times of which nothing is known, by their beginnings. */
  readonly outages: ReadonlyMap<number, number>;
}

type Change = { readonly atMs: number } & (
  | { readonly kind: 'leader'; readonly leader: string | undefined; readonly term: number }
  | { readonly kind: 'edge'; readonly node: string; readonly peer: string; readonly heard: boolean }
  | { readonly kind: 'heal' | 'lost' | 'back' | 'begin' }
);

function changesOf({ own, terms, splits, sinceMs, outages }: Seen): Change[] {
  const changes: Change[] = [...terms].map(([term, { atMs, leader }]) => ({ kind: 'leader', atMs, leader, term }));
  changes.push({ kind: 'begin', atMs: sinceMs });
  for (const [fromMs, toMs] of outages) changes.push({ kind: 'lost', atMs: fromMs }, { kind: 'back', atMs: toMs });
  for (const { happenings, endMs, sides } of splits) {
    const near = sides.find((side) => side.includes(own)) ?? [own];
    for (const { kind, atMs, node = '', peer = '', heard = false, leader, term = 0 } of happenings) {
      // A record may lack the links of other nodes, but all of one side have lost the other sides.
      const losers = node === own && !near.includes(peer) ? near : [node];
      if (kind === 'edge') changes.push(...losers.map((loser) => ({ kind, atMs, node: loser, peer, heard }) as const));
      else if (kind === 'leader' && node === own) changes.push({ kind, atMs, leader: leader ?? undefined, term });
    }
    if (endMs !== null) changes.push({ kind: 'heal', atMs: endMs });
  }
  return changes.toSorted((a, b) => a.atMs - b.atMs);
}

/**
 * Turns the knowledge of one node into the marks that the simulator would record, from `earliestMs` or its beginning.
 * A node that it doesn't hear is `silent`, because a crash and a cut link look the same from there. All nodes are
 * `unknown` in the times of which it has no record.
 */
export function livesOf(seen: Seen, earliestMs: number, toMs: number): Lives & { readonly fromMs: number } {
  const { own, nodes, sinceMs } = seen;
  const changes = changesOf(seen);
  const fromMs = Math.min(toMs - 1000, Math.max(earliestMs, changes[0]?.atMs ?? toMs));
  const marks: Mark[] = [];
  const cut = new Set<string>();
  let leader: string | undefined = undefined;
  let term: number = 0;
  let isLost: boolean = false;
  for (const change of changes) {
    const atUs = (Math.min(toMs, Math.max(fromMs, change.atMs)) - fromMs) * 1000;
    const mark = (kind: string, node: number, x = 0): void => void marks.push({ atUs, kind, node, x, y: 0 });
    if (change.kind === 'leader') {
      if (change.term >= term) ({ leader, term } = change);
    } else if (change.kind === 'edge') {
      const link = `${change.peer} ${change.node}`;
      const from = nodes.indexOf(change.peer);
      const to = nodes.indexOf(change.node);
      if (from >= 0 && to >= 0 && change.heard === cut.has(link)) mark(change.heard ? 'join' : 'cut', from, to);
      if (change.heard) cut.delete(link);
      else cut.add(link);
    } else if (change.kind === 'heal') {
      cut.clear();
      mark('heal', 0);
    } else if (change.kind !== 'begin') isLost = change.kind === 'lost';
    const isUnknown = isLost || change.atMs < sinceMs || term === 0;
    for (const [i, node] of nodes.entries())
      mark(isUnknown ? 'unknown' : cut.has(`${node} ${own}`) ? 'silent' : node === leader ? 'leader' : 'term', i, term);
  }
  return { nodes, marks, fromMs, endUs: (toMs - fromMs) * 1000 };
}
