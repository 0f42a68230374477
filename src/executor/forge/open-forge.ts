import * as z from 'zod';
import { messageOf } from '../../client/answers.ts';
import type { Environment } from '../../core/environment.ts';
import type { Repository } from '../git/repository.ts';
import { SetupError } from '../setup-error.ts';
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

/** The URL of a remote's repository in the forge's API. Undefined if the two don't tell it. */
export function repositoryUrlOf({ kind, url }: ForgeOptions, remote: string): string | undefined {
  const given = url?.replace(/\/+$/, '');
  if (given !== undefined && /\/repos\/[^/]+\/[^/]+$/.test(given)) return given;
  const [, place = '', name] = /^(.*)[/:]([^/:]+\/[^/]+?)(?:\.git)?\/*$/.exec(remote) ?? [];
  const sshHost = /^(?:ssh:\/\/)?(?:[^@/]+@)?(\w[\w.-]*)(?::\d+)?$/.exec(place)?.[1];
  const site = /^https?:/.test(place) ? place : sshHost && `https://${sshHost}`;
  const server = given ?? site;
  if (server === undefined || name === undefined) return undefined;
  if (kind === 'gitea') return `${server.replace(/\/api\/v1$/, '')}/api/v1/repos/${name}`;
  return `${/^https:\/\/(ssh\.|www\.)?github\.com$/.test(server) ? 'https://api.github.com' : (given ?? `${server}/api/v3`)}/repos/${name}`;
}

/** @throws SetupError if the forge refuses this worker. One that is only down may be back for the first landing. */
export async function openForge(
  options: ForgeOptions,
  { name }: Repository,
  env: Environment,
  log: (text: string) => void,
): Promise<Forge> {
  const [token = '', url = ''] = [tokenIn(env, options), repositoryUrlOf(options, name)];
  if (!/^[!-~]+$/.test(token)) throw new SetupError('--forge has no valid token', "set QUORATE_FORGE_TOKEN in the worker's environment");
  const next = `set --forge-url https://HOST/api/${options.kind === 'gitea' ? 'v1' : 'v3'}/repos/OWNER/NAME`;
  if (!/^https?:\/\/[^@]+$/.test(url) || !URL.canParse(url)) throw new SetupError(`--forge finds no API for the remote ${name}`, next);
  const http = new ForgeHttp(url, token);
  await http.get('', z.object({ id: z.int() })).catch((error: unknown) => {
    if (error instanceof ForgeBusyError) return log(`warning: ${error.message}`);
    throw new SetupError(
      `--forge can't read the repository: ${error instanceof z.ZodError ? `${url} is none` : messageOf(error)}`,
      `check the token, or ${next}`,
    );
  });
  return new Forge(options.kind, http, url.split('/').at(-2) ?? '', log);
}
