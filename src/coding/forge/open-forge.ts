import * as z from 'zod';
import type { Environment } from '../../core/environment.ts';
import { messageOf } from '../../core/errors.ts';
import { runBounded } from '../../process/bounded-run.ts';
import { SetupError } from '../../process/setup-error.ts';
import type { Repository } from '../git/repository.ts';
import { ForgeBusyError, ForgeHttp } from './forge-http.ts';
import { Forge } from './forge.ts';

export const forgeKinds = ['github', 'gitea'] as const;

export interface ForgeOptions {
  readonly kind: (typeof forgeKinds)[number];
  /** The root of its API, or the repository's URL below that. */
  readonly url?: string | undefined;
}

const usualVariables = { github: ['GH_TOKEN', 'GITHUB_TOKEN'], gitea: ['GITEA_TOKEN'] };

const tokenIn = (env: Environment, forge: ForgeOptions | undefined): string | undefined =>
  ['QUORATE_FORGE_TOKEN', ...(forge === undefined ? [] : usualVariables[forge.kind])].map((name) => env[name]?.trim()).find(Boolean);

/** Leaves out each variable that contains the token, whatever its name is. */
export function withoutForgeToken(env: Environment, forge: ForgeOptions | undefined): Environment {
  const token = tokenIn(env, forge);
  return token === undefined ? env : Object.fromEntries(Object.entries(env).filter(([, value]) => value?.includes(token) !== true));
}

function partsOf(remote: string): Readonly<Record<'name' | 'site' | 'sshHost', string | undefined>> {
  const [, place = '', name] = /^(.*)[/:]([^/:]+\/[^/]+?)(?:\.git)?\/*$/.exec(remote) ?? [];
  const sshHost = /^(?:ssh:\/\/)?(?:[^@/]+@)?(\w[\w.-]*)(?::\d*)?$/.exec(place)?.[1];
  return { name, site: /^https?:/.test(place) ? place : undefined, sshHost };
}

/** The URL of a remote's repository in the forge's API, if the two tell it. `realHost` replaces an alias of ssh. */
export function repositoryUrlOf({ kind, url }: ForgeOptions, remote: string, realHost?: string): string | undefined {
  const given = url?.replace(/\/+$/, '');
  if (given !== undefined && /\/repos\/[^/]+\/[^/]+$/.test(given)) return given;
  const { name, site, sshHost } = partsOf(remote);
  const server = given ?? site ?? (sshHost && `https://${realHost ?? sshHost}`);
  if (server === undefined || name === undefined) return undefined;
  if (kind === 'gitea') return `${server.replace(/\/api\/v1$/, '')}/api/v1/repos/${name}`;
  const cloud = /^https:\/\/(?:ssh\.|www\.|api\.)?(github\.com|[\w-]+\.ghe\.com)$/.exec(server)?.[1];
  return `${cloud === undefined ? (given ?? `${server}/api/v3`) : `https://api.${cloud}`}/repos/${name}`;
}

/**
 * The URLs that the API may have, the likeliest first. A host of ssh may be an alias. Or it is the name on the
 * server's certificate, and the configuration of ssh only gives it an address or a gateway.
 */
async function candidatesOf(options: ForgeOptions, repository: Repository, env: Environment): Promise<string[]> {
  const { sshHost } = partsOf(repository.name);
  const real = options.url === undefined && sshHost !== undefined ? await hostBehind(sshHost, repository, env) : undefined;
  const written = repositoryUrlOf(options, repository.name);
  const resolved = repositoryUrlOf(options, repository.name, real);
  if (written === undefined || resolved === undefined) return [];
  if (resolved === written || resolved.startsWith('https://api.github.com/')) return [resolved];
  return sshHost?.includes('.') === true ? [written, resolved] : [resolved, written];
}

/** @throws SetupError if the forge refuses this worker. One that is only down may be back for the first landing. */
export async function openForge(
  options: ForgeOptions,
  repository: Repository,
  env: Environment,
  log: (text: string) => void,
): Promise<Forge> {
  const token = tokenIn(env, options) ?? '';
  if (!/^[!-~]+$/.test(token)) throw new SetupError('--forge has no valid token', "set QUORATE_FORGE_TOKEN in the worker's environment");
  const next = `set --forge-url https://HOST/api/${options.kind === 'gitea' ? 'v1' : 'v3'}/repos/OWNER/NAME`;
  const isGuessed = options.url === undefined && partsOf(repository.name).sshHost !== undefined;
  const advice = isGuessed ? `if that is not the forge's address, ${next}` : undefined;
  const urls = (await candidatesOf(options, repository, env)).filter((url) => /^https?:\/\/[^@]+$/.test(url) && URL.canParse(url));
  const failures: { readonly http: ForgeHttp; readonly error: unknown }[] = [];
  for (const http of urls.map((url) => new ForgeHttp(url, { token, env, log, advice }))) {
    try {
      await http.get('', z.object({ id: z.int() }));
      return new Forge(options.kind, http, log);
    } catch (error) {
      failures.push({ http, error });
    }
  }
  const [first] = failures;
  if (first === undefined) throw new SetupError(`--forge finds no API for the remote ${repository.name}`, next);
  const { http, error } = first;
  if (!(error instanceof ForgeBusyError))
    throw new SetupError(
      `--forge can't read the repository: ${error instanceof z.ZodError ? `${http.url} is none` : messageOf(error)}`,
      `check the token, or ${next}`,
    );
  log(`warning: ${error.message}`);
  return new Forge(options.kind, http, log);
}

const sshConfigTimeoutMs = 10_000;

/** The host name that the configuration of ssh has for a host. `ssh -G` prints it, and connects nowhere (ssh(1)). */
async function hostBehind(alias: string, { git, root }: Repository, env: Environment): Promise<string | undefined> {
  // The order is git's.
  const ssh = env['GIT_SSH_COMMAND'] || (await git.ask(['config', '--get', 'core.sshCommand'])) || '"${GIT_SSH:-ssh}"';
  const command = ['sh', '-c', `${ssh} "$@"`, 'ssh', '-G', alias];
  const { ended } = await runBounded({ command, stdin: '', env, cwd: root, timeoutMs: sshConfigTimeoutMs, leftovers: 'end' });
  return ended?.exit === 0 ? /^hostname (\w[\w.-]*)$/m.exec(ended.stdout.bytes.toString())?.[1] : undefined;
}
