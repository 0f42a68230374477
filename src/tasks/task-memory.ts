import { type Run, sumOver } from './runs.ts';
import type { SharedFields, StoredTask } from './stored-task.ts';

/** Approximate bytes of a task that was read from a snapshot. */
const taskBytes = 950;
/** The same for its extras. */
const extrasBytes = 450;
/** The same for each step of its history. */
const stepBytes = 130;
/** The same for an item of a list. */
const itemBytes = 60;
/** The same for a field of an object. */
const fieldBytes = 200;
/** The same for the places of a key in `KeyLines`. */
const keyBytes = 500;
/** The same for an open wait with a few names. */
const waitBytes = 800;

/**
 * Approximate memory of tasks, besides the text that the limits count. It errs on the high side, because a node
 * refuses new data by it: a run counts as if it had fallen apart. `test/node/state-memory` compares it with the heap.
 */
export function runMemory(run: Run): number {
  let bytes = run.length * sharedMemory(run[0].shared) + sumOver(run, extrasMemory);
  for (const { id } of run) bytes += id.length;
  return bytes;
}

function sharedMemory({ type, queue, signature, requires, excluded, history, checkpoint }: SharedFields): number {
  let bytes = taskBytes + type.length + queue.length + signature.length + itemBytes * requires.length;
  for (const { agent = '', reason = '', by = '', note = '' } of history)
    bytes += stepBytes + agent.length + reason.length + by.length + note.length;
  for (const agent of excluded) bytes += itemBytes + agent.length;
  if (checkpoint !== undefined) bytes += fieldBytes + checkpoint.digest.length + checkpoint.ref.length;
  return bytes;
}

function extrasMemory({ queue, extras }: StoredTask): number {
  if (extras === undefined) return 0;
  const { key, after = [], labels = {}, usage, spent, files = [] } = extras;
  let bytes = key === undefined ? 0 : keyBytes + 3 * (queue.length + key.length);
  const { logbook, parent, budget, race } = extras;
  if (logbook !== undefined)
    bytes +=
      extrasBytes +
      fieldBytes *
        [logbook.steps, logbook.inbox, logbook.children, logbook.ends, logbook.retries, logbook.cleanUps].reduce(
          (sum, { length }) => sum + length,
          0,
        );
  bytes += waitBytes * (logbook?.waits.length ?? 0);
  if (parent !== undefined) bytes += extrasBytes + (parent.call?.length ?? 0);
  if (extras.model !== undefined) bytes += itemBytes + extras.model.length;
  if (race !== undefined) bytes += 2 * fieldBytes * (race.length + (extras.agree ?? 0)) + itemBytes * (extras.agreeOn?.length ?? 0);
  if (budget !== undefined) bytes += 2 * fieldBytes * Object.keys(budget).length;
  bytes += fieldBytes * (extras.otherUsage?.size ?? 0);
  // Each may be in `waitsFor`, too.
  for (const before of after) bytes += 3 * itemBytes + before.length;
  for (const { name, sha256 } of files) bytes += fieldBytes + name.length + sha256.length;
  return bytes + extrasBytes + fieldBytes * (Object.keys(labels).length + (usage?.amounts.size ?? 0) + (spent?.size ?? 0));
}
