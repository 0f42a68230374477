import { randomUUID } from 'node:crypto';
import { realpath, rename, stat, writeFile } from 'node:fs/promises';
import { dirname, resolve } from 'node:path';
import * as z from 'zod';
import { codeOf, messageOf } from '../../../src/core/errors.ts';
import { toolsNamed } from '../../../src/mcp/tools.ts';
import { CliError, exitCodes, usageError } from '../../cli/errors.ts';
import { makeDirectory } from '../../cli/files.ts';
import type { Session } from '../../cli/session.ts';
import { markedTextIn, settingsFile } from '../../cli/user-file.ts';
import { type Client, projectFiles, serversKey, userFile } from '../../machine/mcp-clients.ts';
import { authorizations, bridgeVariables, type Entry, withJson, withToml } from './client-files.ts';

interface InstallFlags {
  readonly project?: boolean;
  readonly http?: boolean;
  readonly name?: string;
  readonly tools?: string;
  readonly context?: string;
  readonly ca?: string;
}

/** Clients fail if their entry names an unset variable, and `dev up` makes a token that it doesn't ask for. */
const usesToken = ({ token, origins }: Session['settings']): boolean =>
  token !== undefined && (origins['token'] !== undefined || origins['endpoints']?.startsWith('the cluster in') !== true);

/** True if the endpoints go into the entry. */
const areChosen = ({ origins }: Session['settings']): boolean => ['--endpoints', 'QUORATE_ENDPOINTS'].includes(origins['endpoints'] ?? '');

/** The server's entry. It names the variable with the token, and never has the token: such files get committed. */
function entryOf(client: Client, flags: InstallFlags, settings: Session['settings'], executable: string): Entry {
  const { endpoints } = settings;
  const hasToken = usesToken(settings);
  if (flags.http === true) {
    if (flags.name !== undefined) throw usageError('--name is for the bridge', 'over HTTP, tell the agent its name for `join`');
    const url = `${endpoints[0]}/mcp${flags.tools === undefined ? '' : `?tools=${flags.tools.replaceAll(' ', '')}`}`;
    if (client === 'codex') return { url, ...(hasToken ? { bearer_token_env_var: 'QUORATE_TOKEN' } : {}) };
    const headers = { Authorization: authorizations[client] };
    return { ...(client === 'cursor' ? {} : { type: 'http' }), url, ...(hasToken ? { headers } : {}) };
  }
  const { name, tools, ca } = flags;
  const options = {
    name,
    tools,
    endpoints: areChosen(settings) ? endpoints.join() : undefined,
    context: flags.context,
    ca: ca && resolve(ca),
  };
  const given = Object.entries(options).flatMap(([flag, value]) => (value === undefined ? [] : [`--${flag}`, value]));
  // Not `npx quorate`: where the package isn't installed, that runs whatever the registry has, with the user's token.
  const start = {
    command: process.execPath,
    args: [executable, 'mcp', ...given, ...(settings.learnVoters === false ? ['--no-learn-voters'] : [])],
  };
  const passed = client === 'codex' ? { env_vars: bridgeVariables } : {};
  return { ...(client === 'vscode' ? { type: 'stdio' } : {}), ...start, ...passed };
}

/** `mcp install`. */
export async function install(client: Client, flags: InstallFlags, session: Session): Promise<void> {
  const { printer, context, settings } = session;
  toolsNamed(flags.tools);
  // A link to the executable may not last: `npx` in a checkout makes one in its cache.
  const executable = await realpath(context.executable).catch(() => resolve(context.executable));
  const entry = entryOf(client, flags, settings, executable);
  const named = flags.project === true ? projectFiles[client] : userFile(client, context.env);
  const merged = (text: string): string => (client === 'codex' ? withToml(text, entry) : withJson(text, serversKey(client), entry));
  printer.value({ client, file: named, entry }, () => merged('').trimEnd());
  // A link into a repository of settings stays a link.
  const path = await realpath(named).catch(() => named);
  await makeDirectory(dirname(path), 0o755);
  try {
    const text = await settingsFile(path).then(markedTextIn, (error: unknown) => {
      if (codeOf(error) !== 'ENOENT') throw error;
      return undefined;
    });
    const mode = text === undefined ? (flags.project === true ? 0o644 : 0o600) : (await stat(path)).mode;
    const draft = `${path}.${randomUUID()}`;
    await writeFile(draft, merged(text ?? ''), { mode, flush: true });
    await rename(draft, path);
  } catch (error) {
    const why = error instanceof z.ZodError ? 'it has another form' : messageOf(error).split('\n')[0];
    throw new CliError(exitCodes.error, `${named} is unchanged: ${why}`, 'add the entry above to it by hand', { cause: error });
  }
  if (flags.http !== true && areChosen(settings) && settings.endpoints.length === 1)
    printer.note(`The bridge knows only ${settings.endpoints.join()}. To start while that node is down, name several in --endpoints.`);
  if (client === 'codex' && flags.project === true)
    printer.note('Codex reads this file only in a folder that it trusts: start it here once without `exec`, and trust the folder.');
  const handOver = client === 'vscode' && flags.http === true ? ', enter the token when it asks' : ' with QUORATE_TOKEN set';
  const isStored = flags.http !== true && session.cluster.tokenFile !== undefined && settings.origins['token'] === undefined;
  const token = usesToken(settings) && !isStored ? handOver : '';
  printer.note(`Written to ${named}. Next: start ${client}${token}, and tell it to join the swarm and take work`);
}
