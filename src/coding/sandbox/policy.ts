import { isBelow } from '../git/file-system.ts';

/** The rights of one command. A deeper path overrides the one around it. */
export interface SandboxPolicy {
  readonly paths: readonly PathRule[];
  /** Without it, the command has only a loopback of its own. Only Linux can do that. */
  readonly hasNetwork: boolean;
}

export interface PathRule {
  readonly path: string;
  /** A `scratch` folder is hidden too. On Linux the command may write there, and that is discarded. */
  readonly access: 'hidden' | 'scratch' | 'read' | 'write' | 'hidden-file' | 'link';
  /** Another file or folder that appears at the path, or the target of a `link`. Only Linux can do that. */
  readonly from?: string;
}

/** The outer paths first. Of two rules for one path, the later one counts. */
const inOrder = (paths: readonly PathRule[]): PathRule[] =>
  [...new Map(paths.map((rule) => [rule.path, rule])).values()].toSorted((a, b) => a.path.length - b.path.length);

/** The access of the deepest rule around a path. */
export const accessAt = (path: string, rules: readonly PathRule[]): PathRule['access'] =>
  inOrder(rules.filter((rule) => rule.access !== 'link' && isBelow(rule.path, path))).at(-1)?.access ?? 'read';

export const letsRead = (path: string, rules: readonly PathRule[]): boolean => ['read', 'write'].includes(accessAt(path, rules));

/** A link is made only where the real one is hidden, and where no mount needs a folder in its place. */
const isNeeded = ({ path, access }: PathRule, all: readonly PathRule[]): boolean =>
  access !== 'link' || (!letsRead(path, all) && !all.some((other) => other.access !== 'link' && isBelow(path, other.path)));

/** The arguments of `bwrap` before a command. With its own processes, the command can't read the worker's variables. */
export function bubblewrapOf({ paths, hasNetwork }: SandboxPolicy): string[] {
  const rules = inOrder(paths.filter((rule) => isNeeded(rule, paths)));
  const mountOf = ({ path, access, from = path }: PathRule): string[] => {
    if (access === 'link') return ['--symlink', from, path];
    if (access === 'hidden' || access === 'scratch') return ['--tmpfs', path];
    return [access === 'write' ? '--bind-try' : '--ro-bind-try', access === 'hidden-file' ? '/dev/null' : from, path];
  };
  return [
    ...'--unshare-pid --unshare-ipc --die-with-parent --cap-drop ALL'.split(' '),
    ...(hasNetwork ? [] : ['--unshare-net']),
    // The root of `bwrap` is an empty tmpfs already.
    ...rules.filter(({ path, access }) => path === '/' && access !== 'hidden').flatMap(mountOf),
    ...'--dev /dev --proc /proc'.split(' '),
    ...rules.filter(({ path }) => path !== '/').flatMap(mountOf),
    // Last, because the mounts above create their folders.
    ...rules.flatMap(({ path, access }) => (access === 'hidden' ? ['--remount-ro', path] : [])),
    '--',
  ];
}

const seatbeltRules: Readonly<Record<PathRule['access'], readonly string[]>> = {
  hidden: ['deny file-read-data file-write*'],
  'hidden-file': ['deny file-read-data file-write*'],
  scratch: ['deny file-read-data file-write*'],
  link: [],
  read: ['allow file-read-data', 'deny file-write*'],
  write: ['allow file-read-data file-write*'],
};

/**
 * The same for Seatbelt on macOS, where the last rule that matches counts. Paths are parameters, and need no quoting.
 */
export function seatbeltOf({ paths }: SandboxPolicy): string[] {
  const rules = inOrder(paths.filter(({ from }) => from === undefined));
  const profile = [
    '(version 1) (allow default) (deny file-write*) (allow file-write* (subpath "/dev"))',
    ...rules.flatMap(({ access }, at) => seatbeltRules[access].map((rule) => `(${rule} (subpath (param "P${at}")))`)),
  ];
  return ['-p', profile.join('\n'), ...rules.flatMap(({ path }, at) => ['-D', `P${at}=${path}`])];
}
