import { join } from 'node:path';
import { parse } from 'smol-toml';
import * as z from 'zod';
import type { Environment } from '../../src/core/environment.ts';
import { CliError, exitCodes } from '../cli/errors.ts';

// Where the clients of MCP keep the entry of `mcp install`.

export const clients = ['claude', 'codex', 'cursor', 'vscode'] as const;
export type Client = (typeof clients)[number];

export const projectFiles = { claude: '.mcp.json', codex: '.codex/config.toml', cursor: '.cursor/mcp.json', vscode: '.vscode/mcp.json' };

export function userFile(client: Client, env: Environment): string {
  const home = env['HOME'] || env['USERPROFILE'] || '';
  if (home === '') throw new CliError(exitCodes.error, 'the home directory is not known', 'set HOME, or use --project');
  const settings = process.platform === 'darwin' ? join(home, 'Library/Application Support') : join(home, '.config');
  return {
    claude: join(env['CLAUDE_CONFIG_DIR'] || home, '.claude.json'),
    codex: join(env['CODEX_HOME'] || join(home, '.codex'), 'config.toml'),
    cursor: join(home, '.cursor/mcp.json'),
    vscode: join(env['APPDATA'] || env['XDG_CONFIG_HOME'] || settings, 'Code/User/mcp.json'),
  }[client];
}

/** The key of the list of servers. */
export const serversKey = (client: Client): string =>
  ({ claude: 'mcpServers', codex: 'mcp_servers', cursor: 'mcpServers', vscode: 'servers' })[client];

const serversSchema = z.object({ quorate: z.object({ command: z.string(), args: z.tuple([z.string()], z.unknown()) }) });

/** The program and the first argument of the entry in a client's file. None if the file has no such entry. */
export function startPathsIn(client: Client, text: string): readonly string[] {
  try {
    const all = z.record(z.string(), z.unknown()).parse(client === 'codex' ? parse(text) : JSON.parse(text));
    const { command, args } = serversSchema.parse(all[serversKey(client)]).quorate;
    return [command, args[0]];
  } catch {
    return [];
  }
}
