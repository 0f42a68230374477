import { counted } from '../core/text.ts';

/** The parts of a heal's report that say what it has repaired. Of most lists only the length matters. */
export interface Repairs {
  readonly raft: { readonly caughtUpEntries: number; readonly truncated: readonly unknown[]; readonly snapshots: number };
  readonly gossip: { readonly conflicts: readonly { readonly key: string }[] };
  readonly tasks: { readonly requeued: number; readonly fenced: readonly unknown[] };
}

const unlessNone = (count: number, one: string, many: string): string[] => (count === 0 ? [] : [counted(count, one, many)]);

/**
 * The repairs of a heal, as phrases for people. Empty if the split left nothing to repair. It names the keys of so
 * many conflicts.
 */
export function repairPhrases({ raft, gossip: { conflicts }, tasks }: Repairs, maxNamed = 0): string[] {
  const keys = [...conflicts.slice(0, maxNamed).map(({ key }) => key), ...(conflicts.length > maxNamed ? ['…'] : [])];
  return [
    ...unlessNone(raft.caughtUpEntries, 'entry caught up', 'entries caught up'),
    ...unlessNone(raft.snapshots, 'snapshot installed', 'snapshots installed'),
    ...unlessNone(raft.truncated.length, 'uncommitted entry dropped', 'uncommitted entries dropped'),
    ...unlessNone(tasks.requeued, 'task requeued', 'tasks requeued'),
    ...unlessNone(tasks.fenced.length, 'lease fenced', 'leases fenced'),
    ...unlessNone(conflicts.length, 'conflict resolved', 'conflicts resolved').map((phrase) =>
      maxNamed === 0 ? phrase : `${phrase} (${keys.join(', ')})`,
    ),
  ];
}
