import { existsSync } from 'node:fs';
import { readFile, stat, statfs } from 'node:fs/promises';
import { join, resolve } from 'node:path';
import type { Environment } from '../../src/core/environment.ts';
import { codeOf, messageOf } from '../../src/core/errors.ts';
import { CliError } from '../cli/errors.ts';
import { urlFile } from '../cli/operator-token.ts';
import { checkFree, hostPort } from '../node/addresses.ts';
import { type NodeSettings, nodeSettings } from '../node/config.ts';
import { readGenesis } from '../node/genesis.ts';
import { checkRecovered } from '../node/new-cluster.ts';
import { readRoster, rosterFile } from '../node/roster.ts';
import { readKey } from '../node/node-key.ts';
import { readNodeToml } from '../node/start-daemon.ts';
import type { Check } from './cluster-checks.ts';
import type { Session } from '../cli/session.ts';
import { askStatus, isOfTls, isStarting, refusalOf } from './member-view.ts';

/** Minimum free disk space, which is enough for a snapshot of a large state. */
const leastFreeBytes = 2 * 1024 ** 3;

/** Checks the files, the disk and the ports of a local node. */
export async function nodeChecks(dataDir: string, env: Environment, session: Pick<Session, 'at'>): Promise<readonly Check[]> {
  let settings: NodeSettings | undefined;
  if (!existsSync(dataDir)) {
    const next = 'name the data directory of a node, or create one with `quorate cluster init`';
    return [{ name: 'data directory', ok: false, detail: `${dataDir} does not exist`, next }];
  }
  const checks = [
    await look('configuration', 'correct it; docs/configuration.md has all keys', async () => {
      const file = await readNodeToml(dataDir);
      settings = nodeSettings({ file, env, flags: {} });
      await checkRecovered(dataDir, await readGenesis(resolve(dataDir, settings.genesis)));
      await readRoster(join(dataDir, rosterFile));
      return `${file?.path} and the genesis are valid; the store is read only at the start`;
    }),
    await look('key', 'restore it from a copy', async () => {
      await readKey(join(dataDir, 'key'));
      return 'the key is whole';
    }),
    await modes(dataDir),
    await freeSpace(dataDir),
  ];
  return settings === undefined ? checks : [...checks, await ports(dataDir, settings, session)];
}

/** Runs a check. It succeeds with the text that `found` returns and fails with the error that it throws. */
async function look(name: string, next: string, found: () => Promise<string>): Promise<Check> {
  try {
    return { name, ok: true, detail: await found() };
  } catch (error) {
    return { name, ok: false, detail: messageOf(error), next: (error instanceof CliError ? error.next : undefined) ?? next };
  }
}

async function modes(dataDir: string): Promise<Check> {
  const open: string[] = [];
  for (const path of [dataDir, join(dataDir, 'key'), join(dataDir, 'seal.key')]) {
    const mode = await stat(path).then(
      (found) => found.mode,
      () => 0,
    );
    if ((mode & 0o077) !== 0) open.push(path);
  }
  const ok = open.length === 0;
  return {
    name: 'modes',
    ok,
    detail: ok ? 'only the owner reads the data directory' : `other users can read ${open.join(' and ')}`,
    next: `chmod go= ${open.join(' ')}`,
  };
}

async function freeSpace(dataDir: string): Promise<Check> {
  const next = 'free some space, or move the data directory to a larger disk';
  return look('disk', next, async () => {
    const { bavail, bsize } = await statfs(dataDir);
    const gib = ((bavail * bsize) / 1024 ** 3).toFixed(1);
    if (bavail * bsize < leastFreeBytes) throw new Error(`only ${gib} GiB are free`);
    return `${gib} GiB are free`;
  });
}

async function ports(
  dataDir: string,
  { name, httpHost, httpPort, httpTls, peerHost, peerPort }: NodeSettings,
  session: Pick<Session, 'at'>,
): Promise<Check> {
  const http = hostPort(httpHost, httpPort);
  // The node may have its certificate from a flag.
  const noted = await readFile(join(dataDir, urlFile), 'utf8').catch(() => '');
  const url = `${httpTls !== undefined || noted.startsWith('https:') ? 'https' : 'http'}://${http}`;
  const status = await askStatus(url, session);
  if (status?.name === name) return { name: 'ports', ok: true, detail: `${name} runs and answers at ${http}` };
  const refusal = status === undefined ? await refusalOf(url, session) : undefined;
  // A certificate seldom names the address on which its node listens, such as 0.0.0.0.
  if (codeOf(refusal?.cause) === 'ERR_TLS_CERT_ALTNAME_INVALID')
    return { name: 'ports', ok: true, detail: `a node runs at ${http} and has a trusted certificate` };
  if (refusal?.isSuperseded === true || isOfTls(refusal))
    return { name: 'ports', ok: false, detail: refusal.message, next: refusal.next ?? '' };
  if (refusal !== undefined)
    return { name: 'ports', ok: true, detail: `a node runs at ${http} and ${isStarting(refusal) ? 'is starting' : 'asks for a token'}` };
  return look('ports', 'stop the process that uses it, or change the port in node.toml', async () => {
    await checkFree([http, hostPort(peerHost, peerPort)]);
    return `${name} does not run; its ports are free`;
  });
}
