/** The parts of a heal's report that say what it has repaired. Of most lists only the length matters. */
export interface Repairs {
  readonly raft: { readonly caughtUpEntries: number; readonly truncated: readonly unknown[]; readonly snapshots: number };
  readonly gossip: { readonly conflicts: readonly { readonly key: string }[] };
  readonly tasks: { readonly requeued: number; readonly fenced: readonly unknown[] };
}

const counted = (count: number, one: string, many: string): string[] => (count === 0 ? [] : [`${count} ${count === 1 ? one : many}`]);

/**
 * The repairs of a heal, as phrases for people. Empty if the split left nothing to repair. It names the keys of so
 * many conflicts.
 */
export function repairPhrases({ raft, gossip: { conflicts }, tasks }: Repairs, maxNamed = 0): string[] {
  const keys = [...conflicts.slice(0, maxNamed).map(({ key }) => key), ...(conflicts.length > maxNamed ? ['…'] : [])];
  return [
    ...counted(raft.caughtUpEntries, 'entry caught up', 'entries caught up'),
    ...counted(raft.snapshots, 'snapshot installed', 'snapshots installed'),
    ...counted(raft.truncated.length, 'uncommitted entry dropped', 'uncommitted entries dropped'),
    ...counted(tasks.requeued, 'task requeued', 'tasks requeued'),
    ...counted(tasks.fenced.length, 'lease fenced', 'leases fenced'),
    ...counted(conflicts.length, 'conflict resolved', 'conflicts resolved').map((phrase) =>
      maxNamed === 0 ? phrase : `${phrase} (${keys.join(', ')})`,
    ),
  ];
}
