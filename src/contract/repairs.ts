/** The parts of a heal's report that say what it has repaired. Of most lists only the length matters. */
export interface Repairs {
  readonly raft: { readonly caughtUpEntries: number; readonly truncated: readonly unknown[]; readonly snapshots: number };
  readonly gossip: { readonly conflicts: readonly { readonly key: string }[] };
  readonly tasks: { readonly requeued: number; readonly fenced: readonly unknown[] };
}

/** Keys of conflicts that are named. */
const maxNamed = 3;

const counted = (count: number, one: string, many: string): string[] => (count === 0 ? [] : [`${count} ${count === 1 ? one : many}`]);

/** The repairs of a heal, as phrases for people. Empty if the split left nothing to repair. */
export function repairPhrases({ raft, gossip: { conflicts }, tasks }: Repairs): string[] {
  const keys = [...conflicts.slice(0, maxNamed).map(({ key }) => key), ...(conflicts.length > maxNamed ? ['…'] : [])];
  return [
    ...counted(raft.caughtUpEntries, 'entry caught up', 'entries caught up'),
    ...counted(raft.snapshots, 'snapshot installed', 'snapshots installed'),
    ...counted(raft.truncated.length, 'uncommitted entry dropped', 'uncommitted entries dropped'),
    ...counted(tasks.requeued, 'task requeued', 'tasks requeued'),
    ...counted(tasks.fenced.length, 'lease fenced', 'leases fenced'),
    ...counted(conflicts.length, 'conflict', 'conflicts').map((phrase) => `${phrase} (${keys.join(', ')})`),
  ];
}
