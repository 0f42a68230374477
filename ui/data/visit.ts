import { signal } from '@preact/signals';
import { connection, nodeMs } from './stream.ts';

/** In `localStorage`: when any tab last showed this node's dashboard. */
const seenKey = 'quorate.seen';
/** In `sessionStorage`: the end of the visit before this tab's, so that a reload loses no news. */
const beforeKey = 'quorate.before';
/** After so long out of sight, an open tab begins a new visit. */
const awayMs = 30 * 60_000;
const noteEveryMs = 1000;

const dateIn = (stored: string | null): string | undefined => (stored === null || Number.isNaN(Date.parse(stored)) ? undefined : stored);

/** The date at which the last visit ended; undefined in the first. */
export const lastVisit = signal<string | undefined>(undefined);

function beginVisit(before: string | undefined): void {
  sessionStorage.setItem(beforeKey, before ?? '');
  lastVisit.value = before;
}

export const markAsSeen = (): void => beginVisit(new Date(nodeMs()).toISOString());

function noteSeen(): void {
  if (document.hidden || connection.peek().state !== 'live') return;
  const seen = dateIn(localStorage.getItem(seenKey));
  if (seen !== undefined && nodeMs() - Date.parse(seen) > awayMs) beginVisit(seen);
  localStorage.setItem(seenKey, new Date(nodeMs()).toISOString());
}

/** Notes for how long the page is in sight. */
export function followVisits(): void {
  const [load] = performance.getEntriesByType('navigation');
  const isReload = load instanceof PerformanceNavigationTiming && load.type === 'reload';
  beginVisit(dateIn(isReload ? sessionStorage.getItem(beforeKey) : localStorage.getItem(seenKey)));
  connection.subscribe(noteSeen);
  setInterval(noteSeen, noteEveryMs);
  addEventListener('beforeunload', noteSeen);
}
