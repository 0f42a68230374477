import { signal } from '@preact/signals';
import { keepToken, type Query, withQuery } from './request.ts';

/** The address after `#`, such as `/tasks/ID` or `/tasks?state=dead`. */
interface Place {
  readonly page: string;
  readonly id: string | undefined;
  readonly query: Readonly<Record<string, string | undefined>>;
}

function readPlace(): Place {
  // `quorate ui` hands over its token like this. It must stay neither in the address nor in the history.
  if (location.hash.startsWith('#token=')) {
    const given = new URLSearchParams(location.hash.slice(1));
    keepToken(given.get('token') ?? '');
    history.replaceState(null, '', `#/${(given.get('to') ?? 'now').replace(/^\//, '')}`);
  }
  const [, page = '', id = '', query = ''] = /^#?\/?([^/?]*)\/?([^?]*)\??(.*)$/.exec(location.hash) ?? [];
  return {
    page: page === '' ? 'now' : page,
    id: id === '' ? undefined : decoded(id),
    query: Object.fromEntries(new URLSearchParams(query)),
  };
}

function decoded(text: string): string {
  try {
    return decodeURIComponent(text);
  } catch {
    return text;
  }
}

export const place = signal(readPlace());
addEventListener('hashchange', () => (place.value = readPlace()));

/** The link to a page, or to one thing on it. */
export const linkTo = (page: string, id?: string): string => (id === undefined ? `#/${page}` : `#/${page}/${encodeURIComponent(id)}`);

/** The link to the first items of this page with other filters. */
export function linkWith(changes: Place['query']): string {
  const { page, id, query } = place.value;
  const filters = Object.entries(query).filter(([name]) => !name.endsWith('cursor'));
  return withQuery(linkTo(page, id), { ...Object.fromEntries(filters), ...changes });
}

/** The values that the address has for these filters. */
export const filtersIn = (names: readonly string[]): Place['query'] =>
  Object.fromEntries(names.map((name) => [name, place.value.query[name]]));

/** The pairs of a filter such as `team=red, zone=eu`. */
export const pairsIn = (text = ''): readonly string[] => text.split(/,\s*(?=[^,=]+=)/);

/** The link to the table of the tasks with these filters. */
export const linkToTasks = (filter: Query): string => withQuery(linkTo('tasks'), { view: 'table', ...filter });
