import { dashboardPages } from '../src/contract/dashboard-page.ts';
import { linkTo } from './data/place.ts';

export const pageKeys: Readonly<Record<(typeof dashboardPages)[number], string>> = {
  now: '1',
  tasks: '2',
  batches: 'b',
  queues: 'q',
  schedules: 's',
  errors: 'e',
  agents: '3',
  cluster: '4',
  decisions: '5',
  splits: '6',
  keys: '7',
};

/** Each page has a key, `j` and `k` move through its items, `x` selects one, and `/` goes to the search. */
export function onKey(event: KeyboardEvent): void {
  const { key, target, ctrlKey, metaKey, altKey } = event;
  if (target instanceof Element && target.matches('select, textarea, input:not([type=checkbox])')) {
    if (key === 'Escape') document.querySelector('main')?.focus();
    return;
  }
  if (ctrlKey || metaKey || altKey) return;
  const page = dashboardPages.find((name) => pageKeys[name] === key);
  if (page !== undefined) location.hash = linkTo(page);
  else if (key === '/') document.querySelector<HTMLElement>('[role=search] input')?.focus();
  else if (key === 'j' || key === 'k') move(key === 'j' ? 1 : -1);
  else if (key === 'x') document.activeElement?.closest('[data-item]')?.querySelector<HTMLElement>('[type=checkbox]')?.click();
  else return;
  event.preventDefault();
}

function move(step: number): void {
  const items = [...document.querySelectorAll('[data-item]:has(a[href])')];
  const at = items.findIndex((item) => item.contains(document.activeElement));
  items[Math.max(0, at + step)]?.querySelector('a')?.focus();
}
