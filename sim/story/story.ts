import type { Repairs } from '../../src/contract/repairs.ts';
import type { SplitClass } from '../../src/partition/classify.ts';

/** A split or crash that has happened. Times are simulated milliseconds from the start of the run. */
export interface ToldFault {
  readonly atMs: number;
  readonly forMs: number;
  /** In the language of scenarios, with the nodes that its roles stood for: `split n1 n2 | n3 n4 n5`. */
  readonly fault: string;
  /** The line of the scenario, as it is written. Undefined in a drawn plan. */
  readonly line: string | undefined;
}

/**
 * The time from a split or crash until the cluster has healed. Faults that begin meanwhile belong to the same episode,
 * as they belong to one record of `quorate partition history`.
 */
export interface Episode {
  readonly faults: readonly [ToldFault, ...ToldFault[]];
  /** The leader when the first fault began. */
  readonly leaderBefore: string | undefined;
  /** The leader of each later term, from its first commit on. */
  readonly leadersAfter: readonly { readonly node: string; readonly atMs: number }[];
  /** The nodes that could take a write in the last moment of the faults. */
  readonly serving: readonly string[];
  /** The time in which no node could take a write. */
  readonly writesPausedMs: number;
  /** `afterMs`: from the first fault until the first node had a stable class. Undefined if no node had one. */
  readonly detected: { readonly afterMs: number; readonly class: SplitClass; readonly sides: readonly (readonly string[])[] } | undefined;
  /** From the heal's report. `durationMs` counts from the first restored link. Undefined if no node has a report. */
  readonly healed: (Repairs & { readonly durationMs: number }) | undefined;
  /** False if the run, or its check of a bare majority, came before the end of the heal. */
  readonly isOver: boolean;
}

/** The splits and crashes of a run, and their effects. */
export interface Story {
  readonly title: string;
  readonly nodes: readonly string[];
  /** False if the nodes run without their detector. */
  readonly isWatched: boolean;
  readonly episodes: readonly Episode[];
  /** How often each fault happened that is no split or crash, by its kind. */
  readonly otherFaults: Readonly<Record<string, number>>;
  /** When the faults ended, and the nodes that then stayed cut off until the others had recovered. */
  readonly end: { readonly atMs: number; readonly cutOff: readonly string[] } | undefined;
}
