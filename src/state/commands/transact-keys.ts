import { accepted, lackOfKeyRoom, refused } from '../apply-context.ts';
import { isReachableKey, maxKeyChanges, maxKeyLength, maxValueLength } from '../bounds.ts';
import { command } from '../command.ts';
import { flag, list, optional, text, where, whole } from '../field.ts';
import { ifHeld, lackOfLock, withLock } from '../locking.ts';

const keysOf = (changes: readonly { readonly key: string }[]): readonly string[] => changes.map(({ key }) => key);

/** A transaction names each key once, so the order of its changes doesn't matter. */
export const areOfDifferentKeys = (changes: readonly { readonly key: string }[]): boolean =>
  new Set(keysOf(changes)).size === changes.length;

/** Whether a change does exactly one thing. One that does nothing would be acknowledged, and its writer misled. */
export const isOneChange = (change: {
  readonly value?: string | undefined;
  readonly delete: boolean;
  readonly ifVersion?: number | undefined;
}): boolean => (change.value === undefined ? change.delete || change.ifVersion !== undefined : !change.delete);

export const changeRule = 'needs a value, delete: true, or an ifVersion to check';

/**
 * Changes several keys, all or none. A change with a `value` writes its key, one with `delete` deletes it, and one with
 * neither only checks the version. The versions are those before the transaction.
 */
export const transactKeys = command({
  op: 'TransactKeys',
  number: 29,
  since: 2,
  fields: {
    changes: where(
      list(maxKeyChanges, {
        key: text(1, maxKeyLength),
        value: optional(text(0, maxValueLength)),
        delete: flag,
        ifVersion: optional(whole(0)),
      }),
      areOfDifferentKeys,
      'each key may be named once',
    ),
    ifHeld,
  },
  growth: ({ changes }) => (changes.every(({ value }) => value === undefined) ? 'little' : 'data'),
  subject: ({ changes }) => ({ keys: keysOf(changes), isWrite: true }),
  cell: (transaction) => withLock(keysOf(transaction.changes), transaction.ifHeld),
  sender: 'member',
  streamScope: 'keys',
  steps: 'usual',
  check: ({ changes }) => {
    const badKey = keysOf(changes).find((key) => !isReachableKey(key));
    if (badKey !== undefined) return `${badKey} can't be a key: no URL can name it`;
    const badChange = changes.find((change) => !isOneChange(change));
    return badChange && `the change of ${badChange.key} ${changeRule}`;
  },
  audited: ({ changes }) => ({ keys: keysOf(changes.filter((change) => change.value !== undefined || change.delete)) }),
  apply(context, { changes, ifHeld: grant }) {
    const lost = lackOfLock(context, grant);
    if (lost !== undefined) return lost;
    const { keys, index, ts, events } = context;
    let added = 0;
    let growth = 0;
    for (const { key, value, delete: isDeleted, ifVersion } of changes) {
      const before = keys.get(key);
      const version = before?.version ?? 0;
      if (ifVersion !== undefined && ifVersion !== version)
        return refused('version_mismatch', version === 0 ? `there is no key ${key}` : `${key} is at version ${version}`, { key, version });
      if (value === undefined && !isDeleted) continue;
      added += Number(value !== undefined) - Number(before !== undefined);
      growth += (value === undefined ? 0 : key.length + value.length) - (before === undefined ? 0 : key.length + before.value.length);
    }
    const lack = lackOfKeyRoom(context, added, growth);
    if (lack !== undefined) return lack;
    for (const { key, value, delete: isDeleted } of changes) {
      const before = keys.get(key);
      if (value !== undefined) keys.put(key, value, index);
      else if (isDeleted && before !== undefined) keys.delete(before);
      else continue;
      events.push({ kind: 'key', index, ts, key, version: value === undefined ? undefined : index });
    }
    return accepted({ kind: 'key', version: index });
  },
});
