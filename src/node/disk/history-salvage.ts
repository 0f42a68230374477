import { statfs } from 'node:fs/promises';
import { join } from 'node:path';
import { decodeBlockHead } from '../../history/block-head.ts';
import { decodeControl } from '../../history/block-store.ts';
import { historyKey, numberInKey } from '../../history/keys.ts';
import { DamagedDatabase, type IntactChange } from '../../storage/damaged-database.ts';
import { historyDirectory, type HistorySalvage } from '../../storage/level-history.ts';
import { promiseOf } from '../../storage/routine.ts';
import { Damage } from '../../storage/storage-error.ts';
import { type Block, intactValue, unpackHistory } from '../../wire/history-block.ts';
import type { HistoryFloor } from '../../wire/history.ts';
import { onStoredHistory } from './founding-history.ts';

// docs/decisions/0075-a-damaged-history-is-salvaged.md

const isOfKind = (kind: 'control' | 'summaries', { key }: IntactChange): boolean => key[0] === historyKey(kind)[0];

/** Copies the intact blocks of this cluster's damaged history. The node then carries out all erasures again. */
export const salvageInto =
  (place: { readonly dataDir: string; readonly clusterId: string }): HistorySalvage =>
  async (path, signal) => {
    const damaged = await DamagedDatabase.read(path, signal);
    const floor = await floorOf(damaged, place.clusterId);
    if (floor === 'foreign') return;
    await onStoredHistory(place, async (store) => {
      const { bavail, bsize } = await statfs(join(place.dataDir, historyDirectory));
      // Twice, so that the log keeps room.
      const neededBytes = 2 * (damaged.bytes - store.bytes);
      if (bavail * bsize < neededBytes)
        throw new Error(`the salvage of ${path} needs ${Math.ceil(neededBytes / 2 ** 20)} MiB; make room, or delete that directory`);
      if (floor !== 'lost') await promiseOf(store.raiseFloor(floor));
      for (const summaries of newestSummaries(damaged)) {
        signal.throwIfAborted();
        const block = await blockAt(damaged, summaries);
        if (block !== undefined) await promiseOf(store.add(store.newIn([block]), 0));
        while (!store.isIndexed) await promiseOf(store.index());
      }
    });
  };

/** A history is `foreign` if it is of another cluster or format. */
async function floorOf(damaged: DamagedDatabase, clusterId: string): Promise<HistoryFloor | 'lost' | 'foreign'> {
  const change = damaged.newestFirst().find((each) => isOfKind('control', each));
  const value = change && intactValue(change.key, await damaged.valueAt(change.sequence, change.key));
  if (value === undefined) return 'lost';
  try {
    const control = decodeControl(value);
    return control.clusterId === clusterId ? control.floor : 'foreign';
  } catch (error) {
    if (error instanceof Damage) return 'foreign';
    throw error;
  }
}

/** The last change of each block's summaries. */
function newestSummaries(damaged: DamagedDatabase): Iterable<IntactChange> {
  const byBlock = new Map<number, IntactChange>();
  for (const change of damaged.newestFirst())
    if (isOfKind('summaries', change) && !byBlock.has(numberInKey(change.key))) byBlock.set(numberInKey(change.key), change);
  return byBlock.values();
}

/**
 * A write has a block's head, summaries and large parts in this order. A lost table may uncover an earlier version of
 * one part, so only parts of the same write are joined. Without its head, a block covers what its records span.
 */
async function blockAt(damaged: DamagedDatabase, { key, sequence }: IntactChange): Promise<Block | undefined> {
  const part = async (kind: 'head' | 'summaries' | 'large', offset: number): Promise<Uint8Array | undefined> => {
    const partKey = historyKey(kind, numberInKey(key));
    return intactValue(partKey, await damaged.valueAt(sequence + offset, partKey));
  };
  const head = await part('head', -1);
  const summaries = await part('summaries', 0);
  const large = await part('large', 1);
  if (summaries === undefined || large === undefined) return undefined;
  const records = unpackHistory({ summaries, large });
  if (head !== undefined) return { ...decodeBlockHead(head), records };
  const first = records[0];
  const last = records.at(-1);
  return first && last && { from: first.position, to: last.position + 1, firstTs: first.ts, lastTs: last.ts, records };
}
