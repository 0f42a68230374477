import type { LogIndex } from '../../core/ids.ts';
import { needsNoRoom, upgradeKeys } from '../../core/permit.ts';
import { versionWith } from '../../core/state-rules.ts';
import { accepted, type CommandOutcome, lackOfKeyRoom, refused } from '../apply-context.ts';
import { keyTtlMs, maxKeyLength, maxValueLength } from '../bounds.ts';
import { command } from '../command.ts';
import { optional, since, text, whole } from '../field.ts';
import { ifHeld, lackOfLock, withLock } from '../locking.ts';

/** The keys of an upgrade are written singly, because only voters may pass them on. */
export const byKey = { target: ({ key }: { readonly key: string }) => (key.startsWith(upgradeKeys) ? undefined : key) };

/** Writes a key. If `ifVersion` is 0, the key must not exist. Without `ttlMs` it stays, even if it had one before. */
export const putKey = command({
  op: 'PutKey',
  number: 2,
  fields: {
    key: text(1, maxKeyLength),
    value: text(0, maxValueLength),
    ifVersion: optional(whole(0)),
    ttlMs: since(5, whole(keyTtlMs.min, keyTtlMs.max)),
    ifHeld,
  },
  growth: 'data',
  subject: ({ key }) => ({ keys: [key], isWrite: true }),
  cell: (put) => withLock([put.key], put.ifHeld),
  sender: 'member',
  streamScope: 'keys',
  steps: 'quick',
  check: 'none',
  batch: byKey,
  apply(context, { key, value, ifVersion, ttlMs, ifHeld: grant }) {
    const lost = lackOfLock(context, grant);
    if (lost !== undefined) return lost;
    const { keys, index, ts, events } = context;
    const before = keys.get(key);
    const version = before?.version ?? 0;
    if (ifVersion !== undefined && ifVersion !== version) return versionMismatch(version);
    const growth = before === undefined ? key.length + value.length : value.length - before.value.length;
    const isExempt = needsNoRoom(key) && context.version >= versionWith.permitNeedsNoRoom;
    const lack = isExempt ? undefined : lackOfKeyRoom(context, before === undefined ? 1 : 0, growth);
    if (lack !== undefined) return lack;
    keys.put(key, value, index, ttlMs);
    events.push({ kind: 'key', index, ts, key, version: index });
    return accepted({ kind: 'key', version: index });
  },
});

export const versionMismatch = (version: LogIndex): CommandOutcome =>
  refused('version_mismatch', version === 0 ? 'there is no such key' : `the key is at version ${version}`, { version });
