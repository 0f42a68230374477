import { historyModeOf, keepRecord } from '../../tasks/keeping.ts';
import { type AttemptFile, isHeld } from '../../tasks/task.ts';
import { digestLength, fileBounds } from '../bounds.ts';
import { command } from '../command.ts';
import { name as nameField, plain, text, whole } from '../field.ts';
import { heldTask, holding, isRefusal } from '../holding.ts';
import { type CommandOutcome, done, refused, wrongState } from '../apply-context.ts';

const isPiece = (value: unknown): value is Uint8Array => value instanceof Uint8Array && value.length <= fileBounds.pieceBytes;

/**
 * Adds the next piece of a file to the history. Each piece names the size and the hash of the whole. So a file beyond a
 * limit is refused at once, a repeat has no effect, and two uploads under one name never mix.
 */
export const attachFile = command({
  op: 'AttachFile',
  number: 83,
  since: 6,
  fields: {
    ...holding,
    name: nameField(),
    size: whole(0, fileBounds.bytes),
    sha256: text(digestLength, digestLength),
    offset: whole(0, fileBounds.bytes),
    bytes: plain(isPiece, `up to ${fileBounds.pieceBytes} bytes`),
  },
  growth: 'data',
  subject: ({ task, fence }) => ({ held: [{ task, fence }] }),
  cell: ({ task }) => ({ name: task }),
  sender: 'member',
  streamScope: 'never',
  steps: 'usual',
  check: 'none',
  essence: ({ bytes: _bytes, ...piece }) => piece,
  apply(context, piece) {
    const { fence, name, size, sha256, offset, bytes } = piece;
    const task = heldTask(context, piece);
    if (isRefusal(task)) return task;
    if (!isHeld(task.state)) return wrongState(task);
    if (historyModeOf(context, task) !== 'all')
      return refused('wrong_state', `queue ${task.queue} keeps no files; run quorate queue set ${task.queue} --history all`);
    const files = task.extras?.files ?? [];
    const newest = files.findLast((file) => file.name === name);
    const begun = newest?.sha256 === sha256 ? newest : undefined;
    const end = offset + bytes.length;
    if (begun !== undefined && end <= begun.received) return done;
    if (offset !== (begun?.received ?? 0) || end > size) return refused('wrong_state', `another upload has replaced file ${name}`);
    const next = [...files.filter((file) => file !== begun), { name, size, sha256, received: end }];
    const excess = excessOf(next, name);
    if (excess !== undefined) return excess;
    context.tasks.move(task, { extras: { ...task.extras, files: next } });
    keepRecord(context, task, {
      kind: 'file',
      fence,
      name,
      offset,
      length: bytes.length,
      bytes,
      sha256: end === size ? sha256 : undefined,
    });
    return done;
  },
});

/** A file that was replaced still counts, because the history keeps its records. */
function excessOf(files: readonly AttemptFile[], name: string): CommandOutcome | undefined {
  const { count, totalBytes } = fileBounds;
  const bytes = files.reduce((sum, { size }) => sum + size, 0);
  if (files.length <= count && bytes <= totalBytes) return undefined;
  const limit = `the limit is ${count} files and ${totalBytes / 2 ** 20} MiB; pack them into fewer`;
  return refused('too_large', `with ${name}, the attempt would have ${files.length} files of ${bytes} bytes; ${limit}`);
}
