import { silentLogger } from '../../core/logger.ts';
import { systemTimers } from '../../core/system-time.ts';
import { BlockStore } from '../../history/block-store.ts';
import { Drafts } from '../../history/drafts.ts';
import { usualHistoryLimits as limits } from '../../history/limits.ts';
import { clipped } from '../../history/stretches.ts';
import { LevelHistory } from '../../storage/level-history.ts';
import { promiseOf } from '../../storage/routine.ts';
import type { HistoryRecord, RecordPosition } from '../../tasks/history-records.ts';
import { type HistoryOwner, readHistoryFile } from './history-file.ts';

// The history of a new cluster's first node, which is written while no node runs.

interface HistoryPlace {
  readonly dataDir: string;
  readonly clusterId: string;
  /** The cluster whose history the directory may have. */
  readonly formerId?: string;
}

/** Runs a job on the history of a stopped node. */
export async function onStoredHistory<T>(
  { dataDir, clusterId, formerId = clusterId }: HistoryPlace,
  job: (store: BlockStore) => Promise<T>,
): Promise<T> {
  const engine = new LevelHistory(dataDir);
  const store = new BlockStore({ engine, limits, timers: systemTimers, logger: silentLogger });
  try {
    await promiseOf(store.open(clusterId, [formerId]));
    return await job(store);
  } finally {
    await engine.close();
  }
}

/** Writes and indexes all drafts. The node carries out the erasures when it starts. */
export async function writeDrafts(store: BlockStore, drafts: Drafts): Promise<void> {
  for (let some = drafts.close(); some.length > 0; some = drafts.close()) {
    await promiseOf(store.add(store.newIn(some), 0));
    drafts.remove(some);
    while (!store.isIndexed) await promiseOf(store.index());
  }
}

/** Fills a new history from a file. @throws SnapshotFileError */
export const importHistory = (
  place: HistoryPlace,
  source: AsyncIterable<Uint8Array>,
  owner: HistoryOwner,
): ReturnType<typeof readHistoryFile> =>
  onStoredHistory(place, async (store) => {
    const drafts = new Drafts(limits);
    const end = await readHistoryFile(source, owner, async (block) => {
      drafts.addCopy(block);
      if (drafts.bytes >= limits.flushBytes) await writeDrafts(store, drafts);
    });
    await writeDrafts(store, drafts);
    await promiseOf(store.raiseFloor({ ...end.floor, position: Math.min(end.floor.position, owner.to) }));
    return end;
  });

/**
 * Gives the history of a promoted node to the new cluster. It adds the records of the log, which no start applies any
 * more. It removes those from `to` on, which a damaged log has lost: the new cluster uses their positions.
 */
export const continueHistory = (place: HistoryPlace, kept: readonly HistoryRecord[], to: RecordPosition): Promise<void> =>
  onStoredHistory(place, async (store) => {
    await promiseOf(store.remove(({ from }) => from >= to));
    const last = store.headAt(to);
    const block = last && (await promiseOf(store.read(last, true)));
    if (last !== undefined && block !== undefined) await promiseOf(store.replace(last, clipped(block, { from: 0, to })));
    const drafts = new Drafts({ ...limits, maxWaitingBytes: Infinity });
    drafts.add(kept);
    await writeDrafts(store, drafts);
  });
