import { fstatSync, type Stats } from 'node:fs';
import { lstat, readdir } from 'node:fs/promises';
import { join } from 'node:path';

/** A folder may be as large as a home folder. The entries nearest to the top are read first. */
const maxEntries = 200_000;
/** Editors and nodes write there by themselves. */
const skipped: ReadonlySet<string> = new Set(['.git', '.quorate']);

const idOf = ({ dev, ino }: Stats): string => `${dev} ${ino}`;

/** The time of the newest change below these folders, other than to the worker's own log. It follows no link. */
export async function newestChangeMs(folders: readonly string[], signal: AbortSignal): Promise<number> {
  const logs = [1, 2].map((descriptor) => idOf(fstatSync(descriptor)));
  // With the slash, a folder itself may be a link.
  const paths = folders.filter((folder) => folder !== '').map((folder) => `${folder}/`);
  let newestMs = 0;
  // The loop also visits the paths that it adds.
  for (const path of paths) {
    if (signal.aborted) break;
    const stats = await lstat(path).catch(() => undefined);
    if (stats === undefined || logs.includes(idOf(stats))) continue;
    newestMs = Math.max(newestMs, stats.ctimeMs);
    if (!stats.isDirectory()) continue;
    for (const name of await readdir(path).catch(() => []))
      if (paths.length < maxEntries && !skipped.has(name)) paths.push(join(path, name));
  }
  return newestMs;
}
