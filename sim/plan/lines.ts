import type { IneffectiveLine, Line, Plan } from './plan.ts';

export const describeLine = ({ number, text, why }: IneffectiveLine): string => `line ${number} (${text}) ${why}`;

export const tooLate = (firstMs: number, faultyMs: number): string =>
  `begins at ${firstMs / 1000}s, and the scenario ends at ${faultyMs / 1000}s; raise seconds`;

/** Finds the header lines that later ones replace. */
export class HeaderLines {
  readonly replaced: IneffectiveLine[] = [];
  /** The last line for each setting, which is the first field that the line sets. */
  readonly #last = new Map<string, { readonly line: Line; readonly value: string }>();

  add(line: Line, settings: Partial<Plan>): void {
    const fields = Object.entries(settings).map(([name, value]) => ({ name, value: JSON.stringify(value) }));
    for (const { name, value } of fields) {
      const earlier = this.#last.get(name);
      if (earlier === undefined || earlier.value === value) continue;
      this.#last.delete(name);
      this.replaced.push({ ...earlier.line, why: `had no effect: line ${line.number} replaces it` });
    }
    for (const { name, value } of fields.slice(0, 1)) this.#last.set(name, { line, value });
  }
}
