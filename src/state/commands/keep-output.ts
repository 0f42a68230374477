import type { TaskId } from '../../core/ids.ts';
import { historyModeOf, keepRecord } from '../../tasks/keeping.ts';
import { done, type ApplyContext, unknownTask } from '../apply-context.ts';
import { maxOutputBytes } from '../bounds.ts';
import { command } from '../command.ts';
import { name, text, whole } from '../field.ts';
import { holding } from '../holding.ts';

/**
 * Adds a piece of an attempt's output to the history. The node that has got it from the agent gives this command, also
 * after the attempt has ended. A queue may remove a task at its end, so the command has all that a record needs.
 */
export const keepOutput = command({
  op: 'KeepOutput',
  number: 82,
  since: 6,
  fields: { ...holding, createdIndex: whole(0), queue: name(), offset: whole(0), text: text(0, maxOutputBytes) },
  growth: 'data',
  subject: 'none',
  cell: ({ task }) => ({ name: task }),
  sender: 'member',
  streamScope: 'never',
  steps: 'usual',
  check: 'none',
  apply(context, { task: id, fence, createdIndex, queue, offset, text: written }) {
    if (mayBeErased(context, id, createdIndex)) return unknownTask(id);
    const task = { id, createdIndex, queue };
    const bytes = new TextEncoder().encode(written);
    if (historyModeOf(context, task) !== 'none') keepRecord(context, task, { kind: 'output', fence, offset, length: bytes.length, bytes });
    return done;
  },
});

/** An erasure hides only earlier records, so late output would outlast it. */
function mayBeErased({ tasks, history }: ApplyContext, id: TaskId, createdIndex: number): boolean {
  if (tasks.get(id)?.createdIndex === createdIndex) return false;
  const removed = tasks.purged(id);
  // An erasure that has left the list has raised the floor.
  return removed === undefined || removed.ts <= history.floorTs || history.erasures.has(id);
}
