import { expect } from 'chai';
import { mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { inspectFile, saveSnapshot } from '../../../daemon/node/snapshot-file.ts';
import { nodeId } from '../../../src/core/ids.ts';
import { writeSnapshotFile } from '../../../src/node/disk/snapshot-file.ts';
import { encodeSnapshot } from '../../../src/wire/snapshot.ts';
import { Log } from '../../support/state/log.ts';

async function* snapshot(): AsyncGenerator<Uint8Array> {
  const chunks = [...encodeSnapshot(new Log().state.snapshot(), 200)];
  const configuration = { voters: [nodeId('n1')], outgoing: [], learners: [], learnersNext: [], autoLeave: false };
  const header = { clusterId: 'c', nodeId: nodeId('n1'), version: '0', index: 0, term: 1, configuration, chunks: chunks.length };
  yield* writeSnapshotFile(
    header,
    (async function* () {
      yield* chunks;
    })(),
  );
}

describe('daemon: saving a snapshot', () => {
  let folder = '';
  let file = '';
  beforeEach(() => {
    folder = mkdtempSync(join(tmpdir(), 'quorate-save-'));
    file = join(folder, 'state');
  });
  afterEach(() => rmSync(folder, { recursive: true }));

  const noLinks = (): Promise<never> => Promise.reject(Object.assign(new Error('operation not permitted'), { code: 'EPERM' }));

  it('works on a disk without links', async () => {
    await saveSnapshot(file, snapshot(), noLinks);

    expect(readdirSync(folder)).to.deep.equal(['state']);
  });

  for (const [what, makeLink] of [
    ['with links', undefined],
    ['without links', noLinks],
  ] as const) {
    it(`never replaces another file on a disk ${what}`, async () => {
      writeFileSync(file, 'mine');

      const error: unknown = await saveSnapshot(file, snapshot(), makeLink).catch((why: unknown) => why);

      expect(error).to.have.property('message', `${file} already exists`);
      expect(readFileSync(file, 'utf8')).to.equal('mine');
    });
  }

  it('blames the place when the file cannot be written there, not the node', async () => {
    const error: unknown = await saveSnapshot(join(folder, 'nowhere', 'state'), snapshot()).catch((why: unknown) => why);

    expect(error).to.have.property('next').that.includes('that this user may write');
  });
});

describe('daemon: reading a snapshot', () => {
  it('never calls an unreadable file a foreign one, because an operator might delete the copy', async () => {
    const error: unknown = await inspectFile(join(tmpdir(), 'quorate-nowhere')).catch((why: unknown) => why);

    expect(error).to.have.property('message').that.includes("can't be read: ENOENT");
  });
});
