import { dashboardPages } from '../src/contract/dashboard-page.ts';
import { linkTo } from './data/place.ts';

export const pageKeys: Readonly<Record<(typeof dashboardPages)[number], string>> = {
  now: '1',
  tasks: '2',
  batches: 'b',
  reviews: 'r',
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
    else if (key === 'Enter' && (ctrlKey || metaKey)) press(event, 'Control+Enter');
    return;
  }
  if (ctrlKey || metaKey || altKey) return;
  const page = dashboardPages.find((name) => pageKeys[name] === key);
  if (page !== undefined) location.hash = linkTo(page);
  else if (key === '/') document.querySelector<HTMLElement>('[role=search] input')?.focus();
  else if (key === 'j' || key === 'k') move(key === 'j' ? 1 : -1);
  else if (key === 'x') document.activeElement?.closest('[data-item]')?.querySelector<HTMLElement>('[type=checkbox]')?.click();
  else if (!press(event)) return;
  event.preventDefault();
}

function move(step: number): void {
  const items = [...document.querySelectorAll('[data-item]:has(a[href])')];
  const at = items.findIndex((item) => item.contains(document.activeElement));
  items[Math.max(0, at + step)]?.querySelector('a')?.focus();
}

/** Uses the control of the page that has this key. A held key must not approve one change after another. */
function press({ key, repeat }: KeyboardEvent, shortcut = key): boolean {
  const control = document.querySelector<HTMLElement>(`main [aria-keyshortcuts="${CSS.escape(shortcut)}"]`);
  if (control === null || repeat) return false;
  control.focus();
  control.click();
  return true;
}
