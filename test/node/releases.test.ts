import { createReadStream } from 'node:fs';
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { expect } from 'chai';
import { version } from '../../src/core/version.ts';
import { loadSnapshot } from '../../src/node/disk/snapshot-file.ts';
import type { Entry } from '../../src/raft/messages.ts';
import { commandNames } from '../../src/state/commands.ts';
import { Flaw } from '../../src/state/field.ts';
import { recordKinds } from '../../src/state/snapshot/snapshot.ts';
import type { ClusterState } from '../../src/state/state.ts';
import { newestVersion } from '../../src/state/versions.ts';
import { decodeEntry } from '../../src/wire/commands.ts';
import { applyLog, type Expected, type ExpectedState, folderOf, readLog, readNode } from './releases/reading.ts';
import { sampleLog, snapshotLimits } from './releases/sample-log.ts';

const releases = ['0.1.0', '1.0.0', '1.1.0', '1.2.0', '1.3.0', '1.4.0'];

/** The first record has the format number, which may change. Later releases may append fields to the others. */
function expectSame(state: ClusterState, { hash, records }: ExpectedState): void {
  const found = [...state.snapshot()];
  expect(found.slice(1).map((record, i) => record.slice(0, records[i + 1]?.length))).to.deep.equal(records.slice(1));
  if (JSON.stringify(found) === JSON.stringify(records)) expect(state.hash()).to.equal(hash);
}

/** The commands of this build that the entries lack, and the kinds of records that the state lacks. */
function missingIn(entries: readonly Entry[], state: ClusterState): readonly string[] {
  const commands = entries.flatMap(({ kind, data }) => (kind === 'command' ? (decodeEntry(data)?.commands ?? []) : []));
  const ops = commands.flatMap((one) => (one instanceof Flaw ? [] : [one.command.op]));
  const found = new Set([...ops, ...[...state.snapshot()].map(([kind]) => kind)]);
  return [...commandNames, ...recordKinds].filter((name) => !found.has(name));
}

describe('node: data written by earlier releases', () => {
  for (const release of releases) {
    const path = (name: string): string => join(folderOf(release), name);
    const readExpected = async () => JSON.parse(await readFile(path('expected.json'), 'utf8')) as Expected;

    it(`applies a log of ${release} with every command to the same state`, async () => {
      const expected = await readExpected();

      const { state, refused, chain } = applyLog(await readLog(path('log.ndjson')));

      expect(refused).to.deep.equal(expected.log.refused);
      expectSame(state, expected.log);
      expect(chain).to.equal(expected.chain);
    });

    it(`reads a snapshot file of ${release} with every kind of record`, async () => {
      const { snapshot } = await readExpected();

      const { state } = await loadSnapshot(createReadStream(path('snapshot')));

      expectSame(state, snapshot);
    });

    it(`opens the data directory of a node of ${release}`, async () => {
      const { node } = await readExpected();

      const { state, refused, hardState, votes } = await readNode(path('node'));

      expect(refused).to.deep.equal(node.refused);
      expect(JSON.parse(JSON.stringify(hardState))).to.deep.equal(node.hardState);
      expect(votes).to.equal(node.votes);
      expectSame(state, node);
    });
  }

  it('has the files of each release that the changelog dates, and the changelog begins with this version', async () => {
    const changelog = await readFile(new URL('../../../CHANGELOG.md', import.meta.url), 'utf8');

    expect(changelog.match(/(?<=^## )\S+(?= - \d{4}-\d\d-\d\d$)/gm)).to.deep.equal(releases.toReversed());
    expect(/^## (\S+)/m.exec(changelog)?.[1]).to.equal(version);
  });

  it('has every command and every kind of record in the files of the last release', async () => {
    const folder = folderOf(releases.at(-1) ?? '');
    const entries = await readLog(join(folder, 'log.ndjson'));

    const { state } = await loadSnapshot(createReadStream(join(folder, 'snapshot')));

    // What a newer state version adds belongs to the next release, and to the next test.
    if (state.version === newestVersion) expect(missingIn(entries, state)).to.deep.equal([]);
  });

  it('would write every command and every kind of record for the next release, and have only two commands rejected', () => {
    const entries = sampleLog();

    const { state, refused } = applyLog(entries, snapshotLimits);

    expect(missingIn(entries, state), 'missing in sample-log.ts').to.deep.equal([]);
    expect(refused, JSON.stringify(refused)).to.have.length(2);
  });
});
