import { type Cell, type CellMap, cellsFrom } from '../../core/cell.ts';
import type { CurrentMember, Genesis } from './genesis.ts';

/** The voters of a cell, as other cells know them. */
export interface CellRecord {
  readonly clusterId: string;
  /** `first`: where a voter that has moved was first known. It is asked there too, because the move may be a lie. */
  readonly voters: readonly { readonly nodeId: string; readonly http: string; readonly first?: string | undefined }[];
}

/** A node's cell, and where the voters of all cells take requests. A node has none if its cluster has one cell. */
export class CellBook implements Cell {
  readonly number: number;
  readonly of: number;
  readonly #members: () => readonly CurrentMember[];
  #records: readonly CellRecord[] = [];
  #others: CellMap['endpoints'] = [];

  /** @param members those of the node's own cell. */
  constructor({ number, of }: Cell, members: () => readonly CurrentMember[]) {
    this.number = number;
    this.of = of;
    this.#members = members;
  }

  /** By the numbers of the cells. */
  get records(): readonly CellRecord[] {
    return this.#records;
  }

  know(records: readonly CellRecord[]): void {
    this.#records = records;
    this.#others = records.map(({ voters }) => voters.map(({ http }) => http));
  }

  /** Voters only: a learner names its own address, and must not get the tokens of clients by that. */
  endpointsOf(cell: number): readonly string[] {
    return cell === this.number ? this.#members().flatMap(({ voter, http }) => (voter ? http : [])) : (this.#others[cell] ?? []);
  }

  map(): CellMap {
    return { number: this.number, of: this.of, endpoints: cellsFrom(0, this.of).map((cell) => this.endpointsOf(cell)) };
  }
}

export const bookOf = ({ cell }: Pick<Genesis, 'cell'>, members: () => readonly CurrentMember[]): CellBook | undefined =>
  cell === undefined || cell.of === 1 ? undefined : new CellBook(cell, members);
