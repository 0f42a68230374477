import { expect } from 'chai';
import { VirtualDisk } from '../../sim/storage/virtual-disk.ts';
import { VirtualEngine } from '../../sim/storage/virtual-engine.ts';
import type { StorageEngine, Operation } from '../../src/storage/engine.ts';
import { headKey } from '../../src/storage/keys.ts';
import { type OpenedStore, openStore } from '../../src/storage/opening.ts';
import { runRoutine } from '../../src/storage/routine.ts';
import { compact, entries, entry, identity, meta, noise, save, saveSnapshot, settled } from '../support/storage.ts';

/** An engine that records its calls. */
class NotingEngine extends VirtualEngine {
  readonly batches: (readonly Operation[])[] = [];
  readonly reclaimed: (readonly [Uint8Array, Uint8Array])[] = [];
  slots = 0;

  override write(...args: Parameters<StorageEngine['write']>): void {
    this.batches.push(args[0]);
    super.write(...args);
  }

  override writeSlot(...args: Parameters<StorageEngine['writeSlot']>): void {
    this.slots++;
    super.writeSlot(...args);
  }

  override reclaim(first: Uint8Array, last: Uint8Array): void {
    this.reclaimed.push([first, last]);
  }
}

async function openNoting(disk = new VirtualDisk()): Promise<OpenedStore & { readonly engine: NotingEngine; readonly disk: VirtualDisk }> {
  const later = (job: () => void): void => void setImmediate(job);
  const engine = new NotingEngine(disk, { later, soon: later });
  const opened = await new Promise<OpenedStore>((resolve, reject) => {
    runRoutine(openStore(engine, { directory: 'here', identity }), (outcome) =>
      'value' in outcome ? resolve(outcome.value) : reject(outcome.error),
    );
  });
  return { ...opened, engine, disk };
}

describe('storage: the cost of a write', () => {
  it('is one batch with one head, and one slot, for all that waited for the write before', async () => {
    const { store, engine } = await openNoting();
    const batches = engine.batches.length;
    const slots = engine.slots;

    const vote = (key: number): Promise<void> =>
      settled((done) => store.saveVotes([{ key: Uint8Array.of(key), value: Uint8Array.of(1) }], done));
    await Promise.all([save(store, { entries: [entry(1)] }), save(store, { entries: [entry(2)] }), vote(1), vote(2)]);

    const heads = engine.batches.slice(batches).map((batch) => batch.filter(({ key }) => Buffer.compare(key, headKey) === 0).length);
    expect(heads).to.deep.equal([1, 1]);
    expect(engine.slots - slots).to.equal(2);
  });

  it('frees the space of deleted records, and of no others', async () => {
    const { store, engine, disk } = await openNoting();
    await save(store, { entries: entries(1, 30) });
    await saveSnapshot(store, meta(10), [noise(100, 1)]);

    await saveSnapshot(store, meta(20), [noise(100, 2)]);
    await compact(store, 15);
    while (engine.reclaimed.length === 0) await new Promise((resolve) => void setImmediate(resolve));

    const isBetween = (key: Uint8Array): boolean =>
      engine.reclaimed.some(([first, last]) => Buffer.compare(first, key) <= 0 && Buffer.compare(key, last) <= 0);
    expect(disk.records().filter(([key]) => isBetween(key))).to.deep.equal([]);
  });

  it('leaves one snapshot file: neither the one before nor one that was replaced while it arrived', async () => {
    const { store, disk } = await openNoting();
    const chunk = (index: number, number: number): Promise<void> =>
      save(store, { snapshotChunk: { snapshot: meta(index, 4), chunk: number, chunks: 3, data: noise(10, index + number) } });

    for (const number of [0, 1, 2]) await chunk(10, number);
    for (const number of [0, 1]) await chunk(15, number);
    for (const number of [0, 1, 2]) await chunk(30, number);

    expect(disk.files.names).to.have.length(1);
  });

  it("keeps the voters and the chain that a snapshot's last chunk names, as Raft does: only those are checked", async () => {
    const { store, disk } = await openNoting();
    const metas = [{ ...meta(10), chain: noise(32, 1) }, meta(10)];

    for (const [chunk, snapshot] of metas.entries())
      await save(store, { snapshotChunk: { snapshot, chunk, chunks: 2, data: noise(10, 1) } });

    expect((await openNoting(disk)).state.snapshot?.meta).to.deep.equal(meta(10));
  });

  it('leaves no part of a snapshot that was still arriving when another leader sent the log', async () => {
    const { store, disk } = await openNoting();
    await save(store, { snapshotChunk: { snapshot: meta(10), chunk: 0, chunks: 3, data: noise(10, 1) } });
    await save(store, { entries: entries(1, 20) });

    await saveSnapshot(store, meta(20), [noise(100, 1)]);

    expect(disk.files.names).to.have.length(1);
  });
});
