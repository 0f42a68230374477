// Writes the folder of the present release in test/fixtures/releases. Its nodes use eight ports.
//   node dist/test/node/releases/make.js [FIRST_PORT]
import { execFileSync } from 'node:child_process';
import { cpSync, existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Readable } from 'node:stream';
import { fileURLToPath } from 'node:url';
import { assert, defined } from '../../../src/core/assert.ts';
import { version } from '../../../src/core/version.ts';
import { writeSnapshotFile } from '../../../src/node/disk/snapshot-file.ts';
import { configurationOf } from '../../../src/raft/configuration.ts';
import type { ClusterState } from '../../../src/state/state.ts';
import { encodeSnapshot } from '../../../src/wire/snapshot.ts';
import { applyLog, type Expected, fiveMembers, folderOf, readNode } from './reading.ts';
import { sampleLog, snapshotLimits } from './sample-log.ts';

const executable = fileURLToPath(new URL('../../../../bin/quorate.js', import.meta.url));
const port = Number(process.argv[2] ?? 7401);
const target = folderOf(version);

/** Runs a cluster of four in `cwd`. It leaves the directories of its nodes in `dev`. */
function runCluster(cwd: string): void {
  const env = { ...process.env, QUORATE_ENDPOINTS: `http://127.0.0.1:${port}` };
  const quorate = (line: string): unknown =>
    execFileSync(process.execPath, [executable, ...line.split(' ')], { cwd, env, input: 'hunter2', encoding: 'utf8' });
  const decide = (subject: string): void => {
    quorate(`vote open ${subject} --kind deployment-approve --payload v2 --open-for 1m --wait --cert cert.json`);
    quorate('vote enact cert.json --payload v2');
  };
  quorate(`dev up --nodes 4 --dir dev --http-port ${port} --peer-port ${port + 4} --votes-auto-approve deployment-approve --detach`);
  try {
    quorate('kv put greeting hello');
    quorate('token create --id ci --can submit,read');
    quorate('queue set builds --rate 2/s --budget usd=20 --per 1d');
    quorate('schedule set yearly @yearly --type build --queue builds');
    quorate('agent register builder --capabilities build --swarms ci --ttl 5m');
    quorate('task submit build --id waiting --payload [1,2] --requires gpu --queue builds');
    quorate('task submit build --id blocked --after waiting');
    decide('deploy:web');
    quorate('secret put db-password - --genesis dev/genesis.json');
    // The state so far becomes a snapshot; what follows stays in the log.
    quorate('snapshot save saved');
    decide('deploy:api');
    quorate('secret put api-key - --genesis dev/genesis.json');
    quorate('task cancel blocked');
    quorate('kv put after-snapshot yes');
    // A node stores its commit index with the next entries, so this write may remain as an uncommitted one.
    quorate('kv put last yes');
  } finally {
    quorate('dev down --dir dev');
  }
}

function writeNode(directory: string): void {
  const work = mkdtempSync(join(tmpdir(), 'quorate-release-'));
  runCluster(work);
  cpSync(join(work, 'dev/node-1'), directory, { recursive: true });
  cpSync(join(work, 'dev/genesis.json'), join(directory, 'genesis.json'));
  rmSync(work, { recursive: true });
  const settings = join(directory, 'node.toml');
  writeFileSync(settings, readFileSync(settings, 'utf8').replace('"../genesis.json"', '"genesis.json"'));
  for (const name of ['log', 'lock', 'store/db/LOCK', 'store/db/LOG', 'store/db/LOG.old', 'history/LOCK', 'history/LOG'])
    rmSync(join(directory, name), { recursive: true, force: true });
}

async function writeSnapshot(file: string, state: ClusterState): Promise<void> {
  const chunks = [...encodeSnapshot(state.snapshot(), 4096)];
  const ids = fiveMembers.members.map(({ nodeId }) => nodeId);
  const writer = { clusterId: fiveMembers.cluster, nodeId: defined(ids[0], 'there are members'), version, savedAtMs: state.ts };
  const header = { ...writer, index: state.index, term: 1, configuration: configurationOf(ids), chunks: chunks.length };
  await writeFile(file, writeSnapshotFile(header, Readable.from(chunks)));
}

const contentOf = (state: ClusterState) => ({ hash: state.hash(), records: [...state.snapshot()] });

if (existsSync(target)) throw new Error(`${target} exists: raise the version first, or delete the folder if it is not released yet`);

writeNode(join(target, 'node'));
const { state, snapshotIndex, ...node } = await readNode(join(target, 'node'));
assert(snapshotIndex > 0 && state.index > snapshotIndex && node.votes > 0, 'the node has a snapshot, a log after it, and votes');

const entries = sampleLog();
const lines = entries.map(({ data, ...entry }) => `${JSON.stringify({ ...entry, data: Buffer.from(data).toString('base64') })}\n`);
writeFileSync(join(target, 'log.ndjson'), lines.join(''));
const log = applyLog(entries);
const saved = applyLog(entries, snapshotLimits).state;
await writeSnapshot(join(target, 'snapshot'), saved);

const expected: Expected = {
  log: { ...contentOf(log.state), refused: log.refused },
  snapshot: contentOf(saved),
  node: { ...contentOf(state), ...node },
  chain: log.chain,
};
writeFileSync(join(target, 'expected.json'), `${JSON.stringify(expected)}\n`);
