import { signal } from '@preact/signals';
import { useEffect, useMemo } from 'preact/hooks';
import { searchFor } from '../../src/core/text.ts';
import type { Gaps, Page } from './answers.ts';
import { place } from './place.ts';
import { type Occasions, type Read, useRead } from './reading.ts';
import { get, type Query } from './request.ts';

/** The page of a list that the address asks for. */
export interface Paged<T> extends Read<Page<T> & { readonly gaps?: Gaps }> {
  /** The field of the address that has the list's position. */
  readonly cursorName: string;
  readonly isFiltered: boolean;
  /** A first search is still under way, and these are its finds so far. */
  readonly isSearching?: boolean;
}

interface Paging {
  readonly size?: number;
  /** Tells a list from the main one of its page. */
  readonly name?: string;
}

interface Source<T> extends Paging, Occasions<Page<T>> {
  readonly path: string;
  readonly filter: Query;
  /** Fields of the request that choose no items. */
  readonly extras?: Query;
}

const usualSize = 100;
/** Most items of one request. */
const maxLimit = 1000;

const cursorNameOf = (name: string | undefined): string => (name === undefined ? 'cursor' : `${name}-cursor`);
const hasValues = (filter: Query): boolean =>
  Object.values(filter)
    .flat()
    .some((value) => value !== undefined && value !== '');

/**
 * The next items that meet a filter. A node looks at only so many for one request, so this asks until the page is full
 * or the list ends. `goesOn` gets the page so far after each request, and can stop the search.
 */
export async function findPage<T>(path: string, query: Query, size: number, goesOn: (found: Page<T>) => boolean = () => true) {
  type Found = NonNullable<Paged<T>['data']>;
  let found: Found = await get(path, { ...query, limit: Math.min(size, maxLimit) });
  while (found.cursor !== undefined && found.items.length < size && goesOn(found)) {
    const page: Found = await get(path, { ...query, cursor: found.cursor, limit: Math.min(size - found.items.length, maxLimit) });
    found = { ...page, items: [...found.items, ...page.items], gaps: found.gaps ?? page.gaps };
  }
  return found;
}

/** A list that the node searches and pages. */
export function usePaged<T>({ path, filter, extras, size = usualSize, name, ...occasions }: Source<T>): Paged<T> {
  const cursorName = cursorNameOf(name);
  const query = { ...filter, ...extras, cursor: place.value.query[cursorName] };
  const key = JSON.stringify([path, query]);
  const search = useMemo(() => ({ partial: signal<Page<T> | undefined>(undefined), left: new AbortController() }), [key]);
  useEffect(() => () => search.left.abort(), [search]);
  const goesOn = (found: Page<T>): boolean => {
    search.partial.value = found;
    return !search.left.signal.aborted;
  };
  const read = useRead<Page<T>>(key, () => findPage(path, query, size, goesOn), occasions);
  const about = { cursorName, isFiltered: hasValues(filter) };
  return (read.data ?? read.error) === undefined ? { ...about, data: search.partial.value, isSearching: true } : { ...about, ...read };
}

/** A list that the page has as a whole. The `search` of the address looks at the texts of each item. */
export function pagedIn<T>(
  { data, ...read }: Read<{ readonly items: readonly T[] }>,
  textsOf: (item: T) => readonly (string | undefined)[],
  { size = usualSize, name }: Paging = {},
): Paged<T> & { readonly found: readonly T[] } {
  const cursorName = cursorNameOf(name);
  const { search, [cursorName]: cursor } = place.value.query;
  const isFound = searchFor(search);
  const found = data?.items.filter((item) => isFound(...textsOf(item))) ?? [];
  const from = Math.max(0, Number(cursor) || 0);
  const page = { items: found.slice(from, from + size), ...(from + size < found.length && { cursor: String(from + size) }) };
  return { ...read, data: data && page, found, cursorName, isFiltered: hasValues({ search }) };
}
