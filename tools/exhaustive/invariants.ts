// The guarantees of Raft (figure 3 of the paper), the durability of what was committed, and the rule of readmission.
// They count majorities and compare logs by themselves, so that a bug in `src/raft` can't hide itself.

import type { LogIndex, NodeId, Term } from '../../src/core/ids.ts';
import type { Configuration } from '../../src/raft/messages.ts';
import type { TranscriptNode } from '../../test/support/raft/transcript-node.ts';
import { sayEntry } from '../../test/support/raft/transcript-words.ts';
import { entryAt, holds, type View } from './view.ts';

interface Commit {
  readonly entry: string;
  /** The term of the node that applied the entry first. */
  readonly term: Term;
  /** That node's configuration when its step began, and when it applied the entry. One of them has committed it. */
  readonly configurations: readonly Configuration[];
}

/** Something that a node did, and that the invariants must remember after the node has forgotten it. */
export type Deed =
  | { readonly kind: 'elected'; readonly id: NodeId; readonly term: Term }
  | ({ readonly kind: 'applied'; readonly id: NodeId; readonly index: LogIndex } & Commit);

/** All elections and commits so far. */
export interface Past {
  readonly leaders: Readonly<Record<Term, NodeId>>;
  /** From index 1 on. */
  readonly commits: readonly Commit[];
}

/** The past as far as the nodes of a prepared situation still know it. A node must still have each committed entry. */
export function pastOf(nodes: readonly TranscriptNode[]): Past {
  const leaders = Object.fromEntries(nodes.filter(({ raft }) => raft.role === 'leader').map(({ raft }) => [raft.term, raft.id]));
  const commits: Commit[] = [];
  for (const { raft, disk } of nodes) {
    for (const entry of disk.entries) {
      if (entry.index !== commits.length + 1 || entry.index > raft.commitIndex) continue;
      commits.push({ entry: sayEntry(entry), term: raft.termAt(raft.commitIndex) ?? 0, configurations: [raft.configuration] });
    }
  }
  return { leaders, commits };
}

/** The past after these deeds, or the invariant that one of them violates. */
export function pastAfter(past: Past, deeds: readonly Deed[]): Past | string {
  const leaders = { ...past.leaders };
  const commits = [...past.commits];
  for (const deed of deeds) {
    const { id, term } = deed;
    if (deed.kind === 'elected') {
      if (leaders[term] !== undefined) return `election safety: ${id} wins term ${term}, which ${leaders[term]} has won before`;
      leaders[term] = id;
      continue;
    }
    const { index, entry, configurations } = deed;
    if (index === commits.length + 1) commits.push({ entry, term, configurations });
    const known = commits[index - 1]?.entry;
    if (known !== entry) return `state machine safety: ${id} applies ${entry}, where ${known ?? 'nothing'} was applied before`;
  }
  return { leaders, commits };
}

/** The first invariant that this state of the cluster violates. */
export const violationIn = (views: readonly View[], past: Past): string | undefined =>
  logMatching(views) ?? leaderCompleteness(views, past) ?? durability(views, past) ?? readmission(views, past);

const positionOf = (entry: string): string => entry.slice(0, entry.indexOf(' '));

function logMatching(views: readonly View[]): string | undefined {
  for (const [place, one] of views.entries()) {
    for (const other of views.slice(place + 1)) {
      let difference: string | undefined;
      for (let index = Math.max(one.compacted, other.compacted) + 1; ; index++) {
        const own = entryAt(one, index);
        const theirs = entryAt(other, index);
        if (own === undefined || theirs === undefined) break;
        if (own !== theirs) difference ??= `${one.id} has ${own} and ${other.id} has ${theirs}`;
        if (difference === undefined || positionOf(own) !== positionOf(theirs)) continue;
        return `log matching: two logs have an entry ${positionOf(own)}, but ${difference}`;
      }
    }
  }
  return undefined;
}

function leaderCompleteness(views: readonly View[], { commits }: Past): string | undefined {
  for (const view of views) {
    // The disk of a busy node may be behind its memory.
    if (view.role !== 'leader' || view.isBusy) continue;
    const lacking = commits.find(({ entry, term }, at) => term < view.term && !holds(view, at + 1, entry));
    if (lacking !== undefined) return `leader completeness: ${view.id} leads term ${view.term} without the committed ${lacking.entry}`;
  }
  return undefined;
}

/** True if these nodes are a majority in one of the configurations that may have committed the entry. */
function couldCommit(nodes: readonly View[], { configurations }: Commit): boolean {
  const isMajority = (ids: readonly NodeId[]): boolean =>
    ids.length === 0 || 2 * nodes.filter(({ id }) => ids.includes(id)).length > ids.length;
  return configurations.some(({ voters, outgoing }) => isMajority(voters) && isMajority(outgoing));
}

/** The nodes that have the entry on their disks. A node that knows of a loss is excused until it is whole. */
const holdersOf = (views: readonly View[], index: LogIndex, entry: string): readonly View[] =>
  views.filter((view) => view.loss !== '' || holds(view, index, entry));

function durability(views: readonly View[], { commits }: Past): string | undefined {
  for (const [at, commit] of commits.entries()) {
    const holders = holdersOf(views, at + 1, commit.entry);
    if (couldCommit(holders, commit)) continue;
    const lacking = views.filter((view) => !holders.includes(view)).map(({ id }) => id);
    return `durability: ${commit.entry} is committed, but is not on the disk of ${lacking.join(' or ')}`;
  }
  return undefined;
}

/** The entry that ends a loss is committed by a majority without that node (docs/internals/raft.md). */
function readmission(views: readonly View[], { commits }: Past): string | undefined {
  for (const lost of views) {
    const at = commits.findIndex(({ entry }) => entry.endsWith(`rejoin ${lost.id}${lost.loss}`));
    const commit = commits[at];
    if (commit === undefined) continue;
    const others = holdersOf(views, at + 1, commit.entry).filter((view) => view !== lost);
    if (!couldCommit(others, commit)) return `readmission: ${commit.entry} is committed, but no majority without ${lost.id} has it`;
  }
  return undefined;
}
