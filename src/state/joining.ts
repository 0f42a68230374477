import type { Failure } from '../core/errors.ts';
import { checkJsonText } from '../core/json-text.ts';
import { batchBounds } from './bounds.ts';
import { type Batch, batchTargetOf, inputRefusal, jsonOfCommand, refusalOf, type SingleCommand } from './commands.ts';
import { newestVersion } from './versions.ts';

/** A command as its caller gave it. */
export interface Joinable {
  readonly command: SingleCommand;
  readonly idempotencyKey: string | undefined;
}

/** The most text in a batch. A node answers when it has all of it, and a slow link must not look like a lost node. */
const maxJoinedLength = 64 * 1024;

/**
 * Cuts calls into groups that may each be one batch, and keeps their order. A call that a node would refuse is left
 * alone, so that it gets its own error and holds up no other.
 */
export function joinedCalls<Call extends Joinable>(calls: readonly Call[]): readonly (readonly Call[])[] {
  const groups: (readonly Call[])[] = [];
  for (let start = 0; start < calls.length;) {
    const end = endOfGroup(calls, start);
    groups.push(...soundParts(calls.slice(start, end)));
    start = end;
  }
  return groups;
}

/** The batch for a group of `joinedCalls`, or for a part of one. */
export const batchOfCalls = (calls: readonly Joinable[]): Batch => ({
  op: 'Batch',
  commands: calls.map(({ command }) => command),
  idempotencyKeys: calls[0]?.idempotencyKey === undefined ? undefined : calls.map(({ idempotencyKey = '' }) => idempotencyKey),
});

/** Whether the commands of a batch that was refused as a whole may succeed singly. All these failures are definite. */
export const maySucceedSingly = ({ code }: Failure): boolean =>
  ['invalid_argument', 'too_large', 'forbidden', 'wrong_cell', 'upgrade_unfinished'].includes(code);

/** The length of a command's payload, values or result. */
export function contentLengthOf(command: SingleCommand): number {
  if (command.op === 'TransactKeys') return command.changes.reduce((length, { value = '' }) => length + value.length, 0);
  const content = 'payload' in command ? command.payload : 'value' in command ? command.value : 'result' in command ? command.result : '';
  return content?.length ?? 0;
}

/** The position after the last call that can share a batch with the one at `start`. */
function endOfGroup(calls: readonly Joinable[], start: number): number {
  const first = calls[start];
  const targets = new Set<string>();
  let length = 0;
  for (let call = first; call !== undefined && targets.size < batchBounds.commands; call = calls[start + targets.size]) {
    const { command, idempotencyKey } = call;
    if (command.op !== first?.command.op || (idempotencyKey === undefined) !== (first.idempotencyKey === undefined)) break;
    const target = batchTargetOf(command);
    if (target === undefined || targets.has(target)) break;
    length += contentLengthOf(command);
    if (length > maxJoinedLength) break;
    targets.add(target);
  }
  return start + Math.max(1, targets.size);
}

/** Halves a group until each part is a sound batch or a single call. */
function soundParts<Call extends Joinable>(calls: readonly Call[]): readonly (readonly Call[])[] {
  if (calls.length === 1 || isSound(batchOfCalls(calls))) return [calls];
  const half = calls.length >> 1;
  return [...soundParts(calls.slice(0, half)), ...soundParts(calls.slice(half))];
}

function isSound(batch: Batch): boolean {
  try {
    for (const command of batch.commands) checkJsonText(jsonOfCommand(command)?.text ?? '');
    return (refusalOf(batch, newestVersion) ?? inputRefusal(batch)) === undefined;
  } catch {
    return false;
  }
}
