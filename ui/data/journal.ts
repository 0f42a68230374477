import type { WorkBar } from '../../sim/picture/timeline.ts';
import type { StateEvent } from '../../src/tasks/events.ts';

export type TaskEvent = Extract<StateEvent, { kind: 'task' }>;

/** Limit of the entries of each map. The oldest are dropped. */
const maxEntries = 20_000;

/**
 * Times that only events tell, since the state has none. All entries have keys, so an event that arrives again after a
 * lost connection changes nothing.
 */
export const journal = {
  /** Time and fence of the steps of tasks, by `stepKey`. */
  steps: new Map<string, { readonly ts: number; readonly fence: number }>(),
  /** Attempts that have ended. */
  attempts: new Map<string, WorkBar & { readonly agent: string }>(),
  /** The first time at which a term's leader was known. */
  terms: new Map<number, { readonly atMs: number; readonly leader: string }>(),
  /** Ends of the times in which the node didn't answer, by their beginnings. */
  outages: new Map<number, number>(),
};

export const stepKey = (task: string, index: number, state: string): string => `${task} ${index} ${state}`;

export function keep<K, V>(map: Map<K, V>, key: K, value: V): void {
  map.set(key, value);
  if (map.size <= maxEntries) return;
  // Many at once: finding the first key of a map takes longer with each one that was deleted.
  for (const old of [...map.keys()].slice(0, maxEntries / 10)) map.delete(old);
}

export function noteStep({ task, index, state, ts, fence, ran }: TaskEvent): void {
  keep(journal.steps, stepKey(task, index, state), { ts, fence });
  if (ran !== undefined)
    keep(journal.attempts, `${task} ${index}`, {
      task,
      agent: ran.agent,
      fromMs: ts - ran.ms,
      toMs: ts,
      outcome: state === 'dead' ? 'failure' : ran.outcome,
    });
}

export function noteLeader(term: number, leader: string, atMs: number): void {
  if (atMs < (journal.terms.get(term)?.atMs ?? Infinity)) keep(journal.terms, term, { atMs, leader });
}
