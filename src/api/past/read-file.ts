import { concatBytes } from '../../core/bytes.ts';
import { failure, QuorateError } from '../../core/errors.ts';
import { nodeHashes } from '../../crypto/node.ts';
import type { HistoryRecord, RecordOf } from '../../tasks/history-records.ts';
import type { Task } from '../../tasks/task.ts';
import type { TaskRecords } from './task-records.ts';

export const digestOfFile = (bytes: Uint8Array): string => nodeHashes.sha256(bytes).toHex();

/** The newest upload that has its last piece. @throws QuorateError if there is none, or it lacks another piece. */
export async function readFile(records: TaskRecords, task: Task, name: string, fence: number | undefined): Promise<Uint8Array> {
  const pieces: RecordOf<'file'>[] = [];
  const where = (each: HistoryRecord): boolean => each.kind === 'file' && each.name === name && (fence ?? each.fence) === each.fence;
  await records.of(task, { full: true, where }, (piece) => {
    if (piece.kind !== 'file' || (pieces.length === 0 && piece.sha256 === undefined)) return 'next';
    pieces.unshift(piece);
    return piece.offset === 0 ? 'stop' : 'next';
  });
  const bytes = concatBytes(pieces.map((piece) => piece.bytes));
  if (digestOfFile(bytes) === pieces.at(-1)?.sha256) return bytes;
  const detail = pieces.length === 0 ? `no file ${name} of task ${task.id} is kept` : `the history has only a part of file ${name}`;
  throw new QuorateError(failure('not_found', detail, { gaps: records.gaps }));
}
