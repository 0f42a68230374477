import { type Cell, cellOf, cellOfKey, hashedPart } from '../core/cell.ts';
import { type Failure, failure, QuorateError } from '../core/errors.ts';
import type { Command } from './commands.ts';

/** The cell that a command belongs to; undefined if it is for the cell that it is sent to, like a registration. */
export function cellOfCommand(command: Command, own: Cell): number | undefined {
  const { op } = command;
  if (op === 'PutKey' || op === 'DeleteKey') return cellOfKey(command.key, own);
  if (op === 'TransactKeys') return cellOfKey(command.changes[0]?.key ?? '', own);
  const name = nameIn(command);
  return name === undefined ? undefined : cellOf(name, own.of);
}

function nameIn(command: Command): string | undefined {
  if (command.op === 'PutSchedule') return command.name;
  if (command.op === 'SubmitTasks' || command.op === 'ReceiveTasks') return command.tasks[0]?.task;
  if (command.op === 'SendMessage') return undefined;
  return 'task' in command ? command.task : 'group' in command ? command.group : undefined;
}

/** Why these can't be changed in one step, if so. That their parts happen to have the same cell is not enough. */
export function apartFailure(what: 'key' | 'task', names: readonly string[]): Failure | undefined {
  const [first = ''] = names;
  const other = names.find((name) => hashedPart(name) !== hashedPart(first));
  if (other === undefined) return undefined;
  const tied = what === 'key' ? 'the keys of a transaction' : 'a task and those in its after';
  const detail = `${first} and ${other} may be in different cells; ${tied} must share a part in braces, like {job}a and {job}b`;
  return failure('invalid_argument', detail);
}

/** The refusal of what belongs to another cell. */
export const wrongCell = (cell: number, own: Cell): Failure =>
  failure('wrong_cell', `this belongs to cell ${cell} of ${own.of}, and this node is of cell ${own.number}; /v1/cells lists the nodes`, {
    cell,
  });

/** Why a node of this cell doesn't propose a command: an id is accepted by one cell only. */
export function cellRefusal(command: Command, own: Cell): Failure | undefined {
  const cell = cellOfCommand(command, own);
  if (cell !== undefined && cell !== own.number) return wrongCell(cell, own);
  if (command.op === 'TransactKeys') {
    const keys = command.changes.map(({ key }) => key);
    // The keys of an upgrade are of this cell, whatever their part in braces.
    const foreign = keys.find((key) => cellOfKey(key, own) !== own.number);
    return apartFailure('key', keys) ?? (foreign === undefined ? undefined : wrongCell(cellOfKey(foreign, own), own));
  }
  if (command.op !== 'SubmitTask' && command.op !== 'SubmitTasks') return undefined;
  const tasks = command.op === 'SubmitTask' ? [command] : command.tasks;
  return apartFailure(
    'task',
    tasks.flatMap(({ task, options }) => [task, ...(options?.after ?? [])]),
  );
}

/** @throws QuorateError for an id with braces before state version 5: a leader of an earlier release can't read it. */
export function checkKnownForm(task: string, version: number): void {
  if (version < 5 && /[{}]/.test(task)) throw new QuorateError(failure('unknown_task', `there is no task ${task}`));
}
