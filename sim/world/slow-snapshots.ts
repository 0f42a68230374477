import type { RaftStore } from '../../src/storage/store.ts';
import type { Processor } from './processor.ts';

/** Makes a node's own snapshots take longer. Meanwhile it applies entries, and may install a newer snapshot. */
export function delaySnapshots(store: RaftStore, processor: Processor, drawUs: () => number): void {
  const save = store.saveSnapshot.bind(store);
  store.saveSnapshot = (...args) => {
    const delayUs = drawUs();
    if (delayUs === 0) save(...args);
    else processor.after(delayUs, () => save(...args));
  };
}
