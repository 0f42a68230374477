import { cpSync, readdirSync, readFileSync, renameSync, rmSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { expect } from 'chai';
import { createClient } from '../../../src/client/index.ts';
import { allKeysOf, deleting, historyKey } from '../../../src/history/keys.ts';
import { LevelHistory } from '../../../src/storage/level-history.ts';
import { changesInFile } from '../../../src/storage/leveldb-salvage.ts';
import { call, promiseOf } from '../../../src/storage/routine.ts';
import { inProcess, servedCommand } from '../../support/processes/executable.ts';
import { ProcessCluster } from '../../support/processes/process-cluster.ts';

const payloads = Array.from({ length: 60 }, (_, at) => `row ${at + 1}`.padEnd(100_000, '.'));

const isData = (name: string): boolean => /\.(ldb|log)$/.test(name);
const dataIn = (path: string): Buffer =>
  Buffer.concat(
    readdirSync(path)
      .filter(isData)
      .map((name) => readFileSync(join(path, name))),
  );

async function tableWith(path: string, key: Uint8Array): Promise<string> {
  for (const name of readdirSync(path).filter((each) => each.endsWith('.ldb')))
    if ([...(await changesInFile(join(path, name)))].some((change) => Buffer.compare(change.key, key) === 0)) return name;
  throw new Error('no table has the key');
}

/** Deletes the keys of some kinds, and merges all else into tables of 1 MiB. */
async function compact(dataDir: string, ...lost: readonly ('control' | 'head')[]): Promise<void> {
  const engine = new LevelHistory(dataDir);
  // LevelDB rewrites a table only if a change overlaps it, so the index is always deleted.
  const deletions = lost.flatMap((kind) => payloads.map((_, block) => deleting(historyKey(kind, block))));
  await promiseOf(call<void>((done) => engine.open(done)));
  await promiseOf(call<void>((done) => engine.write([deleting(historyKey('index')), ...deletions], done)));
  await promiseOf(call<void>((done) => engine.reclaim([historyKey('control'), allKeysOf('large')[1]], done)));
  await engine.close();
}

async function withoutHeads(path: string): Promise<void> {
  await compact(dirname(path), 'control', 'head');
  rmSync(join(path, 'CURRENT'));
}

const without = (nameIn: (path: string) => Promise<string | undefined> | string | undefined) => async (path: string) =>
  rmSync(join(path, (await nameIn(path)) ?? ''));

describe('end to end: the history of a single node', () => {
  let cluster: ProcessCluster;
  const pathOf = (...names: string[]): string => join(cluster.directory, ...names);
  const at = (): string[] => ['--endpoints', cluster.endpoints.join()];

  before(async () => {
    cluster = await ProcessCluster.up(1);
    await servedCommand(...'queue set default --keep 0'.split(' '), ...at());
    await using client = createClient({ endpoints: cluster.endpoints });
    await client.batches.submit('b', { type: 'idle', deadlineMs: 1 }, payloads);
    await client.batches.wait('b');
    // After a snapshot, the log can't make the records again.
    await servedCommand('snapshot', 'save', pathOf('state.snap'), ...at());
    await cluster.dev('kill', 1);
    await compact(pathOf('node-1'));
    cpSync(pathOf('node-1'), pathOf('intact'), { recursive: true });
  });
  after(() => cluster.down());

  for (const [damage, harm, isWhole] of [
    ['lacks CURRENT', without(() => 'CURRENT'), true],
    ['lacks its list of tables', without((path) => readdirSync(path).find((name) => name.startsWith('MANIFEST'))), true],
    ['lacks a table of payloads', without((path) => tableWith(path, historyKey('large', 15))), false],
    ['has lost all heads and its control record', withoutHeads, true],
    ['was being salvaged', (path: string) => renameSync(path, `${path}.salvaging`), true],
  ] as const)
    it(`keeps all that is intact if it ${damage}, and doctor says so`, async () => {
      await cluster.dev('kill', 1);
      rmSync(pathOf('node-1'), { recursive: true });
      cpSync(pathOf('intact'), pathOf('node-1'), { recursive: true });
      await harm(pathOf('node-1', 'history'));
      const left = dataIn(pathOf('node-1', readdirSync(pathOf('node-1')).find((name) => name.startsWith('history')) ?? ''));

      await cluster.dev('restart', 1);
      await servedCommand('history', 'status', ...at());
      const results = await inProcess('task', 'results', '--batch', 'b', '-o', 'json', ...at());
      const doctor = await inProcess('doctor', ...at());

      const rows: readonly { readonly payload?: string; readonly state: string }[] = JSON.parse(results.stdout).items;
      const missing = rows.filter(({ state }) => state === 'missing').length;
      expect(missing).to.be.within(isWhole ? 0 : 1, isWhole ? 0 : 30);
      expect(rows.filter(({ payload }, row) => payload === payloads[row]).length).to.equal(payloads.length - missing);
      expect([results.code, doctor.code]).to.deep.equal([isWhole ? 0 : 4, 8]);
      expect(doctor.stdout).to.contain('history.damaged');
      expect(dataIn(pathOf('node-1', 'history.damaged')).equals(left)).to.equal(true);
    });
});
