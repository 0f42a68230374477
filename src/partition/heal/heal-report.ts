import type { LogIndex, NodeId, Term } from '../../core/ids.ts';
import type { SplitClass } from '../classify.ts';

/** Limit of items in each list. The notes tell how many more there were. */
export const maxListed = 1000;
/** Limit of each list in a report, in bytes of JSON, so that the report fits into a frame whatever a member lists. */
const maxListBytes = 200_000;
const encoder = new TextEncoder();

/**
 * An uncommitted entry that the leader's log has replaced. Session and number are given if still known; the client
 * retries with them.
 */
export interface Truncated {
  readonly index: LogIndex;
  readonly term: Term;
  readonly session: string | undefined;
  readonly seq: number | undefined;
  readonly kind: string | undefined;
}

/** One node's part in a heal. */
export interface HealPart {
  /** `caughtUpEntries`: the committed entries that the other sides lacked, summed over their nodes. */
  readonly raft: { readonly caughtUpEntries: number; readonly truncated: readonly Truncated[]; readonly snapshots: number };
  readonly gossip: {
    /** Values received from lost peers, summed over the nodes that accepted them. */
    readonly merged: number;
    /** Keys that both sides wrote concurrently; a dot is `node:counter`. */
    readonly conflicts: readonly { readonly key: string; readonly winnerDot: string; readonly losers: readonly string[] }[];
    /** Keys that the other side had removed, summed likewise. */
    readonly tombstoned: number;
  };
  readonly tasks: {
    /** Leases of returning nodes' agents that are still valid under the same fence. */
    readonly kept: number;
    /** Leases that another agent has now. Without an agent and with fence 0, the task is waiting. */
    readonly fenced: readonly { readonly task: string; readonly agent: string; readonly oldFence: number; readonly newFence: number }[];
    readonly requeued: number;
    readonly orphanResults: number;
  };
  readonly bft: { readonly resumed: number; readonly decided: number; readonly expired: number };
  /** Descriptions of discarded data that no list names, so that no loss is silent. */
  readonly discarded: readonly string[];
}

/** The report of a split and its healing. It is logged, sent as an event and kept in the history. */
export interface HealReport extends HealPart {
  readonly id: string;
  /**
   * Unix milliseconds of the first lost link, by the coordinator's clock. The next two count from then, until the split
   * was classified and healed.
   */
  readonly start: number;
  readonly detectedMs: number;
  readonly healedMs: number;
  readonly class: SplitClass;
  readonly sides: readonly (readonly NodeId[])[];
  readonly leaderBefore: NodeId | undefined;
  readonly leaderAfter: NodeId | undefined;
  readonly termBefore: Term;
  readonly termAfter: Term;
  readonly reElected: boolean;
  /** Milliseconds from the first restored link to the end. */
  readonly durationMs: number;
  readonly notes: readonly string[];
}

/** Only the id of a long report: any member can cause those, and would fill the disk. */
export const loggedReport = (report: HealReport): Pick<HealReport, 'id'> =>
  JSON.stringify(report).length > 8192 ? { id: report.id } : report;

export const emptyPart: HealPart = {
  raft: { caughtUpEntries: 0, truncated: [], snapshots: 0 },
  gossip: { merged: 0, conflicts: [], tombstoned: 0 },
  tasks: { kept: 0, fenced: [], requeued: 0, orphanResults: 0 },
  bft: { resumed: 0, decided: 0, expired: 0 },
  discarded: [],
};

/**
 * Merges the parts of several nodes. Lists are cut, and `notes` tells by how much. Sums are valid counts even if a
 * member lies, or if this node's count of votes has begun again. The others read no report with invalid numbers, and
 * would not finish their heal.
 */
export function mergeParts(parts: readonly HealPart[]): { readonly part: HealPart; readonly notes: readonly string[] } {
  const notes: string[] = [];
  const sum = (value: (part: HealPart) => number): number =>
    Math.min(
      Number.MAX_SAFE_INTEGER,
      Math.max(
        0,
        parts.reduce((total, part) => total + value(part), 0),
      ),
    );
  const list = <T>(name: string, items: (part: HealPart) => readonly T[], keyOf?: (item: T) => string): T[] => {
    const found = parts.flatMap((part) => [...items(part)]);
    const all = keyOf === undefined ? found : [...new Map(found.map((item) => [keyOf(item), item])).values()];
    let bytes = 0;
    const tooMany = all.findIndex((item, i) => i === maxListed || (bytes += encoder.encode(JSON.stringify(item)).length) > maxListBytes);
    if (tooMany < 0) return all;
    notes.push(`${name}: ${all.length - tooMany} more`);
    return all.slice(0, tooMany);
  };
  const part = {
    raft: {
      caughtUpEntries: sum(({ raft }) => raft.caughtUpEntries),
      truncated: list('truncated', ({ raft }) => raft.truncated),
      snapshots: sum(({ raft }) => raft.snapshots),
    },
    gossip: {
      merged: sum(({ gossip }) => gossip.merged),
      // All nodes that met another side report the same conflicts.
      conflicts: list(
        'conflicts',
        ({ gossip }) => gossip.conflicts,
        ({ key }) => key,
      ),
      tombstoned: sum(({ gossip }) => gossip.tombstoned),
    },
    tasks: {
      kept: sum(({ tasks }) => tasks.kept),
      fenced: list('fenced', ({ tasks }) => tasks.fenced),
      requeued: sum(({ tasks }) => tasks.requeued),
      orphanResults: sum(({ tasks }) => tasks.orphanResults),
    },
    bft: {
      resumed: sum(({ bft }) => bft.resumed),
      decided: sum(({ bft }) => bft.decided),
      expired: sum(({ bft }) => bft.expired),
    },
    discarded: list('discarded', ({ discarded }) => discarded),
  };
  return { part, notes };
}
