import { isThere } from '../../src/storage/files.ts';
import type { Context } from '../cli/context.ts';
import { homeIn, readMembership } from '../machine/home.ts';
import { outdatedBy, presentInstallation } from '../machine/installation.ts';
import { OwnNode } from '../machine/own-node.ts';
import { ownService, serviceFits } from '../machine/service.ts';
import { DetachedWorker } from '../machine/workers.ts';
import type { Check } from './cluster-checks.ts';
import { mcpChecks } from './mcp-checks.ts';

/** Each difference between the installed program and what this machine runs, or would start. All of them fail. */
export async function installationChecks(context: Context): Promise<readonly Check[]> {
  const { HOME: home, XDG_DATA_HOME: data, QUORATE_USER_DIR: own } = context.env;
  const hasData = Boolean(home || data || own) && (await isThere(homeIn(context.env)).catch(() => false));
  return [...(hasData ? [...(await restartChecks(context)), ...(await serviceChecks(context))] : []), ...(await mcpChecks(context))];
}

async function restartChecks(context: Context): Promise<readonly Check[]> {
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

async function serviceChecks(context: Context): Promise<readonly Check[]> {
  const service = await ownService(context);
  if ((await serviceFits(service)) !== false) return [];
  const detail = `${service.path} names another Node.js, Quorate or home folder, so the next boot may start nothing`;
  return [{ name: 'service', ok: false, detail, next: 'run `quorate service install`' }];
}
