import { chmod, mkdtempDisposable, readdir, stat, symlink, writeFile } from 'node:fs/promises';
import { join } from 'node:path';

/**
 * The settings under which git copies files to and from this folder as they are. They follow what the folder's file
 * system can do, because the user's settings may describe another one. A repository's `.gitattributes` still apply.
 *
 * @throws the system's error if the folder can't be written.
 */
export async function exactSettingsFor(folder: string): Promise<string[]> {
  await using temporary = await mkdtempDisposable(join(folder, '.probe-'));
  const probe = temporary.path;
  const file = join(probe, 'file');
  await writeFile(file, '');
  const isExecutableAs = (mode: number): Promise<boolean> =>
    chmod(file, mode).then(
      async () => ((await stat(file)).mode & 0o100) !== 0,
      () => false,
    );
  const hasModes = (await isExecutableAs(0o700)) && !(await isExecutableAs(0o600));
  const hasLinks = await symlink('file', join(probe, 'link')).then(
    () => true,
    () => false,
  );
  return [
    `core.fileMode=${hasModes}`,
    `core.symlinks=${hasLinks}`,
    'core.ignoreCase=false',
    'core.autocrlf=false',
    'core.eol=lf',
    'core.attributesFile=/dev/null',
  ];
}

/** Whether a folder has a path in exactly this case. A Mac opens a file by its old name after a change of case. */
export async function hasSpelling(folder: string, path: string): Promise<boolean> {
  const [name = '', ...rest] = path.split('/');
  const names = await readdir(folder).catch((): string[] => []);
  return (
    names.some((each) => each.normalize() === name.normalize()) &&
    (rest.length === 0 || (await hasSpelling(join(folder, name), rest.join('/'))))
  );
}

/** Whether a path is this folder, or lies in it. Both are absolute. */
export const isBelow = (folder: string, path: string): boolean => folder === '/' || `${path}/`.startsWith(`${folder}/`);
