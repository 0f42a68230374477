import { refused, taskAccepted, wrongState } from '../apply-context.ts';
import { digestLength, maxKeyLength } from '../bounds.ts';
import { command } from '../command.ts';
import { text, whole } from '../field.ts';
import { heldTask, holding, isRefusal } from '../holding.ts';

/** The number of a checkpoint must rise. Only the newest checkpoint may be repeated. */
export const checkpointTask = command({
  op: 'CheckpointTask',
  number: 11,
  fields: { ...holding, seq: whole(0), digest: text(0, digestLength), ref: text(0, maxKeyLength) },
  growth: 'work',
  subject: 'none',
  cell: ({ task }) => ({ name: task }),
  sender: 'member',
  streamScope: 'never',
  steps: 'usual',
  check: 'none',
  apply(context, checkpoint) {
    const task = heldTask(context, checkpoint);
    if (isRefusal(task)) return task;
    if (task.state !== 'assigned' && task.state !== 'running') return wrongState(task);
    const { seq, digest, ref } = checkpoint;
    const last = task.checkpoint;
    if (last === undefined || seq > last.seq) context.tasks.move(task, { checkpoint: { seq, digest, ref } });
    else if (seq !== last.seq || digest !== last.digest || ref !== last.ref) {
      return refused('wrong_state', `checkpoint ${last.seq} is already recorded`, { state: task.state, seq: last.seq });
    }
    return taskAccepted(task);
  },
});
