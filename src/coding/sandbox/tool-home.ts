import { chmod, copyFile, mkdir, readdir, readFile, realpath, stat } from 'node:fs/promises';
import { homedir } from 'node:os';
import { basename, dirname, join, relative } from 'node:path';
import type { Environment } from '../../core/environment.ts';
import { makePlainFolder, removeFolder } from '../../process/untrusted-files.ts';
import { isThere } from '../../storage/files.ts';
import { isBelow } from '../git/file-system.ts';
import { linksBelow, placeLink, realPathOf } from './links.ts';
import type { PathRule } from './policy.ts';
import type { SignInStore } from './sign-in-relay.ts';
import { importsOf, type SettingsBounds, scriptName, SettingsReach } from './tool-settings.ts';

// A coding tool's folder holds hooks and other settings, which the user's own sessions obey outside any sandbox. So a
// sandboxed tool gets a folder of its own, with the user's settings and sign-in in it. Only the sign-in is shared for
// writing, because a provider may accept a refresh token only once.

export interface CodingTool {
  /** The name of its program. */
  readonly name: string;
  /** The user's arguments. */
  readonly args: readonly string[];
  readonly needs: ToolNeeds;
}

export interface ToolNeeds {
  readonly folders: readonly ToolFolder[];
  /** Set if it renews its sign-in by replacing the file. The other tools write theirs in place. */
  readonly signInStore?: SignInStore;
  /** Matches the names of its variables. */
  readonly variables: RegExp;
  /** Matches a variable that the tool's settings use. Group 1 is its name. */
  readonly variablesInSettings?: RegExp;
  /** Arguments with which it shows that it can run, and asks no model. Default: `--version`. */
  readonly trial?: (own: readonly string[]) => readonly string[];
  /** A further remedy if that trial fails. */
  readonly advice?: string;
}

interface ToolFolder {
  /** Its usual path within a home. */
  readonly name: string;
  /** Its path for this user. */
  readonly pathOf: (env: Environment) => string;
  /** The variable that tells the tool this path. */
  readonly variable?: string;
  /** Matches the names of the files with credentials that the tool renews. */
  readonly signIn?: RegExp;
  /** Matches the names of the files and folders that the tool only reads. */
  readonly settings?: RegExp;
  /** A further file of settings, which may lie outside the folder. */
  readonly beside?: (env: Environment) => string;
}

/** A folder of the home from which a tool reads settings that are not its own. */
export const borrowedFolder = (name: string, settings: RegExp): ToolFolder => ({
  name,
  pathOf: (env) => join(env['HOME'] ?? homedir(), name),
  settings,
});

/** Several tools look there for skills. */
export const commonSkills = borrowedFolder('.agents', /^skills$/);

export interface ToolShare {
  readonly paths: readonly PathRule[];
  readonly env: Environment;
}

/** Every tool reaches its provider by these. */
const networkVariables = /^((HTTPS?|ALL|NO)_PROXY|NODE_EXTRA_CA_CERTS|SSL_CERT_(FILE|DIR)|SHELL|DO_NOT_TRACK)$/i;

/**
 * Fills the tool's folders below `stateHome`, and returns the rules that show them below `home`. A command may have
 * left links in both. No command may be running there.
 */
