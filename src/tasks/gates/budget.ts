import type { Budget, Queue } from '../queues.ts';
import { type Amounts, millionthsOf } from '../task.ts';
import { type QueueGate, spanText } from './gate.ts';

/** One unit of a queue's budget in the present period, in millionths. */
interface Account {
  readonly unit: string;
  readonly limit: number;
  readonly reserve: number;
  readonly spent: number;
}

/** Closed while spent + reserve * (held + 1) > limit, for any unit. */
export const budgetGate: QueueGate = {
  name: 'budget',
  room: (queue, held, ts) => (queue.settings.budget === undefined ? Infinity : Math.min(...accountsOf(queue, ts).map(startsIn)) - held),
  opensTs: ({ settings: { budget } }, ts) => budget && periodEndTs(budget, ts),
  why(queue, held, ts) {
    const { name, settings } = queue;
    const { unit = '', limit = 0, reserve = 0, spent = 0 } = accountsOf(queue, ts).find((each) => startsIn(each) <= held) ?? {};
    const endTs = settings.budget && periodEndTs(settings.budget, ts);
    const reserved = `each start reserves ${reserve / 1e6}${held > 0 ? `, and ${held} run` : ''}`;
    const refill = endTs === undefined ? '' : `; the next period begins in ${spanText(endTs - ts)}`;
    return {
      detail: `queue ${name} spent ${spent / 1e6} of ${limit / 1e6} ${unit}; ${reserved}${refill}`,
      next: `quorate queue set ${name} --budget ${unit}=${Math.max(1, Math.ceil((2 * Math.max(limit, spent)) / 1e6))}`,
    };
  },
};

export function accountsOf({ settings: { budget }, spent, spentTs }: Queue, ts: number): readonly Account[] {
  const isCurrent = budget !== undefined && periodEndTs(budget, spentTs) === periodEndTs(budget, ts);
  return Object.entries(budget?.units ?? {}).map(([unit, { limit, reserve = limit / 20 }]) => ({
    unit,
    limit: millionthsOf(limit),
    reserve: millionthsOf(Math.min(reserve, limit)),
    spent: isCurrent ? (spent.get(unit) ?? 0) : 0,
  }));
}

/** How many reserves fit into what is left. Never infinite, because only tasks without any limit come ahead of need. */
const startsIn = ({ limit, reserve, spent }: Account): number =>
  reserve > 0 ? Math.floor((limit - spent) / reserve) : spent < limit ? Number.MAX_SAFE_INTEGER : 0;

export const periodEndTs = ({ perMs }: Budget, ts: number): number | undefined => perMs && (Math.floor(ts / perMs) + 1) * perMs;

/** True if no task could start, even if none were running. */
export const isExhausted = (queue: Queue, ts: number): boolean => budgetGate.room(queue, 0, ts) < 1;

/** Adds to what the queue has spent of each unit of its budget. */
export function spend(queue: Queue, ts: number, costOf: (account: Account) => number): void {
  const sum = (account: Account): number => Math.min(account.spent + Math.max(0, costOf(account)), Number.MAX_SAFE_INTEGER);
  const spent: Amounts = new Map(accountsOf(queue, ts).map((account) => [account.unit, sum(account)]));
  queue.spent = spent;
  queue.spentTs = ts;
}
