/** A row that isn't empty. */
export interface LineCells {
  readonly line: number;
  readonly cells: readonly string[];
  /** The last column of each cell that is merged over several, by its first column. Only a sheet has these. */
  readonly spans?: ReadonlyMap<number, number>;
  /** The columns whose cells are merged with the row above. */
  readonly continued?: ReadonlySet<number>;
  /** The number of lines that it takes, if its cells don't tell. */
  readonly height?: number;
}

export const isFilled = (cell: string): boolean => cell.trim() !== '';

/** The number of lines that a row of text takes. */
export const heightOf = (cells: readonly string[]): number =>
  cells.reduce((lines, cell) => lines + (cell.match(/\r\n?|\n/g)?.length ?? 0), 1);

export const widthOf = ({ cells }: LineCells): number => cells.findLastIndex(isFilled) + 1;
export const filledIn = ({ cells }: LineCells): number => cells.filter(isFilled).length;
export const areApart = (above: LineCells, below: LineCells): boolean => below.line > above.line + (above.height ?? heightOf(above.cells));

/** Returns `B` for 1. */
export const lettersOf = (column: number): string =>
  column < 0 ? '' : lettersOf(Math.floor(column / 26) - 1) + String.fromCodePoint(65 + (column % 26));