export async function furnishToolHome(
  needs: ToolNeeds,
  { home, stateHome }: { readonly home: string; readonly stateHome: string },
  env: Environment,
  bounds: SettingsBounds,
): Promise<ToolShare> {
  const { folders, variables, variablesInSettings } = needs;
  const reach = await reachOf(needs, env, bounds);
  const paths: PathRule[] = [];
  const named: Set<string> = new Set();
  const places: Record<string, string> = {};
  for (const folder of folders) {
    const state = join(stateHome, folder.name);
    const shown = await makePlainFolder(home, folder.name);
    await mkdir(state, { recursive: true, mode: 0o700 });
    await chmod(state, 0o700);
    paths.push({ path: shown, access: 'write', from: state });
    if (folder.variable !== undefined) places[folder.variable] = shown;
    for (const source of await sourcesOf(folder, env)) {
      const name = basename(source);
      const from = await realpath(source);
      await removeFolder(join(state, name));
      if (folder.signIn?.test(name) === true) paths.push({ path: join(shown, name), access: 'write', from });
      // Relative links work only at the folder's real place. Scripts and imports look for neighbours there too.
      else if (linksBelow(from).length > 0 || (from !== source && (scriptName.test(name) || importsOf(source).length > 0)))
        await placeLink(state, name, from);
      else if ((await stat(from)).isDirectory()) paths.push({ path: join(shown, name), access: 'read', from });
      else {
        // A copy, because the tools rewrite their settings.
        await copyFile(from, join(state, name));
        if (variablesInSettings !== undefined)
          for (const [, variable = ''] of (await readFile(from, 'utf8')).matchAll(variablesInSettings)) named.add(variable);
      }
    }
  }
  // Settings name scripts and plugins by their whole paths.
  paths.push(...reach.rules);
  for (const path of reach.named) await linkInHome(path, folders, { home, stateHome }, bounds.home);
  const own = Object.entries(env).filter(([name]) => variables.test(name) || networkVariables.test(name) || named.has(name));
  const certificates = [env['NODE_EXTRA_CA_CERTS'], env['SSL_CERT_FILE'], env['SSL_CERT_DIR']];
  for (const path of certificates) if (path && (await isThere(path))) paths.push({ path: await realpath(path), access: 'read' });
  return { paths, env: { ...Object.fromEntries(own), ...places } };
}

/** The files to which the user's settings of a tool lead. */
export async function reachOf({ folders }: ToolNeeds, env: Environment, bounds: SettingsBounds): Promise<SettingsReach> {
  const shared: string[] = [];
  const copied: string[] = [];
  for (const folder of folders)
    for (const source of await sourcesOf(folder, env))
      if (folder.settings?.test(basename(source)) === true) shared.push(source);
      else if (folder.signIn?.test(basename(source)) !== true) copied.push(source);
  // The tool's folders have the user's conversations.
  const closed = [...bounds.closed, ...folders.flatMap(({ pathOf }) => realPathOf(pathOf(env)) ?? [])];
  return new SettingsReach(shared, copied, { ...bounds, closed });
}

/** Makes `~/NAME` lead to the user's file in the private home too. */
async function linkInHome(
  path: string,
  folders: readonly ToolFolder[],
  { home, stateHome }: { readonly home: string; readonly stateHome: string },
  usersHome: string,
): Promise<void> {
  const name = relative(usersHome, path);
  const real = realPathOf(path);
  if (real === undefined || !isBelow(usersHome, dirname(path)) || folders.some((folder) => isBelow(name, folder.name))) return;
  const folder = folders.find((each) => isBelow(each.name, name));
  if (folder === undefined) {
    // A shared folder around the file may be linked already. A link to a folder could take the place of a cache.
    if (realPathOf(join(home, name)) !== real && (await stat(real)).isFile()) await placeLink(home, name, real);
    return;
  }
  const within = relative(folder.name, name);
  const [top = ''] = within.split('/');
  if (folder.settings?.test(top) !== true && folder.signIn?.test(top) !== true) await placeLink(join(stateHome, folder.name), within, real);
}

async function sourcesOf({ pathOf, signIn, settings, beside }: ToolFolder, env: Environment): Promise<string[]> {
  const names = await readdir(pathOf(env)).catch((): string[] => []);
  const wanted = names.filter((name) => signIn?.test(name) === true || settings?.test(name) === true);
  const sources: string[] = [];
  for (const path of [...wanted.map((name) => join(pathOf(env), name)), ...(beside === undefined ? [] : [beside(env)])])
    if (await isThere(path)) sources.push(path);
  return sources;
}
