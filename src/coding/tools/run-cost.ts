import * as z from 'zod';
import type { Usage } from '../../client/index.ts';
import { addUsage } from '../../executor/execution/usage-meter.ts';
import { maxAmount } from '../../state/bounds.ts';
import { sum, type ToolReport } from './preset.ts';
import type { SessionFile } from './session-file.ts';

export const presetUnits = ['usd', 'tokens'] as const;
type Unit = (typeof presetUnits)[number];

const usageSchema = z.record(z.string(), z.number().min(0));

/** The part of a session's usage that has been reported. */
export const countedSchema = z.object({
  totals: usageSchema,
  /** Later records of the session's file have not been. Missing if the worker saw the end of the last run. */
  untilMs: z.number().optional(),
});
export type Counted = z.infer<typeof countedSchema>;

/** The usage of all runs for a task. `unpriced` is that of `ToolReport`. */
export const spentSchema = z.object({ amounts: usageSchema, unpriced: z.number().min(0) });
export type Spent = z.infer<typeof spentSchema>;

/** Units that an attempt may report. */
const maxUnits = 4;

/** The cluster counts in millionths. */
export const rounded = (amount: number): number => Number(amount.toFixed(6));

export interface RunCostParts {
  readonly report: Readonly<ToolReport>;
  readonly file: SessionFile | undefined;
  /** Before this run. */
  readonly spent: Spent;
  /** The sessions that this run may continue, by id. */
  readonly sessions: ReadonlyMap<string, Counted>;
}

/**
 * Works out what one run of a tool adds to its task's cost: its own usage, and what a killed run could not report.
 * The cluster takes no amount back, so until `settle` each is a lower bound.
 */
export class RunCost {
  readonly #parts: RunCostParts;
  readonly #startMs = Date.now();
  #phase: { readonly is: 'open' } | { readonly is: 'settled'; readonly reserves: Usage } = { is: 'open' };

  constructor(parts: RunCostParts) {
    this.#parts = parts;
  }

  readFile(): void {
    const { file, report } = this.#parts;
    if (report.session !== undefined) file?.read(report.session, this.#before?.untilMs ?? this.#startMs);
  }

  /** Called once the tool has ended, with the amounts to charge for units that it has not reported. */
  settle(reserves: Usage): void {
    this.#phase = { is: 'settled', reserves };
  }

  get used(): Usage {
    const { report, spent } = this.#parts;
    const owed = { usd: report.price && report.price * spent.unpriced, tokens: undefined };
    return byUnit((unit) => sum([this.#own(unit), owed[unit]]));
  }

  /**
   * The reserves of the units that the tool doesn't count. Before state version 10, the cluster charges nothing for a
   * unit that a last report leaves out. So a tool that counts only tokens would never use up a budget in usd.
   */
  get reserved(): Usage {
    const units = Object.keys(this.used);
    if (this.#phase.is === 'open' || units.length === 0) return {};
    const missing = Object.entries(this.#phase.reserves).filter(([unit]) => !units.includes(unit.toLowerCase()));
    return Object.fromEntries(missing.slice(0, maxUnits - units.length));
  }

  /** With this run. */
  get spent(): Spent {
    const { report, spent } = this.#parts;
    const isCovered = Object.keys(this.reserved).some((unit) => unit.toLowerCase() === 'usd');
    const unpriced = (report.price === undefined ? spent.unpriced : 0) + (isCovered ? 0 : (report.unpriced ?? 0));
    return { amounts: addUsage(spent.amounts, this.used), unpriced };
  }

  /** With this run. */
  get counted(): Counted {
    const { report, file } = this.#parts;
    const isOpen = this.#phase.is === 'open';
    return {
      totals: byUnit((unit) => (isOpen ? undefined : report.totals?.[unit]) ?? sum([this.#before?.totals[unit], this.#own(unit)])),
      untilMs: isOpen ? (file?.sum?.untilMs ?? this.#before?.untilMs ?? this.#startMs) : undefined,
    };
  }

  get #before(): Counted | undefined {
    return this.#parts.sessions.get(this.#parts.report.session ?? '');
  }

  /** Each source may lack something, such as a subagent or a killed step, so the highest is right. */
  #own(unit: Unit): number | undefined {
    const { report, file } = this.#parts;
    const other = (unit === 'tokens' ? file?.sum?.tokens : undefined) ?? this.#growthOfTotal(unit);
    return other === undefined ? report[unit] : Math.max(other, report[unit] ?? 0);
  }

  #growthOfTotal(unit: Unit): number | undefined {
    const { totals, phase } = this.#parts.report;
    const total = totals?.[unit];
    const before = this.#before?.totals[unit] ?? 0;
    if (total === undefined || this.#phase.is === 'open') return undefined;
    const growth = rounded(total) - before;
    // No answer is free. If the total has not grown with one, the tool has counted from 0 again.
    return growth < 0 || (growth === 0 && phase?.is === 'answered') ? total : growth;
  }
}

/** Leaves out the amounts that are unknown. */
function byUnit(amountOf: (unit: Unit) => number | undefined): Usage {
  const known = presetUnits.flatMap((unit) => {
    const amount = amountOf(unit);
    return amount === undefined ? [] : [[unit, Math.min(rounded(amount), maxAmount)] as const];
  });
  return Object.fromEntries(known);
}
