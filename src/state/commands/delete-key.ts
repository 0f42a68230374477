import { done, refused } from '../apply-context.ts';
import { maxKeyLength } from '../bounds.ts';
import { command } from '../command.ts';
import { optional, text, whole } from '../field.ts';
import { ifHeld, lackOfLock, withLock } from '../locking.ts';
import { byKey, versionMismatch } from './put-key.ts';

export const deleteKey = command({
  op: 'DeleteKey',
  number: 3,
  fields: { key: text(1, maxKeyLength), ifVersion: optional(whole(0)), ifHeld },
  growth: 'little',
  subject: ({ key }) => ({ keys: [key], isWrite: true }),
  cell: (deletion) => withLock([deletion.key], deletion.ifHeld),
  sender: 'member',
  streamScope: 'keys',
  steps: 'usual',
  check: 'none',
  batch: byKey,
  apply(context, { key, ifVersion, ifHeld: grant }) {
    const lost = lackOfLock(context, grant);
    if (lost !== undefined) return lost;
    const { keys, index, ts, events } = context;
    const before = keys.get(key);
    if (ifVersion !== undefined && ifVersion !== (before?.version ?? 0)) return versionMismatch(before?.version ?? 0);
    if (before === undefined) return refused('not_found', 'there is no such key');
    keys.delete(before);
    events.push({ kind: 'key', index, ts, key, version: undefined });
    return done;
  },
});
