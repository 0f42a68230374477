import { isAbsolute } from 'node:path';
import { isThere, readIfThere } from '../../src/storage/files.ts';
import type { Context } from '../cli/context.ts';
import type { Difference } from './installation.ts';
import { type Client, clients, projectFiles, startPathsIn, userFile } from './mcp-clients.ts';

/** Fails for each entry of `mcp install` whose program is gone, in the user's files and in those of this folder. */
export async function mcpChecks({ env, folder }: Context): Promise<readonly Difference[]> {
  const checks = clients.flatMap((client) => [
    ...(env['HOME'] ? [entryCheck(client, userFile(client, env), '')] : []),
    ...(folder === undefined ? [] : [entryCheck(client, projectFiles[client], ' --project')]),
  ]);
  return (await Promise.all(checks)).flat();
}

async function entryCheck(client: Client, file: string, flag: string): Promise<readonly Difference[]> {
  const text = await readIfThere(file).catch(() => undefined);
  for (const path of startPathsIn(client, text ?? '').filter((each) => isAbsolute(each)))
    if (!(await isThere(path).catch(() => true)))
      return [
        { name: 'mcp', ok: false, detail: `${file} starts ${path}, which is gone`, next: `run \`quorate mcp install ${client}${flag}\`` },
      ];
  return [];
}
