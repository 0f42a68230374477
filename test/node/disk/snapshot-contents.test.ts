import { expect } from 'chai';
import { nodeId, taskId } from '../../../src/core/ids.ts';
import { inspectSnapshot, loadSnapshot, writeSnapshotFile } from '../../../src/node/disk/snapshot-file.ts';
import { withoutSecrets } from '../../../src/node/disk/snapshot-reading.ts';
import { encodeSnapshot } from '../../../src/wire/snapshot.ts';
import { Log, registration, submission } from '../../support/state/log.ts';

/** A file of the state, in chunks of some bytes. */
async function* fileOf({ state, index }: Log, forClients = false): AsyncGenerator<Uint8Array> {
  const written = [...encodeSnapshot(state.snapshot(), 200)];
  const chunks = forClients ? await collect(withoutSecrets(from(written))) : written;
  const configuration = { voters: [nodeId('n1')], outgoing: [], learners: [], learnersNext: [], autoLeave: false };
  const header = { clusterId: 'c', nodeId: nodeId('n1'), version: '0', index, term: 1, configuration, chunks: chunks.length };
  yield* writeSnapshotFile(header, from(chunks));
}

async function* from(chunks: readonly Uint8Array[]): AsyncGenerator<Uint8Array> {
  yield* chunks;
}

async function collect(pieces: AsyncIterable<Uint8Array>): Promise<Uint8Array[]> {
  const collected: Uint8Array[] = [];
  for await (const piece of pieces) collected.push(piece);
  return collected;
}

function log(value: string): Log {
  const made = new Log();
  made.must(registration());
  made.must(submission());
  made.must({ op: 'PutKey', key: 'k', value, ifVersion: undefined });
  return made;
}

describe('node: the contents of a snapshot file', () => {
  it('tells the hash of the state, which is that of the state from which it was made', async () => {
    const made = log('é');

    const { stateHash } = await inspectSnapshot(fileOf(made));

    expect(stateHash).to.equal(made.state.hash());
    expect(stateHash).to.equal((await loadSnapshot(fileOf(made))).state.hash());
  });

  it('is given to clients without any secret, nor anything from which one could be guessed; all else is there', async () => {
    const made = log('v');
    const without = (await inspectSnapshot(fileOf(made))).counts;
    for (let i = 0; i < 9; i++) made.apply({ op: 'PutSecret', name: `s${i}`, value: `hush ${i}` }, `key ${i}`);

    const bytes = Buffer.concat(await collect(fileOf(made, true)));
    const { state } = await loadSnapshot(fileOf(made, true));

    expect(Buffer.concat(await collect(fileOf(made))).includes('hush'), 'the store has them').to.equal(true);
    expect(bytes.includes('hush')).to.equal(false);
    expect(bytes.includes('PutSecret')).to.equal(false);
    expect((await inspectSnapshot(fileOf(made, true))).counts).to.deep.equal(without);
    expect([state.keys.get('k')?.value, state.secrets.size]).to.deep.equal(['v', 0]);
  });

  it('counts each task of a run as a task', async () => {
    const made = log('v');
    const { counts } = await inspectSnapshot(fileOf(made));
    made.must({ op: 'Batch', commands: ['a', 'b', 'c'].map((id) => submission({ task: taskId(id) })) });

    expect((await inspectSnapshot(fileOf(made))).counts).to.deep.equal({ ...counts, task: 4 });
  });

  it('tells another hash of another state', async () => {
    expect((await inspectSnapshot(fileOf(log('a')))).stateHash).to.not.equal((await inspectSnapshot(fileOf(log('b')))).stateHash);
  });
});
