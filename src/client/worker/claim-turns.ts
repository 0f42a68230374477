import { cellsFrom } from '../../core/cell.ts';
import type { Surroundings } from '../surroundings.ts';

/** How long the others wait for the answer of the cell whose turn it is. */
export const turnMs = 250;
/** The same at most for a cell whose tasks come late. */
const maxTurnMs = 4000;

/**
 * Says when a worker claims in which cell. One that has got tasks asks the cells in turn without waiting, beginning
 * at a random one: claims in all of them would bring more than it can take. When all are empty it is idle, and keeps a
 * claim open in each. A cell that fails or is slow has no turns until it answers again, and so holds up no other.
 */
export class ClaimTurns {
  readonly #cells: number;
  readonly #surroundings: Pick<Surroundings, 'now' | 'random'>;
  readonly #onChange: () => void;
  /** The cells that are still to be asked; none while the worker is idle. */
  #round: number[] = [];
  /** Since when the worker has room, and waits for the first of them. */
  #sinceMs: number | undefined;
  readonly #away = new Set<number>();
  /** Longer turns. Tasks that always came when the worker is full would be returned until they are dead. */
  readonly #turnMs = new Map<number, number>();

  constructor(cells: number, surroundings: Pick<Surroundings, 'now' | 'random'>, onChange: () => void) {
    this.#cells = cells;
    this.#surroundings = surroundings;
    this.#onChange = onChange;
    this.#begin();
  }

  /** The next step of a worker with room in this cell: `ask` without waiting, keep a claim `open`, or `hold` back. */
  next(cell: number): 'ask' | 'open' | 'hold' {
    const nowMs = this.#surroundings.now();
    const [late] = this.#round;
    if (late !== undefined && nowMs >= (this.#sinceMs ??= nowMs) + (this.#turnMs.get(late) ?? turnMs)) this.onFailure(late);
    if (this.#round.length === 0 || this.#away.has(cell)) return 'open';
    return this.#round[0] === cell ? 'ask' : 'hold';
  }

  onAnswer(cell: number, tasks: number): void {
    const isLate = this.#away.delete(cell);
    if (tasks === 0) this.#turnMs.delete(cell);
    else if (isLate) this.#turnMs.set(cell, Math.min(2 * (this.#turnMs.get(cell) ?? turnMs), maxTurnMs));
    if (tasks > 0) this.#begin();
    else if (this.#round[0] === cell) this.#pass(cell);
  }

  onFailure(cell: number): void {
    this.#away.add(cell);
    this.#pass(cell);
  }

  #begin(): void {
    const first = Math.floor(this.#surroundings.random() * this.#cells);
    this.#round = cellsFrom(first, this.#cells).filter((cell) => !this.#away.has(cell));
    this.#sinceMs = undefined;
    this.#onChange();
  }

  #pass(cell: number): void {
    if (this.#round[0] === cell) this.#sinceMs = undefined;
    this.#round = this.#round.filter((each) => each !== cell);
    this.#onChange();
  }
}
