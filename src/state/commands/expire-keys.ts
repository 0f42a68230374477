import { maxExpiredKeys, maxKeyLength } from '../bounds.ts';
import { command } from '../command.ts';
import { list, text, whole } from '../field.ts';
import { done } from '../apply-context.ts';

/** The leader has received no renewal of these keys in their time to live. A key that was written since stays. */
export const expireKeys = command({
  op: 'ExpireKeys',
  number: 59,
  since: 5,
  fields: { expired: list(maxExpiredKeys, { key: text(1, maxKeyLength), version: whole(1) }) },
  growth: 'little',
  subject: 'none',
  cell: 'any',
  sender: 'leader',
  streamScope: 'never',
  steps: 'usual',
  check: 'none',
  apply({ keys, index, ts, events }, { expired }) {
    for (const { key, version } of expired) {
      const entry = keys.get(key);
      if (entry?.ttlMs === undefined || entry.version !== version) continue;
      keys.delete(entry);
      events.push({ kind: 'key', index, ts, key, version: undefined });
    }
    return done;
  },
});
