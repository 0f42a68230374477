import { dashboardPages } from '../src/contract/dashboard-page.ts';
import { linkTo } from './data/place.ts';

/** `1` to `7` open the pages, `j` and `k` move through the items of a page, and `/` goes to the search. */
export function onKey(event: KeyboardEvent): void {
  const { key, target, ctrlKey, metaKey, altKey } = event;
  if (target instanceof HTMLInputElement) {
    if (key === 'Escape') document.querySelector('main')?.focus();
    return;
  }
  if (ctrlKey || metaKey || altKey) return;
  const page = /^[1-9]$/.test(key) ? dashboardPages[Number(key) - 1] : undefined;
  if (page !== undefined) location.hash = linkTo(page);
  else if (key === '/') document.querySelector<HTMLElement>('[role=search] input')?.focus();
  else if (key === 'j' || key === 'k') move(key === 'j' ? 1 : -1);
  else return;
  event.preventDefault();
}

function move(step: number): void {
  const items = [...document.querySelectorAll('[data-item]:has(a[href])')];
  const at = items.findIndex((item) => item.contains(document.activeElement));
  items[Math.max(0, at + step)]?.querySelector('a')?.focus();
}
