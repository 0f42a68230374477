import { millionths } from './step-model.ts';

/** Millionths by unit. */
export type Sums = Map<string, number>;

export function addTo(sums: Sums, more: Sums): void {
  for (const [unit, amount] of more) sums.set(unit, (sums.get(unit) ?? 0) + amount);
}

/** The usage of one task, over three spans of time. */
export class TaskCost {
  /** The usage of its newest attempt. */
  readonly ofAttempt: Sums = new Map();
  /** Its usage since its last retry. That of a race is its runners'. */
  readonly sinceRetry: Sums = new Map();
  /** All that it and its descendants have ever used. */
  total: Sums = new Map();

  /** Takes a report, which has the totals of its attempt. Returns by how much they have grown. */
  onReport(usage: Readonly<Record<string, number>>): Sums {
    const growth: Sums = new Map();
    for (const [unit, amount] of Object.entries(usage)) growth.set(unit, Math.max(0, millionths(amount) - (this.ofAttempt.get(unit) ?? 0)));
    addTo(this.ofAttempt, growth);
    return growth;
  }

  onRetried(): void {
    this.ofAttempt.clear();
    this.sinceRetry.clear();
  }
}
