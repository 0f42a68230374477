import type { StoredTask } from './task.ts';

/** Approximate bytes of a task, of its extras, and of each step of its history, when it was read from a snapshot. */
const [taskBytes, extrasBytes, stepBytes] = [950, 450, 130];
/** The same for an item of a list, for a field of an object, and for the places of a key in `KeyLines`. */
const [itemBytes, fieldBytes, keyBytes] = [60, 200, 500];

/**
 * Approximate memory of a task, besides the text that the limits count. It errs on the high side, because a node
 * refuses new data by it. `test/node/state-memory` compares it with the heap.
 */
export function taskMemory({ id, type, queue, signature, requires, excluded, history, checkpoint, extras }: StoredTask): number {
  let bytes = taskBytes + id.length + type.length + queue.length + signature.length + itemBytes * requires.length;
  for (const { agent = '', reason = '', by = '', note = '' } of history)
    bytes += stepBytes + agent.length + reason.length + by.length + note.length;
  for (const agent of excluded) bytes += itemBytes + agent.length;
  if (checkpoint !== undefined) bytes += fieldBytes + checkpoint.digest.length + checkpoint.ref.length;
  if (extras === undefined) return bytes;
  const { key, after = [], labels = {}, usage } = extras;
  if (key !== undefined) bytes += keyBytes + 3 * (queue.length + key.length);
  // Each may be in `waitsFor`, too.
  for (const before of after) bytes += 3 * itemBytes + before.length;
  return bytes + extrasBytes + fieldBytes * (Object.keys(labels).length + (usage?.amounts.size ?? 0));
}
