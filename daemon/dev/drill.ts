import { spawn } from 'node:child_process';
import { createHash, randomUUID } from 'node:crypto';
import { createReadStream } from 'node:fs';
import { mkdtempDisposable, readdir, stat } from 'node:fs/promises';
import { join } from 'node:path';
import { keyAnswer } from '../../src/contract/answers/keys.ts';
import { pickFields } from '../../src/contract/lenient.ts';
import { messageOf } from '../../src/core/errors.ts';
import { readSnapshotHeader, readStoredLog } from '../../src/index.ts';
import type { SnapshotRecord } from '../../src/state/snapshot/snapshot-fields.ts';
import { forNewCluster, lineOf } from '../../src/state/snapshot/snapshot.ts';
import type { Context } from '../cli/context.ts';
import { CliError, exitCodes, interrupted } from '../cli/errors.ts';
import { CliHttp, pause } from '../cli/http.ts';
import { operatorToken } from '../cli/operator-token.ts';
import { withoutSettings } from '../cli/settings.ts';
import { freeRange } from '../node/addresses.ts';
import { readNode, restoreCluster } from '../node/new-cluster.ts';
import { inspectFile, loadFile } from '../node/snapshot-file.ts';

interface Copy {
  readonly file: string;
  readonly savedAtMs: number;
}

export interface Drilled {
  readonly file: string;
  readonly clusterId: string;
  readonly index: number;
  readonly stateHash: string;
  /** From the first byte of the file to the read of a new write. */
  readonly tookMs: number;
  readonly ageMs: number;
}

const failed = (why: string, next = 'save a new copy, and drill again'): CliError => new CliError(exitCodes.error, why, next);

/** The file, or the newest copy in the directory. @throws CliError if there is none. */
export async function newestCopy(path: string): Promise<Copy> {
  const found = await stat(path).catch((error: unknown) => {
    throw failed(`${path} can't be read: ${messageOf(error)}`, 'name a file of `quorate snapshot save`, or a directory of them');
  });
  const files = found.isDirectory()
    ? (await readdir(path)).filter((name) => !name.endsWith('.partial')).map((name) => join(path, name))
    : [path];
  const copies: Copy[] = [];
  for (const file of files) {
    const stats = await stat(file).catch(() => undefined);
    if (stats?.isFile() !== true) continue;
    const stream = createReadStream(file);
    const header = await readSnapshotHeader(stream).catch(() => undefined);
    stream.destroy();
    // A newest copy that is damaged must fail the drill, and not be passed over.
    if (header !== undefined || file === path || /\.snap(shot)?$/.test(file))
      copies.push({ file, savedAtMs: header?.savedAtMs ?? stats.mtimeMs });
  }
  const [newest] = copies.toSorted((a, b) => b.savedAtMs - a.savedAtMs);
  if (newest === undefined) throw failed(`${path} has no copy`);
  return newest;
}

/** Restores a copy below `parent`, runs a daemon on it, and removes both. @throws CliError if a step fails. */
export async function drill({ file, savedAtMs }: Copy, parent: string, context: Context): Promise<Drilled> {
  const startMs = performance.now();
  const ageMs = Math.max(0, Math.round(Date.now() - savedAtMs));
  const { header, stateHash } = await inspectFile(file);
  await using temporary = await mkdtempDisposable(join(parent, 'quorate-drill-')).catch((error: unknown) => {
    throw failed(`no directory can be made in ${parent}: ${messageOf(error)}`, 'name another with --dir');
  });
  const dataDir = temporary.path;
  const port = await freeRange(2);
  await restore(file, stateHash, dataDir, port);
  const endMs = await serve(dataDir, port, context);
  return { file, clusterId: header.clusterId, index: header.index, stateHash, tookMs: Math.round(endMs - startMs), ageMs };
}

function hashOf(records: Iterable<SnapshotRecord>): string {
  const hash = createHash('sha256');
  for (const record of records) hash.update(lineOf(record));
  return hash.digest('hex');
}

/** Compares the state twice: as loaded with the file, and as read back from the store with what was to be written. */
async function restore(file: string, stateHash: string, dataDir: string, port: number): Promise<void> {
  const saved = await loadFile(file);
  const loaded = hashOf(saved.state.snapshot());
  if (loaded !== stateHash) throw failed(`the state of ${file} has the hash ${stateHash}, but ${loaded} once it is loaded`);
  const addresses = { httpHost: '127.0.0.1', httpPort: port, peerHost: '127.0.0.1', peerPort: port + 1 };
  await restoreCluster({ file, dataDir, name: 'drill', ...addresses }, () => Promise.resolve(saved));
  const wanted = hashOf(forNewCluster(saved.state.snapshot()));
  const stored = hashOf((await readStoredLog({ dataDir, ...(await readNode(dataDir)) })).state.snapshot());
  if (stored !== wanted) throw failed(`the restored state has the hash ${stored}, not ${wanted}`);
}

/** A state of a gigabyte loads in a small part of it. */
const readyMs = 600_000;

/** Starts the daemon, writes and reads. Returns the time at which that was done. */
async function serve(dataDir: string, port: number, { executable, interrupt }: Context): Promise<number> {
  // The copy has the cluster's data, which other users of this machine must not read.
  const token = await operatorToken(dataDir);
  const env = { ...withoutSettings(process.env), QUORATE_AUTH: 'token' };
  const args = [executable, 'start', '--data-dir', dataDir, '--stop-on-stdin-end'];
  const child = spawn(process.execPath, args, { env, stdio: ['pipe', 'ignore', 'pipe'] });
  let log = '';
  child.stderr.on('data', (piece: Buffer) => (log = (log + piece.toString()).slice(-1000)));
  child.once('error', (error) => (log = error.message));
  const closed = new Promise((resolve) => child.once('close', resolve));
  try {
    const http = new CliHttp({ endpoints: [`http://127.0.0.1:${port}`], token, timeoutMs: 30_000, signal: interrupt });
    const lateMs = performance.now() + readyMs;
    while ((await http.request('GET', '/readyz').catch(() => undefined)) === undefined) {
      if (interrupt.aborted) throw interrupted();
      if (child.exitCode !== null || child.signalCode !== null || performance.now() > lateMs)
        throw failed(`the restored node did not get ready: ${log.trimEnd().split('\n').at(-1)}`);
      await pause(50, interrupt);
    }
    const value = randomUUID();
    await http.request('PUT', `/v1/kv/drill-${value}`, { body: { value } });
    const read = pickFields(keyAnswer, 'value').parse(await http.request('GET', `/v1/kv/drill-${value}`));
    if (read.value !== value) throw failed('the restored node does not return what was written');
    return performance.now();
  } finally {
    child.kill('SIGKILL');
    await closed;
  }
}
