import { isFilled, lettersOf } from './line-cells.ts';
import type { TableLayout } from './table-layout.ts';

export interface NamedColumn {
  /** The position in the file. */
  readonly at: number;
  readonly name: string;
}

/**
 * Gives each column a name of its own. A repeated heading gets a number. A column without a heading gets its letter,
 * once a row has a value in it. An unnamed index has the empty name.
 */
export class ColumnNames {
  /** The columns so far, from left to right. */
  readonly all: NamedColumn[] = [];
  readonly #headings: readonly string[];
  readonly #positions = new Set<number>();
  readonly #taken: Set<string>;

  constructor({ header, indexAt }: TableLayout) {
    this.#headings = header.cells.map((cell) => cell.trim());
    this.#taken = new Set(this.#headings);
    for (const [at, heading] of this.#headings.entries()) {
      if (heading === '' && at !== indexAt) continue;
      this.all.push({ at, name: heading === '' || this.#headings.indexOf(heading) === at ? heading : this.#freeName(heading) });
      this.#positions.add(at);
    }
  }

  /** Adds the columns in which this row has the first value. Returns whether there are any. */
  admit(cells: readonly string[]): boolean {
    const before = this.all.length;
    for (const [at, cell] of cells.entries()) {
      if (this.#positions.has(at) || !isFilled(cell)) continue;
      this.all.push({ at, name: this.#freeName(lettersOf(at)) });
      this.#positions.add(at);
    }
    if (this.all.length > before) this.all.sort((a, b) => a.at - b.at);
    return this.all.length > before;
  }

  /** A sentence for each column whose name is not its heading. */
  get remarks(): readonly string[] {
    return this.all.flatMap(({ at, name }) => {
      const heading = this.#headings[at] ?? '';
      if (name === heading) return [];
      const why = heading === '' ? 'has no heading' : `repeats the heading ${JSON.stringify(heading)}`;
      return `column ${lettersOf(at)} ${why}, so it is called ${JSON.stringify(name)}`;
    });
  }

  #freeName(wanted: string): string {
    let name = wanted;
    for (let number = 2; this.#taken.has(name); number++) name = `${wanted} ${number}`;
    this.#taken.add(name);
    return name;
  }
}
