import { newestVersion } from '../../../src/state/versions.ts';
import { ReleaseCopy } from './release-copy.ts';

const appendKey = `export const appendKey = command({
    op: 'AppendKey',
    number: 1000,
    since: ${newestVersion + 1},
    fields: { key: text(1, 100), value: text(1, 100) },
    growth: 'little',
    subject: 'none',
    cell: 'any',
    sender: 'member',
    streamScope: 'never',
    steps: 'usual',
    check: 'none',
    apply({ keys, index }, { key, value }) {
        keys.put(key, (keys.get(key)?.value ?? '') + value, index);
        return accepted({ kind: 'key', version: index });
    },
});
`;

/**
 * Makes a later release of this one: with one more command, the next state version, and one more field in the frames
 * between nodes. With PLANTED in its environment it has a bug in `apply`.
 */
export function makeLaterRelease(directory: string, release = new ReleaseCopy()): Promise<string> {
  release.edit('dist/src/state/commands/put-key.js', ['export const putKey', `${appendKey}export const putKey`]);
  release.edit('dist/src/state/versions.js', [`newestVersion = ${newestVersion};`, `newestVersion = ${newestVersion + 1};`]);
  release.edit(
    'dist/src/state/commands.js',
    ['    deleteSecret,\n', '    deleteSecret,\n    appendKey,\n'],
    ['import { putKey }', 'import { appendKey, putKey }'],
  );
  release.edit('dist/src/core/links.js', ['linkVersions = [2];', 'linkVersions = [3, 2];']);
  release.edit(
    'dist/src/wire/frames.js',
    ['...frameFields(frame)]', "...frameFields(frame), ...(link > 2 ? ['later'] : [])]"],
    ['    return frame !== undefined && reader.ok', '    if (link > 2) reader.any();\n    return frame !== undefined && reader.ok'],
  );
  release.edit('dist/src/api/routes/kv.js', [
    "{ op: 'PutKey', key, value, ifVersion, ttlMs, ifHeld }",
    "key.startsWith('append/') ? { op: 'AppendKey', key, value } : { op: 'PutKey', key, value, ifVersion, ttlMs, ifHeld }",
  ]);
  release.edit('dist/src/state/commands/put-key.js', [
    'keys.put(key, value,',
    "keys.put(key, key === 'planted' && process.env.PLANTED ? 'wrong' : value,",
  ]);
  return release.bundle(directory);
}
