import { isAbsolute } from 'node:path';
import { isThere, readIfThere } from '../../src/storage/files.ts';
import type { Context } from '../cli/context.ts';
import { homeIn, readMembership } from './home.ts';
import { type Difference, outdatedBy, presentInstallation } from './installation.ts';
import { type Client, clients, projectFiles, startPathsIn, userFile } from './mcp-clients.ts';
import { OwnNode } from './own-node.ts';
import { ownService, serviceFits } from './service.ts';
import { DetachedWorker } from './workers.ts';

/** Each difference between the installed program and what this machine runs, or would start. */
export async function installationChecks(context: Context): Promise<readonly Difference[]> {
  const { HOME: home, XDG_DATA_HOME: data, QUORATE_USER_DIR: own } = context.env;
  const hasData = Boolean(home || data || own) && (await isThere(homeIn(context.env)).catch(() => false));
  return [...(hasData ? [...(await restartChecks(context)), ...(await serviceChecks(context))] : []), ...(await mcpChecks(context))];
}

async function restartChecks(context: Context): Promise<readonly Difference[]> {
  const hasNode = (await readMembership(context.env).catch(() => undefined))?.kind === 'node';
  const workers = (await DetachedWorker.all(context.env)).map(({ id, process }) => ({ name: `agent ${id}`, process }));
  const details: string[] = [];
  for (const { name, process } of [...(hasNode ? [{ name: 'the node', process: new OwnNode(context).process }] : []), ...workers]) {
    const running = await process.running().catch(() => undefined);
    const why = running && (await outdatedBy(running.installation, await presentInstallation(context.executable)));
    if (why !== undefined) details.push(`${name} ${why}`);
  }
  if (details.length === 0) return [];
  const next = 'run `quorate down` and `quorate up`, on one machine after the other';
  return [{ name: 'installation', ok: false, detail: `a restart is due: ${details.join('; ')}`, next }];
}

async function serviceChecks(context: Context): Promise<readonly Difference[]> {
  const service = await ownService(context);
  if ((await serviceFits(service)) !== false) return [];
  const detail = `${service.path} names another Node.js, Quorate or home folder, so the next boot may start nothing`;
  return [{ name: 'service', ok: false, detail, next: 'run `quorate service install`' }];
}

/** Fails for each entry of `mcp install` whose program is gone, in the user's files and in those of this folder. */
async function mcpChecks({ env, folder }: Context): Promise<readonly Difference[]> {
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
