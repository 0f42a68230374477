import type { Server } from 'node:http';
import { basename, join, resolve } from 'node:path';
import type { Tls } from '../../src/api/port/client-port.ts';
import { answerStarting } from '../../src/api/port/starting.ts';
import { codeOf, messageOf } from '../../src/core/errors.ts';
import { isLoopback } from '../../src/core/hosts.ts';
import { isThere } from '../../src/storage/files.ts';
import type { Promotion } from '../../src/verify/promotion.ts';
import type { Context } from '../cli/context.ts';
import { CliError, exitCodes, usageError } from '../cli/errors.ts';
import { namingFullDisk } from '../cli/files.ts';
import { readSettings } from '../cli/user-file.ts';
import { cannotListen } from './addresses.ts';
import { mergedKeys, type NodeConfigSources, type NodeSettings, settingsOf } from './config.ts';
import type { NodeKeys } from './keys.ts';
import { supersededFile } from './moved-aside.ts';
import type { RunEnd, RunOptions } from './run-node.ts';
import { devDefaults } from './stored-settings.ts';
import { readTls } from './tls.ts';

export interface StartOptions extends Omit<RunOptions, 'keys' | 'starting'> {
  readonly flags: NodeConfigSources['flags'];
}

/**
 * Opens the client port, which answers "starting", and then loads the rest of the program, which takes seconds. Runs
 * the node until it is told to stop.
 *
 * @throws CliError if it can't start or continue.
 */
export async function startDaemon(options: StartOptions, context: Context): Promise<void> {
  // A hangup asks for the new certificate (`followTls`), also of a node that has none or is starting. By default it
  // would end the process, and a service manager would take that for a normal end.
  const stay = (): void => {};
  if (!context.stdinIsTerminal) process.on('SIGHUP', stay);
  const run = async (promotion?: Promotion): Promise<RunEnd> => {
    // Read again for the next start, because a node that joins writes its settings.
    const keys = await keysOf(options, context);
    const settings = settingsOf(keys);
    checkClosed(settings);
    if (promotion !== undefined || (await isThere(join(options.dataDir, supersededFile)))) {
      const { runSignpost } = await import('./succession.ts');
      await runSignpost(options, settings, promotion, context);
      return 'stopped';
    }
    const starting = await openPort(settings, await readTls(options.dataDir, settings));
    const { runNode } = await import('./run-node.ts');
    return namingFullDisk(options.dataDir, () => runNode({ ...options, keys, starting }, context)).finally(() => starting.close());
  };
  try {
    // The next start repairs a damaged store, or sends clients to a promoted cluster.
    for (let end = await run(); end !== 'stopped';) end = await run(end.promotion);
  } finally {
    process.off('SIGHUP', stay);
  }
}

/** @throws CliError if others than local programs could use the node without a token. */
export function checkClosed({ httpHost, asksTokens, isOpen }: NodeSettings): void {
  if (isLoopback(httpHost) || asksTokens || isOpen) return;
  throw usageError(
    `http-host ${httpHost} is reachable by others`,
    'set auth = "token" (`cluster init` made one: cluster/admin.token), or insecure-open = true',
  );
}

const openPort = (settings: NodeSettings, tls: Tls | undefined): Promise<Server> =>
  answerStarting(settings.httpHost, settings.httpPort, tls).catch((error: unknown) => {
    throw cannotListen(error, settings);
  });

/** A joining node has no node.toml yet, unless the user wrote one. Its default name is that of its directory. */
async function keysOf({ dataDir, flags, devFaults, join: joining }: StartOptions, { env, err }: Context): Promise<NodeKeys> {
  if (joining === undefined)
    return mergedKeys({ defaults: devFaults ? devDefaults : {}, file: await readNodeToml(dataDir), env, err, flags });
  const file = await readNodeToml(dataDir).catch(() => undefined);
  return mergedKeys({
    file,
    env,
    err,
    flags: file === undefined ? { name: env['QUORATE_NAME'] ?? basename(resolve(dataDir)), genesis: 'genesis.json', ...flags } : flags,
  });
}

const restoreAgain = '; if a `snapshot restore` was interrupted, repeat it in an empty directory';

/** @throws CliError if the data directory has no readable node.toml. */
export async function readNodeToml(dataDir: string): Promise<NodeConfigSources['file']> {
  const path = join(dataDir, 'node.toml');
  try {
    return { text: await readSettings(path), path };
  } catch (error) {
    if (codeOf(error) === 'ENOENT') await checkJoined(dataDir);
    // A restore writes this file last, and only a start writes the seal key.
    const mayBeRestore = (await isThere(join(dataDir, 'store'))) && !(await isThere(join(dataDir, 'seal.key')));
    const next = `restore the file, or let this user read it${mayBeRestore ? restoreAgain : ''}`;
    throw new CliError(exitCodes.error, `${path} can't be read: ${messageOf(error)}`, next);
  }
}

/** @throws CliError if the directory belongs to no cluster. A rejected join leaves only the key. */
async function checkJoined(dataDir: string): Promise<void> {
  const has = (name: string): Promise<boolean> => isThere(join(dataDir, name));
  const joining = `\`quorate start --data-dir ${dataDir} --join URL --token TOKEN\``;
  if (!(await has('key')))
    throw new CliError(
      exitCodes.error,
      `${dataDir} has no node`,
      `if its disk is not mounted, mount it; else create a cluster with \`quorate cluster init\`, or join one with ${joining}`,
    );
  // With other advice, the owner of a damaged node might empty its directory.
  const traces = await Promise.all(['started', 'genesis.json', '../genesis.json'].map(has));
  if (traces.includes(true)) return;
  const restoring = (await has('store')) ? restoreAgain : '';
  throw new CliError(exitCodes.error, `the node in ${dataDir} has not joined a cluster yet`, `run ${joining}${restoring}`);
}
