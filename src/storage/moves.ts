// Moves of the parts of a store. A part that the operator has put elsewhere stays there, and its files are copied.
// Each move may be repeated after a crash.

import { mkdir, readFile, rename, rm, stat } from 'node:fs/promises';
import { basename, dirname, join } from 'node:path';
import { codeOf } from '../core/errors.ts';
import { syncPath, writeDurably } from './files.ts';
import { isLinkOrMount, targetOf } from './links-and-mounts.ts';
import { copyReadable, filesOf } from './store-copy.ts';

/** The file by which LevelDB finds all others. */
const current = 'CURRENT';

const statOf = (path: string) => stat(path).catch((error: unknown) => (codeOf(error) === 'ENOENT' ? undefined : Promise.reject(error)));

/** False if the database is missing or has been moved out, and until the next one has been moved in as a whole. */
export async function isDatabaseIn(store: string): Promise<boolean> {
  const path = join(store, 'db');
  return (await statOf((await isLinkOrMount(path)) ? join(path, current) : path)) !== undefined;
}

/** Moves a part out of the store, if it is there. */
export async function moveOut(part: string, aside: string): Promise<void> {
  const found = await statOf(part);
  if (found === undefined) return;
  if (!(await isLinkOrMount(part))) return rename(part, aside);
  // In a repeat, the part may have lost files already, or got new ones.
  if ((await statOf(aside)) === undefined) await copyOut(found.isDirectory() ? part : await targetOf(part), aside);
  if (found.isDirectory()) return removeFiles(part);
  // If the disk behind the link has failed, the link goes.
  return rm(await targetOf(part)).catch(() => rename(part, aside));
}

async function copyOut(part: string, aside: string): Promise<void> {
  const draft = `${aside}.new`;
  if ((await stat(part)).isDirectory()) {
    await mkdir(draft, { recursive: true, mode: 0o700 });
    await copyFiles(part, draft, await filesOf(part, '.'));
  } else await copyReadable(part, draft);
  await syncPath(draft);
  await rename(draft, aside);
  await syncPath(dirname(aside));
}

/** Moves a part into the store, after `moveOut`. The caller deletes what is left at `fresh`. */
export async function moveIn(fresh: string, part: string): Promise<void> {
  if (!(await isLinkOrMount(part))) return rename(fresh, part);
  if (!(await stat(fresh)).isDirectory()) return writeDurably(part, await readFile(fresh));
  await removeFiles(part);
  await copyFiles(
    fresh,
    part,
    (await filesOf(fresh, '.')).filter((name) => name !== current),
  );
  if (basename(part) === 'db') await writeDurably(join(part, current), await readFile(join(fresh, current)));
}

async function copyFiles(from: string, to: string, names: readonly string[]): Promise<void> {
  for (const name of names) {
    await copyReadable(join(from, name), join(to, name));
    await syncPath(join(to, name));
  }
  await syncPath(to);
}

async function removeFiles(directory: string): Promise<void> {
  for (const name of await filesOf(directory, '.')) await rm(join(directory, name));
  await syncPath(directory);
}
