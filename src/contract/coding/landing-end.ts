import type { LandingItem } from './landing.ts';

// How a landing ends. The dashboard reads this too, so it imports no schema.

export const isFinal = ({ state }: LandingItem): boolean => ['merged', 'failed', 'rejected'].includes(state);

/** The error of a landing whose changes are all settled, but have not all landed. */
export function shortfallOf(items: readonly LandingItem[]): string {
  const left = items.filter(({ state }) => state !== 'merged');
  const lines = left.map(({ id, state, detail = state }) => `${id}: ${detail.split('\n')[0]}`);
  return `${left.length} of ${items.length} changes have not landed. ${lines.join('; ')}`;
}

/**
 * Whether a landing has ended without a last look at the target that has found its merged changes there. After such a
 * look it succeeds, or fails with `shortfallOf`.
 */
export function hasEndedUnconfirmed(state: string, items: readonly LandingItem[], error: string | null | undefined): boolean {
  const hasLooked = state === 'succeeded' || /^\d+ of \d+ changes have not landed/.test(error ?? '');
  return items.some((item) => item.state === 'merged') && !(hasLooked && items.every((item) => isFinal(item)));
}
