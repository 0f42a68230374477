import { lstat } from 'node:fs/promises';

/**
 * Whether a new file only marks a mount of a tool's own sandbox. Claude Code guards names such as `.bashrc` so, and
 * removes the files after each command, unless it is killed. bubblewrap makes them empty and read-only.
 */
export async function isPlaceholder(name: string, path: string | Buffer): Promise<boolean> {
  if (!/(^|\/)\./.test(name)) return false;
  const found = await lstat(path).catch(() => undefined);
  return found !== undefined && found.isFile() && found.size === 0 && (found.mode & 0o222) === 0;
}
