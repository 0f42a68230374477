import { existsSync, readdirSync, readFileSync, statSync } from 'node:fs';
import { writeFile } from 'node:fs/promises';
import { userInfo } from 'node:os';
import { dirname, join, relative } from 'node:path';
import type { Environment } from '../../core/environment.ts';
import { makePlainFolder } from '../../process/untrusted-files.ts';
import { isBelow } from '../git/file-system.ts';
import { placeLink, realPathOf } from './links.ts';

// Programs look for their settings and packages in the home, and a sandboxed command has a home of its own. The paths
// that the user shares from the real home are linked there. The others may hold passwords, so they are only named.

/** The settings of package managers, with their mirrors. */
const packageSettings = [
  '.npmrc',
  '.yarnrc',
  '.yarnrc.yml',
  '.bunfig.toml',
  '.config/pnpm/rc',
  '.pip/pip.conf',
  '.config/pip/pip.conf',
  '.config/uv/uv.toml',
  '.cargo/config',
  '.cargo/config.toml',
  '.m2/settings.xml',
  '.gradle/gradle.properties',
  '.gradle/init.gradle',
  '.config/go/env',
  '.bundle/config',
];
/** The stores that may have packages which no registry has, by the file that shows that a project uses them. */
const packageStores: Readonly<Record<string, string>> = { 'pom.xml': '.m2/repository' };
const packageVariables =
  /^(npm_config_(registry|userconfig)|(HTTPS?|ALL)_PROXY|PIP_\w*(INDEX|INDEX_URL|LINKS|CONFIG_FILE)|UV_\w*INDEX\w*|GO(PROXY|PRIVATE|FLAGS)|CARGO_(HOME|REGISTRIES_\w+)|MAVEN_(OPTS|ARGS)|PYTHONPATH|NODE_PATH)$/i;

export interface HomeShares {
  readonly read: readonly string[];
  readonly write: readonly string[];
  readonly variables: readonly string[];
}

/** The folders of `pip install --user`. */
export function userSitesOf(env: Environment): string[] {
  const lib = join(env['PYTHONUSERBASE'] || join(env['HOME'] ?? '/', '.local'), 'lib');
  const versions = existsSync(lib) ? readdirSync(lib).filter((name) => name.startsWith('python')) : [];
  return versions.map((name) => join(lib, name, 'site-packages')).filter((path) => existsSync(path));
}

/** The parts of the user's home that the private homes have, and those that they lack. */
export class PrivateHome {
  readonly #env: Environment;
  readonly #home: string;
  readonly #shares: HomeShares;
  readonly #isReadable: (path: string) => boolean;

  /** `isReadable` tells whether commands can read a real path. */
  constructor(env: Environment, shares: HomeShares, isReadable: (path: string) => boolean) {
    this.#env = env;
    this.#home = env['HOME'] ?? '/';
    this.#shares = shares;
    this.#isReadable = isReadable;
  }

  /** Fills a new private home. `linked` are further paths of the user's home that it gets. */
  async furnish(home: string, linked: readonly string[]): Promise<void> {
    for (const site of userSitesOf(this.#env)) {
      // Not a link, so that a setup can still install packages of its own there.
      const folder = await makePlainFolder(home, join('.local/lib', relative(join(site, '../..'), site)));
      await writeFile(join(folder, 'users-packages.pth'), `import site; site.addsitedir(${JSON.stringify(realPathOf(site))})\n`);
    }
    const { read, write } = this.#shares;
    // A folder that is only readable, such as `~/.cargo`, would take the place of one that programs need to write.
    const files = read.filter((path) => statSync(path, { throwIfNoEntry: false })?.isFile() === true);
    const stores = this.#inHome(Object.values(packageStores)).filter((path) => read.includes(path));
    const settings = this.#inHome(packageSettings).filter((path) => !this.#isHidden(path));
    const paths = [...linked, ...files, ...stores, ...settings, ...write].filter((path) => isBelow(this.#home, dirname(path)));
    for (const path of paths)
      if (!paths.some((other) => other !== path && isBelow(other, path)))
        await placeLink(home, relative(this.#home, path), realPathOf(path) ?? path);
  }

  /** The flags that would give package managers what they have outside. `files` are the names of a project's files. */
  missingFlags(files: readonly string[]): string[] {
    const { read, write, variables } = this.#shares;
    const settings = this.#inHome(packageSettings).filter((path) => this.#isHidden(path));
    const stores = this.#inHome(files.flatMap((name) => packageStores[name] ?? [])).filter(
      (path) => !read.includes(path) && !write.some((each) => isBelow(each, path)),
    );
    const names = Object.keys(this.#env).filter((name) => packageVariables.test(name) && this.#env[name] && !variables.includes(name));
    return [
      ...settings.map((path) => `--sandbox-read ${path}`),
      ...stores.map((path) => `--sandbox-write ${path}`),
      ...(names.length === 0 ? [] : [`--sandbox-env ${names.join(',')}`]),
    ];
  }

  #inHome(names: readonly string[]): string[] {
    return names.map((name) => join(this.#home, name)).filter((path) => existsSync(path));
  }

  #isHidden(path: string): boolean {
    return !this.#isReadable(realPathOf(path) ?? path);
  }
}

export const projectFiles = Object.keys(packageStores);

/** The text of `/etc/passwd` in which the user has this home. Java and ssh look there, and not at `$HOME`. */
export function passwdWith(home: string): string | undefined {
  try {
    const { username, uid, gid, shell } = userInfo();
    const others = readFileSync('/etc/passwd', 'utf8')
      .split('\n')
      .filter((line) => line.split(':')[2] !== `${uid}`);
    return /[:\n]/.test(home) ? undefined : [[username, 'x', uid, gid, '', home, shell ?? '/bin/sh'].join(':'), ...others].join('\n');
  } catch {
    // A container may run a user that has no entry.
    return undefined;
  }
}
