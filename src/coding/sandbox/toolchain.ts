import { accessSync, constants, existsSync, readdirSync, readFileSync, realpathSync, statSync } from 'node:fs';
import { basename, dirname, isAbsolute, join, resolve } from 'node:path';
import type { Environment } from '../../core/environment.ts';
import { isBelow } from '../git/file-system.ts';
import { linksOn } from './links.ts';
import type { PathRule } from './policy.ts';
import { userSitesOf } from './private-home.ts';

/** The parts of an installation beside its `bin`. Not all of it: `~/.cargo` and `~/.local` also hold credentials. */
const parts = [
  'bin',
  'lib',
  'lib64',
  'libexec',
  'include',
  'versions',
  'version',
  'installs',
  'plugins',
  'pyenv.d',
  'rbenv.d',
  'pyvenv.cfg',
];

/** Files that mark a folder as one release of Go, of a JDK or of Conda. Those need all their parts. */
const releaseMarks = ['pkg/tool', 'lib/modules', 'lib/tools.jar', 'conda-meta'];
/** The folders in which asdf, mise and SDKMAN! unpack one release. */
const managedRelease = /^.*\/(installs|candidates)\/[^/]+\/[^/]+(?=\/|$)/;

/** The variables by which toolchains find themselves, with the places that they assume in the user's home. */
const homesOfToolchains: Readonly<Record<string, string | undefined>> = {
  RUSTUP_HOME: '.rustup',
  ASDF_DATA_DIR: '.asdf',
  ASDF_DIR: undefined,
  MISE_DATA_DIR: '.local/share/mise',
  JAVA_HOME: undefined,
  GOROOT: undefined,
};

/** The files and variables that the user's programs need in a sandbox. */
export interface Toolchain {
  /** Paths within the hidden folders. */
  readonly paths: readonly string[];
  /** The symbolic links on the way to the programs, such as `/opt/node` for `/opt/node-26`. */
  readonly links: readonly PathRule[];
  readonly env: Environment;
  /** The user's default versions for asdf and mise, which look for this file in the home. */
  readonly versionsFile: string | undefined;
}

export interface ToolchainBounds {
  /** These folders are never shared as a whole. */
  readonly hidden: readonly string[];
  /** Whether commands can read a path anyway. */
  isOpen(path: string): boolean;
  /** Commands may write there, so a link in these folders says nothing about the user's programs. */
  readonly writable: readonly string[];
}

export function toolchainOf(env: Environment, bounds: ToolchainBounds): Toolchain {
  const home = env['HOME'] ?? '/';
  const homes = Object.entries(homesOfToolchains).flatMap(([name, usual]) => {
    const isXdg = name === 'MISE_DATA_DIR' && env['XDG_DATA_HOME'];
    const path = env[name] || (isXdg ? join(isXdg, 'mise') : usual && join(home, usual));
    return path && existsSync(path) ? [[name, path] as const] : [];
  });
  const [versionsFile] = [join(home, '.tool-versions')].filter((path) => existsSync(path));
  const miseSettings = miseSettingsOf(env);
  const folders = (env['PATH'] ?? '').split(':').filter((folder) => isAbsolute(folder) && existsSync(folder));
  const isTrusted = (folder: string): boolean =>
    !bounds.writable.some((each) => isBelow(each, folder) || isBelow(each, realpathSync(folder)));
  const linked = folders
    .filter(isTrusted)
    .flatMap(linksIn)
    .filter((link) => !bounds.isOpen(realpathSync(link)));
  const paths = [
    ...[...homes.map(([, path]) => path), versionsFile ?? [], miseSettings ?? []]
      .flat()
      .flatMap((path) => [resolve(path), realpathSync(path)]),
    ...userSitesOf(env).map((path) => realpathSync(path)),
    ...folders
      .filter(isTrusted)
      .flatMap((folder) => [resolve(folder), ...installationOf(folder, bounds), ...installationOf(realpathSync(folder), bounds)]),
    ...linked.flatMap((link) => needsOf(realpathSync(link), bounds)),
  ];
  return {
    paths: outermost(paths, bounds),
    links: linked.flatMap(linksOn),
    env: { ...Object.fromEntries(homes), MISE_GLOBAL_CONFIG_FILE: miseSettings },
    versionsFile,
  };
}

/** The paths that one program needs now. A tool that updates itself moves to another file. */
export const pathsOfProgram = (program: string, bounds: ToolchainBounds): string[] =>
  outermost(needsOf(realpathSync(program), bounds), bounds);

/** The first of these folders' programs with this name. */
export const findProgram = (name: string, folders: readonly string[]): string | undefined =>
  folders
    .map((folder) => join(folder, name))
    .find((path) => {
      try {
        accessSync(path, constants.X_OK);
        return true;
      } catch {
        return false;
      }
    });

/** The file with mise's default versions, unless it also sets variables, which may be secrets. */
function miseSettingsOf(env: Environment): string | undefined {
  const folder = env['MISE_CONFIG_DIR'] || join(env['XDG_CONFIG_HOME'] || join(env['HOME'] ?? '/', '.config'), 'mise');
  const path = env['MISE_GLOBAL_CONFIG_FILE'] || join(folder, 'config.toml');
  return existsSync(path) && !/^[\s[]*(env|vars)\b|token/im.test(readFileSync(path, 'utf8')) ? path : undefined;
}

const coversHidden = (path: string, { hidden }: ToolchainBounds): boolean => hidden.some((folder) => isBelow(path, folder));

function installationOf(bin: string, bounds: ToolchainBounds): string[] {
  const top = dirname(bin);
  const managed = managedRelease.exec(bin)?.[0];
  if (managed !== undefined) return [managed];
  if (!['bin', 'shims'].includes(basename(bin)) || coversHidden(top, bounds)) return [];
  const isRelease = basename(top) !== '.local' && releaseMarks.some((mark) => existsSync(join(top, mark)));
  // In a home, `share` has the data of all programs, and among it their tokens.
  const own = top.startsWith('/opt/') ? [...parts, 'share'] : parts;
  return isRelease ? [top] : own.map((name) => join(top, name));
}

function needsOf(program: string, bounds: ToolchainBounds): string[] {
  const modules = /^.*?\/node_modules(?=\/)/.exec(program)?.[0];
  if (modules !== undefined) return [modules];
  // A package of `npm link`.
  const linked = ['package.json', 'dist', 'node_modules'].map((name) => join(program, '../..', name));
  const installation = installationOf(dirname(program), bounds);
  return [program, ...installation, ...(installation.length > 0 && linked.every((path) => existsSync(path)) ? linked : [])];
}

function outermost(paths: readonly string[], bounds: ToolchainBounds): string[] {
  const wanted = [...new Set(paths)].filter(
    (path) => existsSync(path) && !coversHidden(realpathSync(path), bounds) && !bounds.isOpen(path),
  );
  return wanted.filter((path) => !wanted.some((other) => other !== path && isBelow(other, path)));
}

/** The links to files in a folder. */
function linksIn(folder: string): string[] {
  try {
    const links = readdirSync(folder, { withFileTypes: true }).flatMap((entry) => (entry.isSymbolicLink() ? join(folder, entry.name) : []));
    return links.filter((link) => existsSync(link) && statSync(link).isFile());
  } catch {
    // The user can't run its programs either.
    return [];
  }
}
