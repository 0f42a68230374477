import { type Cell, cellOf, cellOfKey, hashedPart } from '../core/cell.ts';
import { type Failure, failure } from '../core/errors.ts';
import { cellNamesOf, type Command, firstIn, type SingleCommand, submissionsIn } from './commands.ts';
import type { CellNames } from './facts.ts';

/** The cell that a command belongs to; undefined if it is for the cell that it is sent to, like a registration. */
export const cellOfCommand = (command: Command, own: Cell): number | undefined => cellOfFirst(cellNamesOf(firstIn(command)), own);

function cellOfFirst(names: CellNames, own: Cell): number | undefined {
  if ('keys' in names) return cellOfKey(names.keys[0] ?? '', own);
  const name = 'tasks' in names ? names.tasks[0] : names.name;
  return name === undefined ? undefined : cellOf(name, own.of);
}

/** Why these can't be changed in one step, if so. That their parts happen to have the same cell is not enough. */
export function apartFailure(what: 'key' | 'task', names: readonly string[]): Failure | undefined {
  const [first = ''] = names;
  const other = names.find((name) => hashedPart(name) !== hashedPart(first));
  if (other === undefined) return undefined;
  const tied = what === 'key' ? 'the keys of a transaction, and the lock of a fenced write,' : 'a task and those in its after';
  const detail = `${first} and ${other} may be in different cells; ${tied} must share a part in braces, like {job}a and {job}b`;
  return failure('invalid_argument', detail);
}

/** The ids of runners begin with that of their race, so only braces keep them in its cell. */
function raceFailure(command: SingleCommand): Failure | undefined {
  const race = submissionsIn(command).find(({ task, options }) => options?.race !== undefined && hashedPart(task) === task);
  return race && failure('invalid_argument', `a race stays in one cell, so it needs an id with braces, like {${race.task}}`);
}

/** The refusal of what belongs to another cell. */
export const wrongCell = (cell: number, own: Cell): Failure =>
  failure('wrong_cell', `this belongs to cell ${cell} of ${own.of}, and this node is of cell ${own.number}; /v1/cells lists the nodes`, {
    cell,
  });

/** Why a node of this cell doesn't propose a command: an id is accepted by one cell only. */
export function cellRefusal(command: SingleCommand, own: Cell): Failure | undefined {
  const names = cellNamesOf(command);
  const cell = cellOfFirst(names, own);
  if (cell !== undefined && cell !== own.number) return wrongCell(cell, own);
  if ('tasks' in names) return apartFailure('task', names.tasks) ?? raceFailure(command);
  if ('name' in names || names.keys.length === 1) return undefined;
  // The keys of an upgrade are of this cell, whatever their part in braces.
  const foreign = names.keys.find((key) => cellOfKey(key, own) !== own.number);
  return apartFailure('key', names.keys) ?? (foreign === undefined ? undefined : wrongCell(cellOfKey(foreign, own), own));
}
