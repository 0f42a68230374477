import type { LogIndex, NodeId, Term } from '../../src/core/ids.ts';
import type { Configuration } from '../../src/raft/messages.ts';
import { isCertainLoss, type RejoinCode } from '../../src/raft/rejoin-state.ts';
import type { Role } from '../../src/raft/status.ts';
import type { TranscriptNode } from '../../test/support/raft/transcript-node.ts';
import { sayEntry, sayLoss } from '../../test/support/raft/transcript-words.ts';

/** How far a node has come since it lost its disk. The check follows this itself, and doesn't ask `Raft`. */
export type Recovery =
  | { readonly is: 'unharmed' }
  | { readonly is: 'lost'; readonly code: RejoinCode }
  | { readonly is: 'rejoined' }
  | { readonly is: 'voting' };

/** The state of one node in the search. */
export interface Member {
  readonly node: TranscriptNode;
  recovery: Recovery;
}

/** The recovery of a node that has just started on its disk. */
export function recoveryAtStart({ disk }: TranscriptNode): Recovery {
  const code = disk.hardState.rejoining;
  return isCertainLoss(code) ? { is: 'lost', code } : { is: 'unharmed' };
}

/** The part of a node that invariants read. Many states of a node have the same view. */
export interface View {
  readonly id: NodeId;
  readonly role: Role;
  readonly term: Term;
  readonly commitIndex: LogIndex;
  readonly configuration: Configuration;
  readonly isBusy: boolean;
  /** The loss that the disk records, as a transcript shows it; empty on a whole node. */
  readonly loss: string;
  readonly recovery: Recovery['is'];
  /** The last index that only a snapshot has. */
  readonly compacted: LogIndex;
  /** The entries on the disk after `compacted`, as a transcript shows them. Each covers one index. */
  readonly entries: readonly string[];
}

export function viewOf({ node, recovery }: Member): View {
  const { id, role, term, commitIndex, configuration } = node.raft;
  const { hardState, compacted, entries } = node.disk;
  return {
    id,
    role,
    term,
    commitIndex,
    configuration,
    isBusy: node.isBusy,
    loss: sayLoss(hardState.rejoining),
    recovery: recovery.is,
    compacted: compacted.index,
    entries: entries.map(sayEntry),
  };
}

export const entryAt = ({ compacted, entries }: View, index: LogIndex): string | undefined => entries[index - compacted - 1];

/** True if the node's disk has this entry, or a snapshot that covers its index. */
export const holds = (view: View, index: LogIndex, entry: string): boolean => index <= view.compacted || entryAt(view, index) === entry;
